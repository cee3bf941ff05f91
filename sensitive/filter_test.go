package sensitive_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/kcfg-go/kcfg/sensitive"
)

func TestFilterSeparatesCleanAndWithheldEntriesInOrder(t *testing.T) {
	in := []sensitive.Entry{
		{Key: "session.timeout.ms", Value: "45000", Type: sensitive.Int, IsDefault: true},
		{Key: "sasl.jaas.config", Value: "x", Type: sensitive.Password},
		{Key: "acks", Value: "all", Type: sensitive.String},
		{Key: "my.feature", Value: "on", Type: sensitive.Unknown},
		{Key: "db.password", Value: "http://u:p@h", Type: sensitive.String},
		{Key: "proxy", Value: "http://u:p@h", Type: sensitive.String},
		{Key: "note", Value: strings.Repeat("x", 40000), Type: sensitive.String},
		{Key: "acks", Value: "1", Type: sensitive.String},
	}
	clean, withheld := sensitive.Filter(in...)
	var entries []sensitive.Entry
	for _, c := range clean {
		entries = append(entries, c.Entry())
	}
	require.Equal(t, []sensitive.Entry{in[0], in[2], in[7]}, entries)
	require.Equal(t, []sensitive.Held{
		{Key: "sasl.jaas.config", Type: sensitive.Password, Reason: sensitive.ReasonPrefix, Length: 1},
		{Key: "my.feature", Type: sensitive.Unknown, Reason: sensitive.ReasonCustom, Length: 2},
		{Key: "db.password", Type: sensitive.String, Reason: sensitive.ReasonWord, Length: 12},
		{Key: "proxy", Type: sensitive.String, Reason: sensitive.ReasonValue, Length: 12},
		{Key: "note", Type: sensitive.String, Reason: sensitive.ReasonTooLong, Length: 40000},
	}, withheld)

	clean, withheld = sensitive.Filter()
	require.Nil(t, clean)
	require.Nil(t, withheld)
}

func TestOnlyClientIDsAndInstanceIDsAreCheckedAsNames(t *testing.T) {
	for _, key := range []string{"client.id", "group.instance.id", "group.id", "transactional.id", "orders.client.id"} {
		isName := key == "client.id" || key == "group.instance.id"
		for value, passes := range map[string]bool{
			"orders:1@pod-7":        isName,
			"orders:eu/1@pod-7":     isName,
			"orders:1@v2.pod-7":     isName,
			"http://orders:1@pod-7": false,
			"alice:wonder@host":     false,
		} {
			e := sensitive.Entry{Key: key, Value: value, Type: sensitive.String}
			clean, _ := sensitive.Filter(e)
			require.Equal(t, passes, len(clean) == 1, "%s=%s", key, value)

			text, err := json.Marshal(e)
			require.NoError(t, err)
			var decoded sensitive.Clean
			require.NoError(t, json.Unmarshal(text, &decoded))
			require.Equal(t, passes, decoded.Entry() == e, "%s=%s", key, value)
		}
	}
}

func TestFilterAllowsANameOnlyUnderAKeyThatHoldsNames(t *testing.T) {
	for _, name := range samples(t, "name") {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckIdentity(name), name)
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckName(name), name)
		for _, key := range []string{"client.id", "group.instance.id", "group.id", "transactional.id", "client.rack"} {
			require.True(t, isSent(key, name), "%s=%s", key, name)
			require.False(t, isSent(key, "password=x"), key)
		}
		for _, key := range []string{"otlp.headers", "host.options", "grid", "7"} {
			require.False(t, isSent(key, name), "%s=%s", key, name)
		}
	}
}

func TestACustomKeyThatHoldsNamesAllowsANameButNoAssignment(t *testing.T) {
	const name = "key-service:pod-7"
	require.Equal(t, sensitive.NotSensitive, sensitive.CheckValue(name))
	for key := range strings.FieldsSeq("bootstrap.servers DB_USER appName tenantIDs groupid dbhost service db.address db.addresses client.id.prefix") {
		require.True(t, isSent(key, name), key)
		for _, secret := range []string{"https://h/?clientKey=abc", "Server=db;auth=hunter2", "Cookie: sid", `{"vendor-key":"x"}`} {
			require.False(t, isSent(key, secret), "%s=%s", key, secret)
		}
	}
}

func TestABareColonAssignsOnlyAfterANameAndNotBeforeAPort(t *testing.T) {
	for value, want := range map[string]bool{
		"vendor-key:hunter2":                     false,
		"Authorization:12345678-9abc-4def":       false,
		"https://h,vendor-key:12345678901234567": false,
		"team/orders:vendor-key:hunter2":         false,
		"auth-db:5432":                           true,
		"auth-db:5432:orders":                    true,
		"registry/auth-service:v1.2":             true,
		"/etc/ssl/certs:/usr/share":              true,
	} {
		require.Equal(t, want, isSent("options", value), value)
	}
}

func isSent(key, value string) bool {
	clean, _ := sensitive.Filter(sensitive.Entry{Key: key, Value: value, Type: sensitive.String})
	return len(clean) == 1
}

func TestFilterWithholdsHeadersWebhookURLsAndKeyEncryptionKeys(t *testing.T) {
	const hex = "4be1c07a93d25f68e0b7a1c4d9f3265b"
	for _, tt := range []struct {
		key, value string
		isSent     bool
	}{
		{"OTEL_EXPORTER_OTLP_HEADERS", "x-team=" + hex, false},
		{"http.extraHeaders", "X-Team: " + hex, false},
		{"forward.headers", "trace-id,tenant", true},
		{"forward.labels", "x-team=" + hex, true},
		{"alerts.webhook", "https://events.example.org/" + hex, false},
		{"SLACK_WEBHOOK_URL", "https://events.example.org/" + hex, false},
		{"webhook.topic", "alerts", true},
		{"webhook.host", "events.example.org:443", true},
		{"alerts.url", "https://events.example.org/" + hex, true},
		{"encryption.kek", hex, false},
		{"TENANT_KEK_2", hex, false},
		{"tenantKekHex", hex, false},
		{"kekule.ring", hex, true},
		{"client.id", "webhook:pod-7", true},
		{"group.id", "kek:headers", true},
	} {
		for _, typ := range []sensitive.Type{sensitive.String, sensitive.List} {
			clean, _ := sensitive.Filter(sensitive.Entry{Key: tt.key, Value: tt.value, Type: typ})
			require.Equal(t, tt.isSent, len(clean) == 1, "%s as %s", tt.key, typ)
		}
	}
	clean, _ := sensitive.Filter(sensitive.Entry{Key: "kek.rotation.days", Value: "30", Type: sensitive.Int})
	require.Len(t, clean, 1, "a number is no key")
}

func TestFilterSendsAPluralKeyOnlyWithAQuantity(t *testing.T) {
	for value, want := range map[string]bool{"5": true, "": true, "hunter2": false} {
		require.Equal(t, want, isSent("max.tokens", value), value)
		require.Equal(t, want, isSent("options", "max.tokens="+value), value)
	}
	// Text counts as a quantity only if it is a short number, but a numeric type always holds a quantity.
	for typ, want := range map[sensitive.Type]bool{sensitive.String: false, sensitive.List: false, sensitive.Long: true} {
		clean, _ := sensitive.Filter(sensitive.Entry{Key: "max.tokens", Value: "10000000000", Type: typ})
		require.Equal(t, want, len(clean) == 1, typ)
	}
}

func TestFilterWithholdsTheSameNamesAsKeysAndInsideValues(t *testing.T) {
	words := strings.Fields(`password secret credentials jwt apikey token pass pw sas key cookie authorization signature sig auth cred pin
		salt user info sasl ssl security class bypass monkey keyboard design sec ret max ignore count per second db vendor id code`)
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	// The exception is a quantity with a colon after its plural, such as pins:count. It passes as a key, but inside a
	// value, that colon reads as an assignment to the plural.
	colonQuantity := regexp.MustCompile(`(?i)^(max|ignore):\w+s:|s:(count|per:sec|per:second)$`)
	require.True(t, isSent("pins:count", "hunter2"))
	require.False(t, isSent("options", "pins:count=hunter2"))
	const names = 5000
	sent := 0
	for range names {
		var parts []string
		for range 1 + random.IntN(3) {
			word := pick(words...) + pick("", "", "", "s")
			parts = append(parts, pick(word, strings.ToUpper(word), strings.ToUpper(word[:1])+word[1:]))
		}
		name := strings.Join(parts, pick(".", "_", "-", "/", "2", "", ":"))
		value := fmt.Sprintf(pick("%s=%s", "a=b,%s=%s,c=d", "%s: %s", `{"%s":"%s"}`, "a=b; %s = '%s'"), name, "hunter2")
		sentAsKey := isSent(name, "hunter2")
		if sentAsKey && colonQuantity.MatchString(name) {
			continue
		}
		require.Equal(t, sentAsKey, isSent("options", value), value)
		if sentAsKey {
			sent++
		}
	}
	require.InDelta(t, names/2, sent, names*0.4, "both results must be common")
}

func TestAKeyCannotForgeALogLine(t *testing.T) {
	for key, want := range map[string]string{
		"a\nlevel=ERROR":         `"a"...`,
		"a\x1b[2Kb":              `"a\x1b[2Kb"`,
		"a\u00a0b":               `"a"...`,
		"pin:1=2":                "pin...",
		"pin=1:2":                "pin...",
		" a":                     `""...`,
		"":                       `""`,
		"\u0441lient":            `"\u0441lient"`,
		"a b":                    `"a"...`,
		`a"b`:                    `a"b`,
		strings.Repeat("x", 256): strings.Repeat("x", 256),
		strings.Repeat("x", 257): `"` + strings.Repeat("x", 256) + `"...`,
	} {
		require.Equal(t, want+" (STRING) is withheld: key contains a word that suggests a secret", sensitive.Held{Key: key, Type: sensitive.String, Reason: sensitive.ReasonWord}.String())
		require.Equal(t, want+"=[redacted] (STRING, default false)", sensitive.Entry{Key: key, Type: sensitive.String}.String())
	}
}

func TestEveryReasonHasADistinctString(t *testing.T) {
	seen := make(map[string]bool)
	for r := sensitive.NotSensitive; r <= sensitive.ReasonMismatch; r++ {
		text, err := json.Marshal(r)
		require.NoError(t, err)
		require.Equal(t, `"`+r.String()+`"`, string(text))
		require.Regexp(t, `^[a-zK][ -~]{5,60}$`, r.String())
		require.NotRegexp(t, `^reason \d`, r.String())
		require.False(t, seen[r.String()], "twice: %s", r)
		seen[r.String()] = true
	}
	require.Equal(t, "reason 12", sensitive.Reason(12).String())
}

func TestEveryTypeHasTheNumberOfItsConfigDefOrdinal(t *testing.T) {
	for i, name := range []string{"BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD", "UNKNOWN"} {
		require.Equal(t, name, sensitive.Type(i).String())
	}
	require.Equal(t, "UNKNOWN", sensitive.Unknown.String())
}

func TestAValueThatDoesNotMatchItsTypeIsWithheld(t *testing.T) {
	var unset sensitive.Type
	for typ, valid := range map[sensitive.Type]string{unset: " TRUE", sensitive.Int: "-1", sensitive.Short: "", sensitive.Long: "5", sensitive.Double: "1.0E-4"} {
		clean, withheld := sensitive.Filter(
			sensitive.Entry{Key: "valid", Value: valid, Type: typ},
			sensitive.Entry{Key: "invalid", Value: "hunter2", Type: typ},
		)
		require.Len(t, clean, 1, typ)
		require.Equal(t, []sensitive.Held{{Key: "invalid", Type: typ, Reason: sensitive.ReasonMismatch, Length: 7}}, withheld)
	}
}

func TestCheckStringAgreesWithFilter(t *testing.T) {
	for _, key := range []string{"orders.note", "client.id", "orders.host", "db.password", "api.tokens", "ssl.mode", ""} {
		for _, value := range append(samples(t, "held"), "", "on", "orders:1@pod-7") {
			want := sensitive.NotSensitive
			if _, withheld := sensitive.Filter(sensitive.Entry{Key: key, Value: value, Type: sensitive.String}); len(withheld) > 0 {
				want = withheld[0].Reason
			}
			require.Equal(t, want, sensitive.CheckString(key, value), "%s=%s", key, value)
		}
	}
}

func TestAValueInsideAKeyIsCheckedAndNeverPrinted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		password := rapid.StringMatching(`[A-Z][A-Za-z0-9!*+_~-]{8,20}`).Draw(t, "password")
		form := rapid.SampledFrom([]string{"mq:amqp://ann:%s@mq", "mq=ann:%s@tcp(db)/x", "mq:Main:redis://:%s@cache", "mq:jdbc:oracle:thin:ann/%s@db", "mq://ann:%s@mq"})
		e := sensitive.Entry{Key: fmt.Sprintf(form.Draw(t, "form"), password), Type: sensitive.String}
		require.NotEqual(t, sensitive.NotSensitive, sensitive.Check(e.Key, e.Type))
		clean, withheld := sensitive.Filter(e)
		require.Empty(t, clean)
		require.Equal(t, "mq...", withheld[0].Key)
		require.Regexp(t, `^mq\.\.\.=.* \[mq\.\.\. `, fmt.Sprint(e, withheld))
	})
}

func TestAHarmlessKeyWithSeparatorsIsSentAndPrintedWhole(t *testing.T) {
	for _, key := range []string{"Cache:Keys:Count", "Alerts:ann@example.org", "Units:worker@1", "owner=ann@example.org", "ann@example.org:limit", "image:app@sha256:9f86d081"} {
		clean, withheld := sensitive.Filter(sensitive.Entry{Key: key, Value: "3", Type: sensitive.String})
		require.Empty(t, withheld, key)
		require.Contains(t, clean[0].String(), key)
	}
}
