package connect

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
)

// This file follows the client of strimzi-kafka-oauth 0.18.1, which treats an empty option as set and trims nothing.

const (
	handlerKey     = "sasl.login.callback.handler.class"
	strimziHandler = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"
)

// Strimzi's JAAS options.
const (
	strimziPrefix          = "oauth."
	strimziExtensionPrefix = "oauth.sasl.extension."

	strimziEndpoint       = "oauth.token.endpoint.uri"
	strimziID             = "oauth.client.id"
	strimziSecret         = "oauth.client.secret"
	strimziGrantType      = "oauth.client.credentials.grant.type"
	strimziScope          = "oauth.scope"
	strimziAudience       = "oauth.audience"
	strimziStoreLocation  = "oauth.ssl.truststore.location"
	strimziStorePassword  = "oauth.ssl.truststore.password"
	strimziStoreType      = "oauth.ssl.truststore.type"
	strimziCertificates   = "oauth.ssl.truststore.certificates"
	strimziHostCheck      = "oauth.ssl.endpoint.identification.algorithm"
	strimziConnectTimeout = "oauth.connect.timeout.seconds"
	strimziReadTimeout    = "oauth.read.timeout.seconds"
	strimziAcceptHeader   = "oauth.include.accept.header"
)

var (
	strimziImplemented = []string{
		strimziEndpoint, strimziID, strimziSecret, strimziGrantType, strimziScope, strimziAudience,
		strimziStoreLocation, strimziStorePassword, strimziStoreType, strimziCertificates, strimziHostCheck,
		strimziConnectTimeout, strimziReadTimeout, strimziAcceptHeader,
	}

	// Strimzi prefers each of these options to the client secret.
	strimziOtherGrants = []string{
		"oauth.access.token", "oauth.access.token.location",
		"oauth.refresh.token", "oauth.refresh.token.location",
		"oauth.password.grant.username",
	}

	// Strimzi uses these options only if there is no client secret.
	strimziAssertions = []string{"oauth.client.assertion", "oauth.client.assertion.location"}

	// strimziHarmless applies only to Java's logs, metrics and token bookkeeping. The broker decides who the user is.
	strimziHarmless = anyOf(
		`oauth\.(fallback\.)?username\.(claim|prefix)`,
		`oauth\.force\.jsonpath\.username\.extraction`,
		`oauth\.(access\.token\.is|tokens\.not)\.jwt`,
		`oauth\.(config\.id|enable\.metrics)`,
	)

	// kafkaHandlerKeys matches the properties that only Kafka's handler reads.
	kafkaHandlerKeys = anyOf(`sasl\.oauthbearer\..*`, `sasl\.login\.(connect|read|retry)\..*`)

	// The syntax of a SASL extension (RFC 7628, section 3.1).
	extensionName  = regexp.MustCompile(`^[A-Za-z]+$`)
	extensionValue = regexp.MustCompile(`^[ -~\t\r\n]+$`)
)

// strimziMechanism returns the OAUTHBEARER mechanism that Strimzi's login callback handler would use with the given
// JAAS text and its options. It supports only the client credentials grant with a client secret.
func strimziMechanism(props map[string]string, jaas string, options map[string]string, from sources, warn *warnings) (sasl.Mechanism, error) {
	if props["sasl.mechanism"] != oauthBearer {
		return nil, errors.New(handlerKey + ": Strimzi's handler requires sasl.mechanism=" + oauthBearer)
	}
	for _, m := range jaasOption.FindAllStringSubmatch(jaas, -1) {
		if unquoted := m[4]; strings.Contains(unquoted, "/") { // Java would skip it and what follows, which may be another client ID
			return nil, errors.New("sasl.jaas.config: a value without quotes contains a slash, which starts a comment in Java; put the value in quotes")
		}
	}
	if names := otherGrantOptions(options); len(names) > 0 {
		return nil, fmt.Errorf("sasl.jaas.config: the grant or token selected by %s is not supported; use a file with %s and %s instead",
			strings.Join(names, " and "), strimziID, strimziSecret)
	}
	warnOfIgnoredSettings(props, options, warn)
	warnOfVariables(options, warn)
	client, err := newStrimziTokenClient(options, warn)
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	extensions := cutPrefixes(options, strimziExtensionPrefix)
	for _, name := range slices.Sorted(maps.Keys(extensions)) {
		if name == "auth" || !extensionName.MatchString(name) || !extensionValue.MatchString(extensions[name]) {
			return nil, fmt.Errorf(`sasl.jaas.config: %s: an extension needs a name of letters other than "auth", and a value of printable ASCII`, strimziExtensionPrefix+name)
		}
	}
	return bearerMechanism(from.locate("sasl.jaas.config: "+strimziEndpoint), client.token, extensions), nil
}

// otherGrantOptions returns the options because of which Strimzi would not use the client credentials grant with the
// client secret. Ignoring them could authenticate kcfg as another user.
func otherGrantOptions(options map[string]string) []string {
	_, hasSecret := options[strimziSecret]
	var names []string
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if slices.Contains(strimziOtherGrants, name) ||
			slices.Contains(strimziAssertions, name) && !hasSecret ||
			name == strimziGrantType && options[name] != clientCredentials {
			names = append(names, name)
		}
	}
	return names
}

func warnOfIgnoredSettings(props, options map[string]string, warn *warnings) {
	const unread = "is ignored, because Strimzi's handler reads only the oauth.* options"
	for _, key := range slices.Sorted(maps.Keys(props)) {
		// checkKeys has already warned of the unsupported keys.
		if kafkaHandlerKeys.MatchString(key) && props[key] != "" && isSupported(key, props[key]) {
			warn.add(key, unread)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		switch {
		case slices.Contains(strimziImplemented, name), strimziHarmless.MatchString(name), strings.HasPrefix(name, strimziExtensionPrefix):
		case slices.Contains(strimziAssertions, name):
			warn.addOption(name, "is ignored, because Strimzi's handler prefers "+strimziSecret)
		case strings.HasPrefix(name, strimziPrefix):
			warn.addOption(name, "is not supported and is ignored")
		default:
			warn.addOption(name, unread)
		}
	}
}

// warnOfVariables warns of each environment variable that Strimzi would prefer to the file. A variable can also
// supply an option that the file lacks, unless that option is an extension.
func warnOfVariables(options map[string]string, warn *warnings) {
	names := slices.Concat(strimziImplemented, strimziOtherGrants, strimziAssertions)
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if strings.HasPrefix(name, strimziExtensionPrefix) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		inFile, isInFile := options[name]
		variables := variablesThatSet(name)
		for _, variable := range slices.Sorted(maps.Keys(variables)) {
			if !isInFile || variables[variable] != inFile {
				warn.add("the environment variable "+variable, "would override "+name+" in Strimzi's client, but kcfg reads only the file; set the option there")
			}
		}
	}
}

// variablesThatSet returns the environment variables that set one of Strimzi's options, with the value that each
// gives it. Strimzi reads oauth.client.id from the Java system property of that name, and from the variables
// OAUTH_CLIENT_ID and oauth.client.id.
func variablesThatSet(option string) map[string]string {
	values := make(map[string]string)
	for _, variable := range []string{strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(option)), option} {
		if value, ok := os.LookupEnv(variable); ok {
			values[variable] = value
		}
	}
	for _, variable := range []string{"KAFKA_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"} {
		for arg := range strings.FieldsSeq(os.Getenv(variable)) {
			if flag, value, _ := strings.Cut(strings.Trim(arg, `"'`), "="); flag == "-D"+option {
				values[variable] = value
			}
		}
	}
	return values
}

// newStrimziTokenClient returns a client for the token request of Strimzi's handler.
func newStrimziTokenClient(options map[string]string, warn *warnings) (*tokenClient, error) {
	var missing []string
	for _, name := range []string{strimziEndpoint, strimziID, strimziSecret} {
		if _, ok := options[name]; !ok {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return nil, errors.New("Strimzi's handler requires " + strings.Join(missing, " and "))
	}
	if endpoint, err := url.Parse(options[strimziEndpoint]); err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" {
		return nil, errors.New(strimziEndpoint + ": must begin with https: or http:")
	}
	r := tokenRequest{
		url:        options[strimziEndpoint],
		id:         options[strimziID],
		secret:     options[strimziSecret],
		urlencode:  true,
		acceptJSON: !slices.Contains([]string{"false", "no", "n", "0"}, strings.ToLower(options[strimziAcceptHeader])),
		params:     url.Values{},
		trustStore: strimziStoreLocation,

		connectTimeout: durationSetting(options, strimziConnectTimeout, time.Second, time.Minute, warn.addOption),
		readTimeout:    durationSetting(options, strimziReadTimeout, time.Second, time.Minute, warn.addOption),
		firstBackoff:   defaultFirstBackoff,
		retryFor:       defaultRetryFor,
	}
	for param, name := range map[string]string{"scope": strimziScope, "audience": strimziAudience} {
		if value, ok := options[name]; ok {
			r.params.Set(param, value)
		}
	}
	cfg, err := strimziTLSConfig(options, warn)
	if err != nil {
		return nil, err
	}
	return r.client(cfg), nil
}

// strimziTLSConfig returns the TLS configuration for the token endpoint.
func strimziTLSConfig(options map[string]string, warn *warnings) (*tls.Config, error) {
	source := strimziStoreLocation
	if _, isInline := options[strimziCertificates]; isInline && strings.EqualFold(options[strimziStoreType], "PEM") {
		source = strimziCertificates
	} else if isInline {
		warn.addOption(strimziCertificates, "is ignored, because "+strimziStoreType+" is not PEM")
	}
	store, hasStore := options[source]
	if hasStore && store == "" { // Strimzi does not fall back to the system's CAs
		return nil, errors.New(source + " is empty; set it or remove it")
	}
	roots, err := loadTrustStore(map[string]string{
		strings.TrimPrefix(source, strimziPrefix): store,
		"ssl.truststore.password":                 options[strimziStorePassword],
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	if algorithm, ok := options[strimziHostCheck]; ok && algorithm == "" {
		skipHostnameVerification(cfg)
	}
	return cfg, nil
}
