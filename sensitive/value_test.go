package sensitive_test

import (
	"math/rand/v2"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/kcfg-go/kcfg/sensitive"
)

const jwt = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"

// samples returns the values in testdata/samples.tsv whose first column is verdict.
func samples(t *testing.T, verdict string) (values []string) {
	t.Helper()
	file, err := os.ReadFile("testdata/samples.tsv")
	require.NoError(t, err)
	for line := range strings.SplitSeq(string(file), "\n") {
		if escaped, ok := strings.CutPrefix(line, verdict+"\t"); ok {
			value, err := url.PathUnescape(escaped)
			require.NoError(t, err)
			values = append(values, value)
		}
	}
	require.NotEmpty(t, values)
	return values
}

// Samples with the verdict "leaves" may leave the process as a client ID.
func TestTheNamesThatJavaReportsPass(t *testing.T) {
	for _, name := range samples(t, "leaves") {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckName(name), name)
	}
}

func TestAValueThatLooksLikeACredentialIsWithheld(t *testing.T) {
	for _, v := range samples(t, "held") {
		for _, value := range []string{v, " " + v, "a," + v, v + "\n", "note: x;" + v, url.QueryEscape(strings.ReplaceAll(v, " ", "\t"))} {
			require.Equal(t, sensitive.ReasonValue, sensitive.CheckValue(value), "%q", value)
		}
	}
}

func TestAnOrdinaryValuePasses(t *testing.T) {
	for _, value := range append(samples(t, "ordinary"), "", " ", strings.Repeat("x", 32767)) {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckValue(value), "%.100q", value)
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckName(value), "%.100q", value)
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckString("app.setting", value), "%.100q", value)
	}
}

// If one of these is withheld, remove it from the limits in the package doc.
func TestTheDocumentedLimitsAreSent(t *testing.T) {
	for _, value := range []string{
		"hunter2", "password:12345", "-u app -p 8080", "--password -abc", "tokens=123", "depot:abc,def@db.example.org",
		"Token bucket", "depot/x@orcl", "depot/x@db.example.org/orders", "-pSECRET", `{"sink":"Basic YTpi"}`,
		"{ depot hunter2 {}}", `"[\"--password\",\"x\"]"`, "depot:maple river@db.example.org",
		"depot:12;Lk9!x@db.example.org", "Bearer ;Lk9!x", "depot/x@db:2484:orders", "{Conn:depot:Lk9/x@db.example.org}",
		"depot:12/maple@db.example.org",
	} {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckString("orders.login", value), value)
	}
	require.Equal(t, sensitive.NotSensitive, sensitive.CheckName("token:51?abc"))
	require.Equal(t, sensitive.ReasonValue, sensitive.CheckName("password:51?abc"))
}

func TestAnOrdinaryClientIDPasses(t *testing.T) {
	for _, name := range []string{
		"orders:1@pod-7", "orders:1@pod-7:8080", "orders:eu:1@pod-7.orders.svc", "orders:eu-central-1@pod-7", "orders:v1.2.3@pod-7", "orders%3A1%40pod-7", "a, orders:1@pod-7",
		"", "kgo", "rdkafka", "orders/1@pod-7:8080", "pod-7:8080:orders:consumer:1", "orders@pod-7", "orders-token-service", "token-service:9092", "password-reset-api", "jwt-issuer-1", "secrets-sync",
		"billing-5a0d2c1e-7b1f-4c55-9d3a-0f6e8b7a1c2d-StreamThread-1-restore-consumer", "connect-10.0.1.23:8083", "orders-api-7d9f8b6c5-x2x4q", "Orders API (eu) #3", "i-0a1b2c3d4e5f67890", "sk-orders-7d9f8b6c5-x2x4q",
	} {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckName(name), "%q", name)
	}
}

func TestCheckNameWithholdsCredentials(t *testing.T) {
	for _, v := range samples(t, "held") {
		require.Equal(t, sensitive.ReasonValue, sensitive.CheckIdentity(v), "%q", v)
		require.Equal(t, sensitive.ReasonValue, sensitive.CheckName(v), "%q", v)
		require.Equal(t, sensitive.ReasonValue, sensitive.CheckName("orders:1@pod-7,"+v), "%q", v)
	}
	require.Equal(t, sensitive.ReasonEncoding, sensitive.CheckName("a\xff"))
	require.Equal(t, sensitive.ReasonTooLong, sensitive.CheckName(strings.Repeat("x", 32768)))
}

func TestAValueThatKafkaCannotEncodeIsWithheld(t *testing.T) {
	require.Equal(t, sensitive.ReasonTooLong, sensitive.CheckValue(strings.Repeat("\u00e9", 16384)))
	for _, value := range []string{"\xff", "a\xc3", "\xed\xa0\x80", "caf\xe9"} {
		require.Equal(t, sensitive.ReasonEncoding, sensitive.CheckValue(value), "%q", value)
	}
}

func TestARepeatedlyEncodedValueIsWithheld(t *testing.T) {
	v := "a b"
	for n := range 6 {
		v = url.PathEscape(v)
		require.Equal(t, n >= 3, sensitive.CheckValue(v) == sensitive.ReasonValue, "%q", v)
	}
}

func TestACredentialIsWithheldInsideALongerValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.StringMatching(`([a-z0-9:/.=@ \n]|http://h/){0,20}[,;\n]`).Draw(t, "before") +
			rapid.SampledFrom([]string{"https://u@host", "Bearer\tx", "-----BEGIN X", jwt, `"Pass"="x`, "AKIAIOSFODNN7EXAMPLE", "u:p@h"}).Draw(t, "credential") +
			rapid.StringMatching(`([ ,;\n"][a-z@:]{0,20})?`).Draw(t, "after")
		for range rapid.IntRange(0, 3).Draw(t, "encodings") {
			value = url.PathEscape(value)
		}
		require.Equal(t, sensitive.ReasonValue, sensitive.CheckValue(value), "%q", value)
	})
}

func TestRandomTokensAreRarelyMistakenForWords(t *testing.T) {
	const alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_"
	random := rand.New(rand.NewPCG(1, 2))
	body := make([]byte, 20)
	missed := 0
	for range 100_000 {
		for i := range body {
			body[i] = alphabet[random.IntN(len(alphabet))]
		}
		if sensitive.CheckValue("glpat-"+string(body)) == sensitive.NotSensitive {
			missed++
		}
	}
	t.Logf("missed %d tokens", missed)
	require.LessOrEqual(t, missed, 5)
}
