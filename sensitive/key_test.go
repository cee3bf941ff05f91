package sensitive_test

import (
	_ "embed"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/kcfg-go/kcfg/sensitive"
)

const longS = "\u017f" // folds to s

func requireKeyReason(t *testing.T, want sensitive.Reason, keys ...string) {
	t.Helper()
	for _, key := range keys {
		require.Equal(t, want, sensitive.Check(key, sensitive.String), "%.100q", key)
	}
}

func TestTheNameRulesOfKIP1324WithholdAKey(t *testing.T) {
	requireKeyReason(t, sensitive.ReasonPrefix, "sasl.mechanism", "security.protocol", "ssl.keystore.location", "SSL.x", "sAsL.x", "ssl.ssl.engine.class", longS+"asl.x", "ssl.")
	requireKeyReason(t, sensitive.ReasonInfix, "listener.name.sasl.x", "my.Security.level", ".ssl.", "a.ssl.b.class", "x."+longS+"ecurity.x")
	requireKeyReason(t, sensitive.ReasonSuffix, "partitioner.class", "interceptor.CLASSES", ".class", "partitioner.cla"+longS+"s")
	requireKeyReason(t, sensitive.NotSensitive, "ssl", "sasl", "security", "class", "my.ssl", "my.class.name", "classes.count", "my.subclasses", "MY_SSL", "useSsl", "my.ssl2", "useSsl2", "storage_class", "SSLFOO_MODE", "sslx.a", "xssl.a", "securities.x")
	requireKeyReason(t, sensitive.ReasonPrefix, samples(t, "held-prefix")...)
	requireKeyReason(t, sensitive.ReasonInfix, samples(t, "held-infix")...)
}

func TestCheckWithholdsClassPasswordAndUnknownTypes(t *testing.T) {
	for i := -128; i <= 127; i++ {
		want := sensitive.ReasonType
		switch {
		case i >= 0 && i <= 6:
			want = sensitive.NotSensitive
		case i == -1:
			want = sensitive.ReasonCustom
		}
		require.Equal(t, want, sensitive.Check("client.id", sensitive.Type(i)), "type %d", i)
	}
}

func TestCheckReturnsTheFirstReasonThatApplies(t *testing.T) {
	long := strings.Repeat("x", 32768)
	for _, c := range []struct {
		key  string
		typ  sensitive.Type
		want sensitive.Reason
	}{
		{"sasl.ssl.password \x00.class", sensitive.Password, sensitive.ReasonPrefix},
		{"x.ssl.password \x00.class", sensitive.Password, sensitive.ReasonInfix},
		{"x.password \x00.class", sensitive.Password, sensitive.ReasonSuffix},
		{"x.password \x00", sensitive.Password, sensitive.ReasonType},
		{"x.password \x00", sensitive.Unknown, sensitive.ReasonCustom},
		{"x.password \x00" + long, sensitive.String, sensitive.ReasonCharacters},
		{"x.password." + long, sensitive.String, sensitive.ReasonTooLong},
		{long[1:], sensitive.String, sensitive.NotSensitive},
	} {
		require.Equal(t, c.want, sensitive.Check(c.key, c.typ), "%.40q %v", c.key, c.typ)
	}
}

func TestOnlyPrintableASCIIWithoutSpacesLeavesTheProcess(t *testing.T) {
	for c := range 256 {
		want := sensitive.NotSensitive
		if c <= ' ' || c >= 0x7f {
			want = sensitive.ReasonCharacters
		}
		requireKeyReason(t, want, "a."+string([]byte{byte(c)})+".b")
	}
	requireKeyReason(t, sensitive.ReasonCharacters, "", "fetch\u212aey", "\u0441lient.id", "\uff53\uff53\uff4c.x", "a\u200b.b")
}

func TestAKeyThatSuggestsASecretIsWithheld(t *testing.T) {
	for _, word := range []string{
		"password", "passwd", "passphrase", "passcode", "pwd", "pass", "pw", "psw", "secret", "token", "credential", "credentials", "jwt", "auth", "creds", "cred", "userinfo", "pin", "salt", "sas",
		"key", "apikey", "accesskey", "accountkey", "sharedkey", "signingkey", "masterkey", "privatekey", "encryptionkey",
		"bearer", "psk", "hmac", "otp", "totp", "keytab", "pepper", "mnemonic",
	} {
		title := strings.ToUpper(word[:1]) + word[1:]
		for _, w := range []string{word, strings.ToUpper(word), title} {
			for _, sep := range []string{".", "_", "-", "/", "9", "~"} {
				requireKeyReason(t, sensitive.ReasonWord, w, "db"+sep+w, w+sep+"id", "db"+sep+w+"2"+sep+"id")
			}
		}
		upper := strings.ToUpper(word)
		requireKeyReason(t, sensitive.ReasonWord, "db"+title, "DB"+title, "my.db"+title+"Hash", word+"Name", title+"ID")
		requireKeyReason(t, sensitive.ReasonWord, "quiz"+upper, "db"+upper+"~id", word+"Zone")
	}
	requireKeyReason(t, sensitive.ReasonWord,
		"DBPASSWORD", "dbpasswordfile", "pAsSwOrD", "clientsecret", "accesstoken", "dbpass", "userpw", "userpsw", "apikeyid", "sshkey", "shared.key", "account_key", "api.key", "x-api-key", "my.kEy",
		"basic.auth.user.info", "dbUser_info", "user1.info2", "user..info", "aws_secret_access_key")
}

func TestAKeyThatOnlyResemblesAWordForASecretPasses(t *testing.T) {
	requireKeyReason(t, sensitive.NotSensitive,
		"bypass", "cache.bypass", "compass.mode", "passive", "passive.mode", "passes", "passthrough", "monkey", "turkey.count", "keyboard.layout", "monkeys", "max.tokens", "maxTokens", "partitioner.ignore.keys", "keyspace",
		"tokenizer.name", "tokens.per.second", "authors", "authority", "oauthbearer", "pinned", "spin", "basalt", "sacred", "atlas.url", "kansas", "user", "info.user", "user.id.info", "UserId", "DBUser",
		"footprint", "hotpath.size", "peppermint", "pallbearer", "upskill", "upswing",
		"orders.region", "timeout.sec.retries", "max.in.flight.requests.per.connection", "my-feature_flag/1")
}

//go:embed testdata/kafka_keys.tsv
var kafkaKeys string

func TestKafkasKeysAreSentOrWithheldAsListed(t *testing.T) {
	types := make(map[string]sensitive.Type)
	for typ := sensitive.Boolean; typ <= sensitive.Password; typ++ {
		types[typ.String()] = typ
	}
	n := 0
	for line := range strings.Lines(kafkaKeys) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(line)
		require.Len(t, fields, 3)
		require.Contains(t, types, fields[2])
		n++
		for _, key := range []string{fields[1], strings.ToUpper(fields[1])} {
			got := sensitive.Check(key, types[fields[2]])
			require.Equal(t, fields[0] == "clean", got == sensitive.NotSensitive, "%s: %v", key, got)
		}
	}
	require.Greater(t, n, 80)
}

// lookAlikes maps ASCII letters to Unicode letters that look similar. U+017F and U+212A case-fold to the
// ASCII letter, and the others are Cyrillic.
var lookAlikes = map[rune][]rune{
	's': {0x17f, 0x455}, 'k': {0x212a, 0x43a}, 'a': {0x430}, 'c': {0x441}, 'e': {0x435}, 'i': {0x456}, 'o': {0x43e}, 'p': {0x440},
}

func TestASensitiveKeyIsWithheldDespiteLookAlikeLetters(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.SampledFrom([]string{"", "x."}).Draw(t, "before") +
			rapid.SampledFrom([]string{"sasl.x", "x.security.x", "ssl.x", "x.class", "x.classes", "secret", "password", "sharedkey", "dbpass"}).Draw(t, "key")
		key = strings.Map(func(r rune) rune {
			if r < 'a' || r > 'z' {
				return r
			}
			return rapid.SampledFrom(append([]rune{r, r, r - 0x20, r + 0xfee0}, lookAlikes[r]...)).Draw(t, "letter")
		}, key)
		require.NotEqual(t, sensitive.NotSensitive, sensitive.Check(key, sensitive.String), "%q", key)
	})
}

func TestAKeyIsWithheldIfItCanHoldOrListSecrets(t *testing.T) {
	for _, key := range samples(t, "held-key") {
		require.Equal(t, sensitive.ReasonWord, sensitive.Check(key, sensitive.String), key)
		require.Equal(t, sensitive.ReasonWord, sensitive.Check(key, sensitive.List), key)
	}
	require.Equal(t, sensitive.NotSensitive, sensitive.Check("bucket.tokens", sensitive.Int))
}
