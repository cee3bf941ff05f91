// Package joined keeps secrets out of the errors about a properties file that has lost a line break. One value then
// takes in the following settings, so an error that shows a harmless value, such as a path, can print a password.
//
// Paths, URLs and passwords can really contain text that looks like a setting. So the package only rewrites messages,
// and is no reason to refuse a value.
package joined

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// Hint follows a key in a message about its value.
const Hint = "seems to contain another setting; put each setting on its own line"

// dottedName matches a name with a dot, and the separator after it. The name starts with a letter, so that it
// does not include a port to which it is glued.
var dottedName = regexp.MustCompile(`([A-Za-z][\w-]*(?:\.[\w-]+)+)(\s*=|[:\s])`)

// Cut splits a value before the first setting that it has taken in. That is a dotted name before an equals sign, or one
// of Kafka's security keys before a colon or white space. If there is none, own is the whole value, and rest is empty.
func Cut(value string) (own, rest string) {
	for _, m := range dottedName.FindAllStringSubmatchIndex(value, -1) {
		name, separator := strings.ToLower(value[m[2]:m[3]]), value[m[4]:m[5]]
		glued, key := cutKnownKey(name)
		if !strings.HasSuffix(separator, "=") && !isSecurityKey(key) {
			continue
		}
		start := m[2]
		if isPrefix := strings.TrimRight(glued, "._-") != glued; key != "" && !isPrefix { // as in producer.sasl.jaas.config
			start += len(glued)
		}
		return strings.TrimSpace(value[:start]), value[start:]
	}
	return value, ""
}

// HasSetting reports whether a value seems to have taken in another setting.
func HasSetting(value string) bool {
	_, rest := Cut(value)
	return rest != ""
}

// cutKnownKey splits a name such as store.p12ssl.key.password before the longest known key at its end.
func cutKnownKey(name string) (glued, key string) {
	for i := range len(name) {
		if key := name[i:]; pushconfig.TypeOf(key) != sensitive.Unknown || slices.Contains(otherSecurityKeys, key) {
			return name[:i], key
		}
	}
	return name, ""
}

func isSecurityKey(knownKey string) bool {
	family, _, _ := strings.Cut(knownKey, ".")
	return family == "sasl" || family == "ssl" || family == "security"
}

// otherSecurityKeys are the keys that package pushconfig does not list: those of brokers, librdkafka and newer Java
// clients. A prefix instead of a list would also match a host, such as sasl.example.com:9093.
var otherSecurityKeys = strings.Fields(`
	sasl.enabled.mechanisms sasl.kerberos.keytab sasl.kerberos.principal sasl.mechanism.controller.protocol
	sasl.mechanism.inter.broker.protocol sasl.mechanisms sasl.password sasl.username
	sasl.oauthbearer.assertion.algorithm sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.exp.seconds
	sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.jti.include
	sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub
	sasl.oauthbearer.assertion.template.file sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.jwt.validator.class
	sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file
	sasl.oauthbearer.assertion.private.key.passphrase sasl.oauthbearer.assertion.private.key.pem
	sasl.oauthbearer.client.credentials.client.id sasl.oauthbearer.client.credentials.client.secret
	sasl.oauthbearer.client.id sasl.oauthbearer.client.secret sasl.oauthbearer.config sasl.oauthbearer.extensions
	sasl.oauthbearer.method sasl.oauthbearer.scope security.inter.broker.protocol
	ssl.ca.location ssl.ca.pem ssl.certificate.location ssl.certificate.pem ssl.client.auth ssl.key.location ssl.key.pem
	ssl.principal.mapping.rules`)
