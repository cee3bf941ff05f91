package connect

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// warnings lists the settings that are not honored. It contains keys, never values.
type warnings []string

func (w *warnings) add(key, problem string) { *w = append(*w, key+" "+problem) }

// addOption adds a warning about an option of the JAAS login module.
func (w *warnings) addOption(name, problem string) {
	w.add("sasl.jaas.config", "option "+name+" "+problem)
}

// hideOptions removes the given names from the warnings about options.
func (w *warnings) hideOptions(names []string) {
	for _, name := range names {
		for i, warning := range *w {
			(*w)[i] = strings.Replace(warning, "option "+name+" ", "has a secret without quotes, and the option after it ", 1)
		}
	}
}

func anyOf(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile(`^(?:` + strings.Join(patterns, "|") + `)$`)
}

var (
	securityKeys = anyOf(`(ssl|sasl|security)\..*`)

	implementedKeys = anyOf(
		`security\.protocol`,
		`ssl\.(protocol|enabled\.protocols|cipher\.suites|endpoint\.identification\.algorithm|key\.password)`,
		`ssl\.truststore\.(location|password|certificates)`,
		`ssl\.keystore\.(location|password|key|certificate\.chain)`,
		`sasl\.(mechanism|jaas\.config)`,
		`sasl\.login\.((connect|read)\.timeout|retry\.backoff(\.max)?)\.ms`,
		`sasl\.oauthbearer\.(token\.endpoint\.url|scope|header\.urlencode|client\.credentials\.client\.(id|secret))`,
	)

	// harmlessKeys apply only to brokers, to Kerberos or to Java's token bookkeeping.
	harmlessKeys = anyOf(
		`security\.inter\.broker\.protocol`,
		`ssl\.(client\.auth|principal\.mapping\.rules|allow\.(dn|san)\.changes)`,
		`sasl\.(enabled\.mechanisms|mechanism\.(inter\.broker|controller)\.protocol)`,
		`sasl\.(server|kerberos|login\.refresh)\..*`,
		`sasl\.oauthbearer\.(scope|sub)\.claim\.name`,
	)

	// equivalentSettings matches the key=value pairs that select behavior which kcfg already has.
	equivalentSettings = anyOf(
		`ssl\.(key|trust)store\.type=(?i:JKS|PKCS12|PEM|DER)`,
		`ssl\.(key|trust)manager\.algorithm=(?i:(Sun)?PKIX|(Sun|NewSun)?X\.?509)`,
		`ssl\.provider=SunJSSE`,
		`ssl\.engine\.factory\.class=org\.apache\.kafka\..*\.(Default|CommonNameLogging)SslEngineFactory`,
		`sasl\.login\.class=org\.apache\.kafka\..*\.(Default|OAuthBearerRefreshing)Login`,
		`sasl\..*=org\.apache\.kafka\..*(OAuthBearerLogin|SaslClient)CallbackHandler`,
		regexp.QuoteMeta(handlerKey+"="+strimziHandler),
		`sasl\..*=software\.amazon\.msk\.auth\.iam\.IAMClientCallbackHandler`,
		`sasl\.oauthbearer\.jwt\.retriever\.class=org\.apache\.kafka\..*\.(Default|ClientCredentials|File)JwtRetriever`,
		`sasl\.oauthbearer\.jwt\.validator\.class=org\.apache\.kafka\..*\.(Default|Client)JwtValidator`,
	)

	// pluginKeys replace TLS or authentication with Java code, so kcfg cannot connect as intended.
	pluginKeys = anyOf(
		`security\.providers`,
		`ssl\.engine\.factory\.class`,
		`sasl\.(login|(login|client)\.callback\.handler)\.class`,
	)
)

func isSupported(key, value string) bool {
	return value == "" || implementedKeys.MatchString(key) || harmlessKeys.MatchString(key) || equivalentSettings.MatchString(key+"="+value)
}

// checkKeys rejects Java plugins and warns about all other unsupported security settings.
func checkKeys(props map[string]string, warn *warnings) error {
	for _, key := range slices.Sorted(maps.Keys(props)) {
		if !securityKeys.MatchString(key) || isSupported(key, props[key]) {
			continue
		}
		if pluginKeys.MatchString(key) {
			return fmt.Errorf("%s is not supported because kcfg cannot run Java classes; use a file without it", key)
		}
		warn.add(errtext.Key(key, true), "is not supported and is ignored")
	}
	return nil
}

// asKey returns the key that a person would read in text: in lower case, with dots between the words, and without
// quotes, spaces and invisible characters around or within them.
func asKey(text string) string {
	visible := strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, text)
	return strings.Join(strings.FieldsFunc(visible, func(r rune) bool { return (r < 'a' || r > 'z') && !unicode.IsDigit(r) }), ".")
}

// firstWord matches what a person takes for the key of a line. Java's key ends at the first ordinary space instead, even
// within an indentation of no-break spaces. A line that starts like a comment in any language does not match.
var firstWord = regexp.MustCompile(`^[\pZ\pC]*[^#!;/\pZ\pC][^=:\pZ\t]*`)

// checkSpelling rejects a key that looks like a connection setting, but that Java would ignore. The connection could
// otherwise go to another cluster, or lack TLS.
func checkSpelling(file map[string]textfile.Property) error {
	for _, key := range slices.Sorted(maps.Keys(file)) {
		word := firstWord.FindString(key + " " + file[key].Value)
		if meant := asKey(word); meant != key && (meant == "bootstrap.servers" || implementedKeys.MatchString(meant)) {
			return fmt.Errorf("line %d: the key must be exactly %s; use lower case and dots, and delete any quote, "+
				"no-break space, byte-order mark or other invisible character", file[key].Line, meant)
		}
	}
	return nil
}

// warnOfMissingProtocol warns if a file without security.protocol was written for a secure listener. That key may be
// misspelled, have a prefix, or follow another setting in the same line. protocol is the one that flags select, if any.
func warnOfMissingProtocol(file map[string]textfile.Property, protocol string, warn *warnings) {
	for _, p := range file {
		isUsed := protocol == ssl && strings.HasPrefix(p.Key, "ssl.") || protocol == saslPlaintext && strings.HasPrefix(p.Key, "sasl.")
		if implementedKeys.MatchString(p.Key) && !isUsed || strings.Contains(asKey(p.Key+"="+p.Value), "security.protocol") {
			warn.add("security.protocol", "is not set, so the file's security settings are ignored; set it in a line of its own, without a prefix")
			return
		}
	}
}

// cutPrefixes returns the entries whose keys have the prefix, without that prefix.
func cutPrefixes(props map[string]string, prefix string) map[string]string {
	entries := make(map[string]string)
	for key, value := range props {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			entries[name] = value
		}
	}
	return entries
}

// javaTrim trims like Java's String.trim: spaces and control characters, but no other Unicode white space.
func javaTrim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' })
}

// splitList returns the non-empty elements of a comma-separated list.
func splitList(value string) []string {
	var elements []string
	for element := range strings.SplitSeq(value, ",") {
		element = strings.TrimSpace(element)
		if element != "" {
			elements = append(elements, element)
		}
	}
	return elements
}

// millisProperty returns a property in milliseconds as a duration, or fallback if it is unset or invalid.
func millisProperty(props map[string]string, key string, fallback time.Duration, warn *warnings) time.Duration {
	if props[key] == "" {
		return fallback
	}
	return durationSetting(props, key, time.Millisecond, fallback, warn.add)
}

// durationSetting returns a setting that is a number of units, or fallback if it is absent or invalid.
func durationSetting(values map[string]string, name string, unit, fallback time.Duration, warn func(name, problem string)) time.Duration {
	text, isSet := values[name]
	if n, err := strconv.ParseInt(text, 10, 32); err == nil && n > 0 {
		return time.Duration(n) * unit
	}
	if isSet {
		warn(name, "is not a positive 32-bit integer; using "+fallback.String())
	}
	return fallback
}

// sources says where each key was set: by a flag, or in a line of --command-config.
type sources map[string]string

func sourcesOf(file map[string]textfile.Property) sources {
	s := make(sources)
	for key, p := range file {
		s[key] = fmt.Sprintf("--command-config: line %d: %s", p.Line, key)
	}
	return s
}

// locate replaces the key at the start of a message with its source.
func (s sources) locate(message string) string {
	key := errtext.KeyStart(message)
	if source, ok := s[key]; ok {
		return source + message[len(key):]
	}
	return "--command-config: " + message
}
