package sensitive_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/sensitive"
)

// generatePasswords returns n passwords from each of the alphabets of common generators and of base64.
func generatePasswords(n int) (passwords []string) {
	const lettersAndDigits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	random := rand.New(rand.NewPCG(1, 2))
	for _, symbols := range []string{"", "!@#$%&*()-_=+[]{}<>:?", "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~", "+/", "-_"} {
		alphabet := lettersAndDigits + symbols
		for i := range n {
			password := []byte{alphabet[i%len(alphabet)]} // the first character matters most, so try each
			for range 11 + random.IntN(21) {
				password = append(password, alphabet[random.IntN(len(alphabet))])
			}
			for symbols == "+/" && len(password)%4 > 1 {
				password = append(password, '=')
			}
			passwords = append(passwords, string(password))
		}
	}
	return passwords
}

func TestAGeneratedPasswordIsWithheldInEveryForm(t *testing.T) {
	bare := func(s string) string { return s }
	inJSON := func(s string) string {
		quoted, _ := json.Marshal(s)
		return string(quoted)
	}
	inNestedJSON := func(s string) string { return inJSON(`{"password":` + inJSON(s) + `,"acks":1}`) }
	inURL := func(s string) string { return url.UserPassword("depot", s).String() }
	inBase64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	withScheme := func(scheme string) func(string) string {
		return func(s string) string { return inJSON(scheme + " " + s) }
	}
	inQuotedLines := func(lines string) func(string) string {
		return func(s string) string { return strconv.Quote(lines + s) }
	}
	const (
		none       = `^$`
		likePort   = `^(?:[0-9]{2,5}[,;:/"'\\)\]}?&]|[0-9]+(?:\.[0-9]|-[a-z]{3}|[,;|].+:)|//)`
		likeOption = `^[,"']*-`
		likePath   = `^[0-9.:,"'=\]}]*[/,"'-]`
		delimited  = `[,;]`
		likeTags   = `^#?[\w.:/=+,;-]+$`
		likeWord   = `^[A-Za-z][a-z]{3,14}\.?[,;"'\\)\]}&<>]`
	)
	passwords := generatePasswords(100)
	for _, form := range []struct {
		format string
		escape func(string) string
		limit  string // the passwords that may be sent, by the package doc
	}{
		{`https://%s@db`, inURL, none},
		{`//%s@db`, inURL, none},
		{`depot:%s@tcp(db)/orders`, bare, none},
		{`depot:%s@/orders`, bare, `^\\?/\\?/`},
		{`depot:%s@db`, bare, `[/,;"'@]`},
		{`depot:%s@db.example.org`, bare, likeTags + `|[/,;"'].*@|@.*[/,;"']|^[0-9]+[/,;"']|^//`},
		{`depot/%s@db:1521/orders`, bare, none},
		{`depot/%s@db:1521:orders`, bare, none},
		{`depot/%s@//db/orders`, bare, none},
		{`depot/%s@(DESCRIPTION=(ADDRESS=(HOST=db)))`, bare, none},
		{`sqlplus depot/%s@"(DESCRIPTION=(ADDRESS=(HOST=db)))"`, bare, none},
		{`jdbc:oracle:thin:depot/%s@db`, bare, none},
		{`jdbc:oracle:thin:depot/"%s"@db`, bare, none},
		{`Authorization: Bearer %s`, bare, none},
		{`Bearer %s`, bare, delimited},
		{`Basic %s`, bare, delimited},
		{`header=Bearer %s`, inBase64, none},
		{`{"authHeader":"Bearer %s"}`, inBase64, none},
		{`[{"name":"Authorization","value":%s}]`, withScheme("Bearer"), likeWord},
		{`[{"name":"Authorization","value":%s}]`, withScheme("Basic"), likeWord},
		{`["authorization",%s]`, withScheme("Token"), likeWord},
		{`[{Key:Authorization Value:ApiKey %s}]`, bare, likeWord},
		{`%s`, inQuotedLines("user=app\npsk="), none},
		{`%s`, inQuotedLines("user: app\r\nauth:\t"), none},
		{`Token %s`, bare, `[,;]|-.*=`},
		{`ApiKey %s`, bare, `[,;]|-.*=`},
		{`password %s`, bare, `[,;]|-.*=`},
		{`{"password":%s,"acks":1}`, inJSON, none},
		{`[%s]`, inNestedJSON, none},
		{`Module required password=%s;`, strconv.Quote, none},
		{`password='%s' host=db`, strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace, none},
		{"password: '%s'\n", strings.NewReplacer(`'`, `''`).Replace, none},
		{`Password=%s;User=depot`, bare, none},
		{`vendor-key: %s`, bare, none},
		{`ssl.mode=%s`, bare, none},
		{`postgres://db/orders?sslmode=%s`, bare, none},
		{`postgres://db/orders?sslmode=disable%s`, url.QueryEscape, none},
		{`postgres://db/orders?sslmode=disable&sslkey=%s`, url.QueryEscape, none},
		{`postgres://db/orders?sslmode=require&sslcert=%s`, bare, none},
		{`postgres://depot:%s@db/orders?sslmode=disable`, bare, none},
		{`depot:%s@db.example.org?sslmode=disable`, bare, none},
		{`host=db sslmode=disable password=%s`, bare, none},
		{`postgres://depot:%s/orders?sslmode=disable`, bare, `^[0-9]+[/,?;]`},
		{`host=db sslmode=disable passwort=%s`, bare, none},
		{`postgres://db/orders?sslmode=disable&p=%s`, bare, none},
		{`dsn=depot:%s sslmode=disable`, bare, none},
		{`mysql -udepot -p%s --ssl-mode=required`, bare, none},
		{`map[password:%s sslmode:disable]`, bare, none},
		{`https://db?code=%s&a=b`, url.QueryEscape, none},
		{`password%%3D%s`, url.QueryEscape, none},
		{`map[password:%s]`, bare, likePort},
		{`{User:depot Secret:%s}`, bare, likePort},
		{`--password=%s`, bare, none},
		{`--password %s`, strconv.Quote, none},
		{`--password %s`, bare, likeOption},
		{`--password,%s`, bare, likeOption},
		{`["--password",%s]`, inJSON, likeOption},
		{`-u depot:%s`, bare, `^//`},
		{`-u depot -p %s`, strconv.Quote, none},
		{`-u depot -p %s`, bare, likePath},
		{`-u,depot,-p,%s`, bare, likePath},
		{`["-u","depot","-p",%s]`, inJSON, likePath},
	} {
		limit := regexp.MustCompile(form.limit)
		sent := 0
		for _, password := range passwords {
			value := fmt.Sprintf(form.format, form.escape(password))
			if sensitive.CheckString("app.setting", value) == sensitive.NotSensitive {
				sent++
				assert.True(t, limit.MatchString(password), "%s is sent", value)
			}
		}
		assert.LessOrEqual(t, sent, len(passwords)*4/100, form.format)
	}
}

func TestFewPasswordsBeforeADomainAreMistakenForAMailAddress(t *testing.T) {
	const logins = 2000
	random := rand.New(rand.NewPCG(1, 2))
	password := make([]byte, 20)
	sent := 0
	for range logins {
		for i := range password {
			password[i] = byte('!' + random.IntN('~'-'!'+1))
		}
		if sensitive.CheckValue(fmt.Sprintf("depot:%s@db.example.org", password)) == sensitive.NotSensitive {
			sent++
		}
	}
	t.Logf("%d of %d logins are sent", sent, logins)
	assert.LessOrEqual(t, sent, logins*2/100)
}

func TestFewBase64PasswordsAreMistakenForAPortAndAPath(t *testing.T) {
	const logins = 2000
	random := rand.NewChaCha8([32]byte{1})
	secret := make([]byte, 17)
	for _, format := range []string{"ledger:%s@org/db", "https://ledger:%s@search.internal:9200"} {
		sent := 0
		for i := range logins {
			_, _ = random.Read(secret)
			password := strconv.Itoa(i%100) + "/" + base64.StdEncoding.EncodeToString(secret[:15+i%3])
			login := text("store", fmt.Sprintf(format, password))
			if isSent(login.Key, login.Value) {
				sent++
				continue
			}
			assert.False(t, isSentBeside(t, text("note", "a"+password+"z"), login), login.Value)
		}
		t.Logf("%d of %d logins are sent", sent, logins)
		assert.LessOrEqual(t, sent, logins/200, format)
	}
}

func TestAPortWithAGeneratedPathOfWordsIsSent(t *testing.T) {
	words := strings.Fields(`a me users inbox v2 v1beta1 k8s 2024 4be1c07a93d25f68 API SCIM X509 Users AnnLee JDoe ann+ops johnSmith2
		usersByEmail getUserByID userId OAuth2 S3Bucket XMLHttp eTag OrdersV2 GraphQL OpenAPI macOS gRPC IoT AnnB`)
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		value := "http://directory:8080"
		for range 1 + random.IntN(5) {
			value += "/" + words[random.IntN(len(words))]
		}
		assert.True(t, isSent("owner.url", value+"@example.org"), value)
	}
}

func BenchmarkCheckStringOfTheLongestValue(b *testing.B) {
	for _, part := range []string{
		"orders,", "--verbose,true,", "a=b ", "a=;", "token:9092,", "a/b@c ", `a\n`,
		"Authorization Token Service ",
	} {
		value := strings.Repeat(part, 32767/len(part))
		b.Run(part, func(b *testing.B) {
			for b.Loop() {
				sensitive.CheckString("app.setting", value)
			}
		})
	}
}
