package sensitive_test

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/sensitive"
)

//go:embed testdata/passwords.tsv
var passwordSamples string

func text(key, value string) sensitive.Entry {
	return sensitive.Entry{Key: key, Value: value, Type: sensitive.String}
}

// isSentBeside reports whether e is sent together with another entry. The order of the two must not matter.
func isSentBeside(t *testing.T, e, other sensitive.Entry) bool {
	t.Helper()
	first, _ := sensitive.Filter(e, other)
	last, _ := sensitive.Filter(other, e)
	require.ElementsMatch(t, first, last)
	return len(first) > 0 && first[0].Entry() == e
}

func TestFilterWithholdsAValueThatRepeatsAPassword(t *testing.T) {
	for line := range strings.Lines(passwordSamples) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		columns := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		isHeld, source, repeated := columns[0] == "held", text(columns[1], columns[2]), "a-"+columns[3]+"-z"
		for _, key := range []string{"orders.login", "group.id", "transactional.id", "client.rack"} {
			require.True(t, isSent(key, repeated), line)
			assert.Equal(t, !isHeld, isSentBeside(t, text(key, repeated), source), line)
		}
		assert.Equal(t, isHeld, sensitive.FindPasswords(source).In(repeated), line)
	}
}

func TestFilterWithholdsEveryRepetitionOfAGeneratedPassword(t *testing.T) {
	bare := func(s string) string { return s }
	inJSON := func(s string) string {
		quoted, _ := json.Marshal(s)
		return string(quoted)
	}
	passwords := generatePasswords(100)
	unrecognized := 0
	for _, form := range []struct {
		key, format string
		escape      func(string) string
	}{
		{"db.password", `%s`, bare},
		{"redis.authstring", `%s`, bare},
		{"stripe.key", `%s`, bare},
		{"basic.auth.user.info", `depot:%s`, bare},
		{"db.url", `https://%s@db`, func(s string) string { return url.UserPassword("depot", s).String() }},
		{"db.url", `postgres://depot:%s@db/orders`, bare},
		{"db.url", `depot:%s@tcp(db)/orders`, bare},
		{"db.url", `jdbc:oracle:thin:depot/%s@db`, bare},
		{"db.url", `https://db?password=%s&a=b`, url.QueryEscape},
		{"sasl.jaas.config", `Module required username="depot" password=%s;`, strconv.Quote},
		{"settings", `{"password":%s,"acks":1}`, inJSON},
		{"args", `--password %s`, strconv.Quote},
	} {
		for _, password := range passwords {
			source := text(form.key, fmt.Sprintf(form.format, form.escape(password)))
			if isSent(source.Key, source.Value) { // see TestAGeneratedPasswordIsWithheldInEveryForm
				unrecognized++
				continue
			}
			assert.False(t, isSentBeside(t, text("note", "a"+password+"z"), source), source.Value)
			assert.False(t, isSentBeside(t, text("note", "a?b="+url.QueryEscape(password)), source), source.Value)
			assert.True(t, isSentBeside(t, text("client.id", "depot-1"), source), source.Value)
		}
	}
	assert.Less(t, unrecognized, 5)
}

func TestFilterSendsTheNumbersAndChoicesThatMatchAPasswordByChance(t *testing.T) {
	number := func(key, value string) sensitive.Entry {
		return sensitive.Entry{Key: key, Value: value, Type: sensitive.Int}
	}
	for password, e := range map[string]sensitive.Entry{
		"snappy":   text("compression.type", "snappy"),
		"earliest": text("auto.offset.reset", "earliest"),
		"consumer": text("group.protocol", "consumer"),
		"session":  number("session.timeout.ms", "45000"),
		"300000":   number("session.timeout.ms", "300000"),
		"123456":   number("orders.max.bytes", "12345678"),
		"postgres": number("postgres.pool.size", "5"),
	} {
		assert.True(t, isSentBeside(t, e, text("db.password", password)), password)
	}
	assert.False(t, isSentBeside(t, number("door.code", "123456"), text("db.password", "123456")))
}

func TestHeldShowsNoSecretInAnyFormat(t *testing.T) {
	token := "ghp_" + "hunter2Lk9x2Qp7Zr4Tw8"
	for key, want := range map[string]string{
		"sasl.password:hunter2":          "sasl.password...",
		"sasl.password=hunter2":          "sasl.password...",
		"api.token\thunter2":             `"api.token"...`,
		"mq:amqp://ann:hunter2@mq":       "mq...",
		"password%3Dhunter2":             "...",
		"token." + token:                 "...",
		"auth/hunter2@db:1521/orders":    "...",
		"login.hunter2-of-the-database":  "...",
		"secret.hunter2-of-the-database": "...",
		"mail.password":                  "mail.password",
	} {
		_, withheld := sensitive.Filter(text(key, "x"), text("db.password", "hunter2-of-the-database"))
		require.Len(t, withheld, 2, key)
		assert.Equal(t, want, withheld[0].Key)

		var out bytes.Buffer
		require.NoError(t, json.NewEncoder(&out).Encode(withheld))
		fmt.Fprintf(&out, "%v %+v %#v %q", withheld, withheld, withheld, withheld)
		slog.New(slog.NewJSONHandler(&out, nil)).Info("", "all", withheld, "first", withheld[0])
		slog.New(slog.NewTextHandler(&out, nil)).Info("", "all", withheld, "first", withheld[0])
		assert.NotContains(t, out.String(), "hunter2")
	}
}

func TestPasswordsAreNeverPrinted(t *testing.T) {
	p := sensitive.FindPasswords(text("sasl.password:hunter2", ""))
	require.True(t, p.In("hunter2"))
	assert.NotContains(t, fmt.Sprintf("%v %+v %#v", p, p, &p), "hunter2")
}
