package clientfile

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// generateProperties returns a file with valid and invalid values, in the various syntaxes that Java allows.
func generateProperties(r *rand.Rand, set *rules.Set, kind pushconfig.Kind) string {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	keys := slices.DeleteFunc(pushconfig.Keys(), func(key string) bool {
		return !pushconfig.KindsOf(key).Has(kind) || sensitive.Check(key, pushconfig.TypeOf(key)) != sensitive.NotSensitive ||
			pushconfig.TypeOf(key) == sensitive.List || key == "group.remote.assignor" || strings.HasPrefix(key, "internal.")
	})
	ruleKeys := append(slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !set.Uses(key) }), "request.required.acks", "transactional.id", "group.protocol")
	var text strings.Builder
	text.WriteString(pick("", "", "", "\ufeff", "# K\xf6ln\n", "! acks=0\n"))
	for range 1 + r.IntN(4) {
		key := pick(pick(keys...), pick(ruleKeys...), pick(ruleKeys...))
		value := pick("0", "1", "5", "+6", "010", "9000", "20000", "120000", pick("-1", "-2", "2147483648", "1.0", "1e3", "5s", ""))
		if words := javaChoices[key].values; words != "" {
			value = pick(strings.Fields(strings.Replace(words, "PnDTnHnMnS", "PT1H", 1) + " smallest")...)
		} else if pushconfig.TypeOf(key) == sensitive.Boolean {
			value = pick("true", "false", "True", "false", "1")
		}
		value = pick(value, value, value, value, value, strings.ToUpper(value), pick(value, `"`+value+`"`, value+" # why"))
		text.WriteString(pick("", "", " ") + key + pick("=", " = ", ": ", "=\\\n  ") + value + pick("", "", " ", "\t") + pick("\n", "\r\n"))
	}
	return text.String()
}

func TestGeneratedFilesGetTheSameVerdictsWithKafkasOwnClasses(t *testing.T) {
	if _, requested := kafkatest.RequestedVersion(); !requested {
		t.Skip("needs Kafka's jars: set REQUIRE_KAFKA=1")
	}
	set := builtInRules(t)
	dir := t.TempDir()
	r := rand.New(rand.NewPCG(20, 0))
	files := make(map[Options]string)
	for i := range 4000 {
		kind := []pushconfig.Kind{pushconfig.Producer, pushconfig.Consumer}[i%2]
		o := Options{Name: filepath.Join(dir, fmt.Sprint(kind, i)), Software: java, Kind: kind, Rules: set}
		files[o] = generateProperties(r, set, kind)
		require.NoError(t, os.WriteFile(o.Name, []byte(files[o]), 0o600))
	}
	oracle, err := kafkatest.Java(t.Context(), "testdata/Oracle.java", dir)
	require.NoError(t, err)
	out, err := oracle.CombinedOutput()
	require.NoError(t, err, string(out))
	compared := 0
	for o, text := range files {
		properties, err := textfile.ReadProperties(o.Name + ".kafka")
		require.NoError(t, err)
		kafka := make(map[string]string)
		for key, p := range properties {
			kafka[key] = p.Value
		}
		f, err := Read(strings.NewReader(text), o)
		if why, refused := kafka["refused"]; refused {
			assert.Regexp(t, "^error: line|Java does not start", describeResult(text, o), "%q: %s", text, why)
			continue
		}
		if !assert.NoError(t, err, "%q", text) {
			continue
		}
		c := f.Clients[0]
		want := set.Evaluate(rules.FromProperties(kafka, java, o.Kind), time.Now()).Verdicts
		if _, ok := c.Values["group.id"]; !ok {
			c.Values["group.id"] = kafka["group.id"] // the oracle supplies a group
		}
		for i, got := range c.Evaluate(set, time.Now()).Verdicts {
			// Java replaces an empty client ID with a generated one, which the rule may accept as a name.
			if rule := &set.Rules[i]; (c.lastRequiredLine(rule) > 0 || rule.Severity == "error") && (!rule.Requires("client.id") || c.Values["client.id"] != "") {
				assert.Equal(t, want[i] == rules.Violated, got == rules.Violated, "%q: %s", text, rule.Name)
				compared++
			}
		}
	}
	assert.Greater(t, compared, len(files))
}

func TestARestartDiffersFromASecondClientWithKafkasOwnClasses(t *testing.T) {
	if _, requested := kafkatest.RequestedVersion(); !requested {
		t.Skip("needs Kafka's jars: set REQUIRE_KAFKA=1")
	}
	server, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	program, err := kafkatest.Java(t.Context(), "-Dlog4j2.level=INFO", "testdata/Logs.java", server.Addr().String())
	require.NoError(t, err)
	log, err := program.CombinedOutput()
	require.NoError(t, err, string(log))
	assertGeneratedLog(t, string(log))
}
