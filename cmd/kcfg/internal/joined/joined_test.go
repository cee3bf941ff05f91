package joined

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCutFindsTheFirstSettingThatAValueHasTakenIn(t *testing.T) {
	for value, want := range map[string]string{
		"PLAIN sasl.jaas.config=x":                       "PLAIN",
		"PLAIN\nsasl.jaas.config = x":                    "PLAIN",
		"PLAIN sasl.jaas.config: x":                      "PLAIN",
		"PLAIN sasl.jaas.config\tx":                      "PLAIN",
		"PLAIN SASL.PASSWORD:x":                          "PLAIN",
		"PLAIN producer.sasl.jaas.config: x":             "PLAIN",
		"PLAIN sasl.oauthbearer.client.secret x":         "PLAIN",
		"PLAIN my.plugin.setting=1 sasl.password=x":      "PLAIN",
		"PLAIN acks=all client.id: a ssl.key.password x": "PLAIN acks=all client.id: a",
		"SCRAM-SHA-512sasl.password=x":                   "SCRAM-SHA-512",
		"/etc/store.p12ssl.keystore.password=x":          "/etc/store.p12",
		"/etc/store.p12my.token=x":                       "/etc/",
		"kafka.example.com:9092my.token=x":               "kafka.example.com:9092",
		"10.0.0.1client.id=a":                            "10.0.0.1",
		"kafka.example.comsasl.password=x":               "kafka.example.com",
		"kafka-1.example.commy.token=x":                  "", // a part of the host could be someone else's host
		"sasl.password=x":                                "",
	} {
		own, rest := Cut(value)
		assert.Equal(t, want, own, value)
		assert.Equal(t, strings.TrimSpace(strings.TrimPrefix(value, want)), rest, value)
	}
}

func TestCutLeavesOrdinaryValuesWhole(t *testing.T) {
	for _, value := range []string{
		"", "PLIAN", " padded ", "kafka-ssl.example.com:9093", "sasl.kafka.example.com:9092, ssl.example.com:9093 security.example.com:9094",
		"ssl.keystore.example.com:9093", "kafka-sasl.oauthbearer.example.com:9093", "SASL_SSL://[::1]:9092", `C:\kafka\ssl.truststore.jks`, "/etc/my ssl.keystore.p12 copy",
		"https://example.com/token?scope=kafka", "${file:/etc/secrets.properties:sasl.jaas.config}", "client_id=orders",
	} {
		own, rest := Cut(value)
		assert.Equal(t, value, own)
		assert.Empty(t, rest, value)
		assert.Same(t, fs.ErrNotExist, Explain(Redact(fs.ErrNotExist, value), "key", value))
	}
}

func TestExplainCutsAQuotedValueAndKeepsTheCause(t *testing.T) {
	const path = "ca.pem\nsasl.jaas.config=M required password=\"a\\\"b\";"
	err := Explain(fmt.Errorf("unable to read %q: %w", path, fs.ErrNotExist), "ssl.truststore.location", path)
	require.EqualError(t, err, `unable to read "ca.pem"...: file does not exist; the value of ssl.truststore.location `+Hint)
	require.ErrorIs(t, err, fs.ErrNotExist)
	assert.NoError(t, Explain(Redact(nil, path), "key", path))
}

func TestRedactRemovesEveryFragmentOfTheOtherSettings(t *testing.T) {
	for _, tt := range []struct{ name, value, message, want string }{
		{"verbatim", "1000 a.b=x sasl.password=hunter2", "bad 1000 a.b=x sasl.password=hunter2 for retention.ms", "bad 1000 ... for retention.ms"},
		{"another case", "https://example.comsasl.password=Hunter2", "lookup example.comsasl.password=hunter2: no such host", "lookup example.com...: no such host"},
		{"a host after an at sign", "https://example.comsasl.password=p@ss.word/", "lookup SS.word: no such host", "lookup ...: no such host"},
		{"an element of a list", "compact sasl.password=ab,cd!", "cd! is not a policy", "... is not a policy"},
		{"truncated", "compact sasl.password=ab,hunter2", `says "bad hunt"`, `says "bad ..."`},
		{"escaped", "compact sasl.password=ab,\u00e4\u00f6", `bad \u00e4\u00f6 here`, "bad ... here"},
		{"leading symbols", "compact sasl.password=ab,!$hunter2", "bad !$hunter2 here", "bad ... here"},
		{"only symbols", `compact sasl.password : #$%\&`, `bad "#$%\\&" or #$%\& here`, `bad "..." or ... here`},
		{"the start of a name", "compact delete.retention.ms=1", "use compact or delete", "use compact or delete"},
		{"unrelated", "1000 retention.ms=1 sasl.password=x", "retention.ms must exceed 1000", "retention.ms must exceed 1000"},
	} {
		cause := errors.New(tt.message)
		err := Redact(cause, tt.value, "retention.ms")
		require.EqualError(t, err, tt.want, tt.name)
		assert.ErrorIs(t, err, cause)
	}
}

func FuzzAnErrorOmitsASecretAfterAnyValue(f *testing.F) {
	f.Add("PLAIN", " ", uint8(0))
	f.Add(`a"b.c`, "", uint8(1))
	f.Add("\xff.\u0130", "\nacks=all\n", uint8(2))
	f.Fuzz(func(t *testing.T, own, between string, form uint8) {
		const secret = "zq7xvt93klmp"
		if strings.Contains(strings.ToLower(own+between), secret) {
			return
		}
		settings := []string{"my.token=", "sasl.jaas.config: M password=", "ssl.key.password "}
		value := own + between + settings[int(form)%len(settings)] + secret
		assert.NotContains(t, Explain(fmt.Errorf("bad %q", value), "key", value).Error(), secret)
		assert.NotContains(t, Redact(errors.New(value), value).Error(), secret)
	})
}
