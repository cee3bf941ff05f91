package sensitive_test

import (
	"encoding/base64"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/kcfg-go/kcfg/sensitive"
)

const jwt = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"

// credentials are values that are held back. Tokens are put together here, so that no
// scanner takes them for real ones.
func credentials() []string {
	body := strings.Repeat("a1B2c3D4", 12)
	var out []string
	for prefix, n := range map[string]int{
		"ghp_": 36, "gho_": 36, "ghs_": 36, "github_pat_": 82, "glpat-": 20, "gldt-": 20, "glrt-": 20, "xoxb-": 40, "xoxp-": 40, "xapp-1-": 40,
		"sk_live_": 24, "rk_live_": 24, "whsec_": 32, "AIza": 35, "ya29.": 60, "GOCSPX-": 28, "npm_": 36, "pypi-AgE": 90, "SG.": 66, "hf_": 34, "hvs.": 90, "s.": 24,
		"sk-": 48, "sk-proj-": 90, "sk-ant-api03-": 90, "AVNS_": 19, "cflt": 60, "eyJ": 20, "MII": 90, "https://hooks.slack.com/services/T00/B00/": 24,
	} {
		out = append(out, prefix+body[:n])
	}
	digits := strings.Repeat("0a1b2c3d", 8)
	for prefix, n := range map[string]int{"dop_v1_": 64, "shpat_": 32, "SK": 32, "key-": 32, "dapi": 32} {
		out = append(out, prefix+digits[:n])
	}
	for _, prefix := range []string{"AKIA", "ASIA", "ABIA", "ACCA", "AROA"} {
		out = append(out, prefix+"IOSFODNN7EXAMPLE")
	}
	return append(out, jwt, base64.StdEncoding.EncodeToString([]byte(body[:32])), base64.StdEncoding.EncodeToString([]byte(body[:64])),
		body[:3]+"8Q~"+body[:34], base64.StdEncoding.EncodeToString([]byte("-----BEGIN PRIVATE KEY-----\n")),

		"http://user:pass@host", "http://user@host/path", "http://:pass@host", "HTTP://USER:PASS@HOST", "https://proxy:8080,http://user:pass@host", "jdbc:postgresql://app:pw@db:5432/orders",
		"mongodb://u:p,w@h1:27017,h2:27017/x", "see http://user:pass@host for more", `{"url":"http:\/\/u:p@h"}`, "http://app:my secret@db", "http%3A%2F%2Fuser%3Apass%40host",
		"https://login/?next=http%253A%252F%252Fu%253Ap%2540host",
		"root:s3cret@tcp(db:3306)/x", "user:pw@host:5432", "a,b,alice:wonder@registry", "kafka:Xk9-mQ2!@broker", "root:1@tcp(db:3306)/x", "alice:hunter2@host", "alice:S3cr3t-K3y-99@host",

		"-----BEGIN PRIVATE KEY-----\nMIIB\n-----END PRIVATE KEY-----", "cert: -----BEGIN CERTIFICATE-----", "---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----",
		"Bearer abc", "basic\tdXNlcg", "Negotiate x", "\ufeffBearer\u200babc", `["x","Bearer abc"]`, "line\r\n  Bearer abc", "Bearer%20abc",

		`org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";`, "Endpoint=sb://x/;SharedAccessKey=abc", "AccountKey=x", "user=a password=b",
		"pass=b", "pw=b", "pwd=b", "PWD: b", "dbpass=b", "example.com.pass=b", "db.creds=b", "a;pass=b", "signingkey=b", "master_key: b", "password2=b", "x=password=y", "aws_secret_access_key = x", "private.key=x", "X-Api-Key: b",
		`{"client_secret" : "b"}`, `{\"token\":\"b\"}`, `"token":9092`, "token:9092x", "Authorization: x", "password%3Db",
		"https://x.blob.core.windows.net/c?sv=2024&sig=abc%3D", "https://s3/x?X-Amz-Credential=a&X-Amz-Signature=0a1b", "https://storage/x?GoogleAccessId=a&Signature=b", `{"u":"https://x/?a=1\u0026sig=b"}`,
		"https://maps/api?key=b", "https://f.azurewebsites.net/api/f?code=b",
		"AuthenticationType=x;API Key=b", "access key: b",
		"Server=tcp:db,1433;User Id=sa;Pwd=b", "host=db user=alice password=b", "h1:6379,password=b,ssl=True", "DefaultEndpointsProtocol=https;AccountName=a;AccountKey=b",
		"BlobEndpoint=https://x;SharedAccessSignature=sv=b", "jdbc:sqlserver://db:1433;user=sa;password=b", "jdbc:postgresql://db/orders?user=alice&password=b",

		"redis://:pw@db:6379/0", "amqps://alice:wonder@mq/vhost", "mongodb+srv://alice:wonder@db/x", "oracle://scott:tiger@db:1521/orders", "amqp://alice:won/der@mq", "postgres://alice:a#2@db", "redis://:pa/ss@db",
		"jdbc:oracle:thin:scott/tiger@host", "jdbc:oracle:thin:scott/tiger@//db:1521/orders", "JDBC:Oracle:oci:scott/ti/ger@db",

		"--password x", "run --host db --password x --fast", `["--password","x"]`, `--api-key "x"`, "--api-key=x", "--secret x", "--client-secret\tx", "-password x", "-storepass changeit", "--token $TOKEN", "--db.pw x",
		"-u alice:wonder", `curl -u "alice:wonder" https://host`, "--user alice:wonder", "--proxy-user=alice:wonder", "mongosh -u alice -p wonder", "sqlcmd -S db -U sa -d orders -P s3cret", "-u=alice -p=wonder",

		"Token x", "token 9944b09199c62bcf", "Token wonder2", "Token 550e8400-e29b-41d4-a716-446655440000", "ApiKey x", "Api-Key abc-1", "api_key x", "SharedKey account:b", "password hunter2", `["Token x"]`, "Digest 0a1b", "Basic x",
	)
}

func TestAValueThatLooksLikeACredentialIsHeldBack(t *testing.T) {
	for _, v := range credentials() {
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
	for _, v := range credentials() {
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
