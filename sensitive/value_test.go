package sensitive_test

import (
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/kcfg-go/kcfg/sensitive"
)

const jwt = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"

// samples returns those with a verdict.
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

func TestTheNamesThatJavaReportsPass(t *testing.T) {
	for _, name := range samples(t, "leaves") {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckName(name), name)
	}
}

func TestAValueThatLooksLikeACredentialIsHeldBack(t *testing.T) {
	for _, v := range samples(t, "held") {
		for _, value := range []string{v, " " + v, "a," + v, v + "\n", "note: x;" + v, url.QueryEscape(strings.ReplaceAll(v, " ", "\t"))} {
			require.Equal(t, sensitive.ReasonValue, sensitive.CheckValue(value), "%q", value)
		}
	}
}

func TestAnOrdinaryValuePasses(t *testing.T) {
	for _, value := range []string{
		"", " ", "all", "-1", "30000", "true", "0.5", "a,b,c", "v1.22.4", "kgo/v1.22.4", "550e8400-e29b-41d4-a716-446655440000", "550e8400e29b41d4a716446655440000", "2026-12-17T10:00:00Z", "12:30", "50%", "a%20b%2Cc",
		"orders-api-7d9f8b6c5-x2x4q", "sk-orders-api-7d9f8b6c5-x2x4q", "task-7f8e9d0c1b2a3f4e5d6c", "hf-trainer-7d9f8b6c5-x2x4q", "pypi-mirror-service-eu-west-1", "ASIA-PACIFIC", "SG.kafka.example.com", "s.orders", "key-value-store",
		"org.apache.kafka.clients.consumer.RangeAssignor,org.apache.kafka.clients.consumer.CooperativeStickyAssignor", "ip-10-0-1-23.eu-west-1.compute.internal", "arn:aws:iam::123456789012:role/orders",
		"h1:9092,h2:9092,[::1]:9092", "PLAINTEXT://h1:9092,SSL://h2:9093", "http://schema-registry:8081", "token:9092", "token-service.prod:9092,jwt:8080", "secret://vault/x", "1@controller1:9093,2@controller2:9093",
		"svc@example.org,ops@example.org", "mailto:ops@example.org", "User:alice@EXAMPLE.ORG", "git@github.com:kcfg-go/kcfg", "http://host/a@b", "http://host?mail=a@b", "registry:5000/app:1.2@sha256:0a1b2c",
		"basic", "basic,bearer", "Basically fine", "use basic settings", "mode basic", "-----END", "BEGIN TRANSACTION", "host.eyJ.svc.local",
		"password", "password=", "password=;a=b", `{"password":""}`, "tokens=3", "passwordless: true", "bypass=true", "compass: north", "passive=yes", "timeout_sec_retries=3", "key=value", `{"key":"value"}`, "partition.key=id", "auth: none",
		"Token bucket", "token bucket,5", "Token Ring", "Token based limits", "tokens 5", "API key", "authorization code", "partition key: id", "sort key=id", `{"name":"region","value":"eu"}`, `{"token":"","value":2}`, "Password required", "password =", "token {", "sticky.cookie=SESSION", "a secret place to stay",
		"--max-tokens 5", "--token-bucket 5", "--password-file /run/x", "--password --verbose", "--password", "--key id", "-p 8080", "-p=8080", "-u 1000:1000", "--user 1000", "docker run -u app -p 8080:80 -p 127.0.0.1:81:81/tcp", "-Xmx2g -XX:+UseG1GC -Dfile.encoding=UTF-8", "-u https://host", "-url http://host -port 8080 -path /x", "cleanup: master\nkey: id",
		"jdbc:oracle:thin:@//db:1521/orders", "jdbc:oracle:thin:/@orders", "jdbc:postgresql://db:5432/orders?ssl=true", "jdbc:h2:mem:orders", "mongodb://h1:27017,h2:27017/orders?replicaSet=rs0", "redis://db:6379/0",
		"http://host:8080/a@b", "http://[::1]:8080/a@b", "https://host/a?b=c&d=e#f", "sftp://host/a:b/c", "file:///etc/x", "kafka/broker1.example.com@EXAMPLE.ORG", "github.com/twmb/franz-go@v1.22.4", "@scope/app@1.2.3", "actions/checkout@v4", "registry/app@sha256:0a1b2c",
		"2001:db8:0:1:0:0:0:1", "fe80::1", "00:16:3e:5e:6c:00", "kafka1:9092:orders:0:1234", "1@c1:9093:JEXY6aqzQY-32P5TStzaFg", "10.0.0.0/8,192.168.0.0/16", "eu-west-1a", "h1:9092, h2:9092",
		"*/5 * * * *", "0 0 12 ? * MON-FRI", "@hourly", `^orders\.(eu|us)-[0-9]+$`, `(?i)[^@\s]+@[^@\s]+`, "$1$2", "$1.$2-copy", "${env:REGION:-eu}", "yyyy-MM-dd'T'HH:mm:ss", "%d{ISO8601} [%t] %-5p %c - %m%n", "5m30s", "PT1H", "100ms", "1.5GiB", ">=1.2,<2",
		`{"region":"eu","limits":{"rate":5,"burst":[1,2]},"on":true}`, "a: 1\nb:\n  - c\n", "SELECT id FROM orders WHERE a = 1", "a=1;b=2", "k1=v1,k2=v2", "<a href=\"x\"/>", "text/html; charset=utf-8", "gzip, deflate;q=0.5", "User Id=sa", "io.confluent.kafka.serializers.KafkaAvroSerializer",
		"line one\nline two\r\n\tline three", "\u4f60\u597d, \u043c\u0438\u0440 \U0001f600", `C:\data\x`, "/var/lib/x", "\x00", strings.Repeat("x", 32767),
	} {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckValue(value), "%.100q", value)
	}
}

func TestAnOrdinaryNameOfAClientPasses(t *testing.T) {
	for _, name := range []string{
		"orders:1@pod-7", "orders:1@pod-7:8080", "orders:eu:1@pod-7.orders.svc", "orders:eu-central-1@pod-7", "orders:v1.2.3@pod-7", "orders%3A1%40pod-7", "a, orders:1@pod-7",
		"", "kgo", "rdkafka", "orders/1@pod-7:8080", "pod-7:8080:orders:consumer:1", "orders@pod-7", "orders-token-service", "token-service:9092", "password-reset-api", "jwt-issuer-1", "secrets-sync",
		"billing-5a0d2c1e-7b1f-4c55-9d3a-0f6e8b7a1c2d-StreamThread-1-restore-consumer", "connect-10.0.1.23:8083", "orders-api-7d9f8b6c5-x2x4q", "Orders API (eu) #3", "i-0a1b2c3d4e5f67890", "sk-orders-7d9f8b6c5-x2x4q",
	} {
		require.Equal(t, sensitive.NotSensitive, sensitive.CheckName(name), "%q", name)
	}
}

func TestACredentialIsHeldBackAsTheNameOfAClientToo(t *testing.T) {
	for _, v := range samples(t, "held") {
		require.Equal(t, sensitive.ReasonValue, sensitive.CheckName(v), "%q", v)
		require.Equal(t, sensitive.ReasonValue, sensitive.CheckName("orders:1@pod-7,"+v), "%q", v)
	}
	require.Equal(t, sensitive.ReasonEncoding, sensitive.CheckName("a\xff"))
	require.Equal(t, sensitive.ReasonTooLong, sensitive.CheckName(strings.Repeat("x", 32768)))
}

func TestAValueThatKafkaCannotWriteIsHeldBack(t *testing.T) {
	require.Equal(t, sensitive.ReasonTooLong, sensitive.CheckValue(strings.Repeat("\u00e9", 16384)))
	for _, value := range []string{"\xff", "a\xc3", "\xed\xa0\x80", "caf\xe9"} {
		require.Equal(t, sensitive.ReasonEncoding, sensitive.CheckValue(value), "%q", value)
	}
}

func TestAValueThatIsEncodedAgainAndAgainIsHeldBack(t *testing.T) {
	v := "a b"
	for n := range 6 {
		v = url.PathEscape(v)
		require.Equal(t, n >= 3, sensitive.CheckValue(v) == sensitive.ReasonValue, "%q", v)
	}
}

func TestNoSurroundingsLetACredentialPass(t *testing.T) {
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
