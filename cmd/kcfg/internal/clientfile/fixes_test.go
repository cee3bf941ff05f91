package clientfile

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// fixableKeys lists the keys that fixes read or set, each followed by values on both sides of its limits.
var fixableKeys = map[pushconfig.Kind][]string{
	pushconfig.Producer: {
		"acks all 1 0", "retries 0 3 10", "enable.idempotence true false", "max.in.flight.requests.per.connection 1 6",
		"linger.ms 0 4 40000 100000", "delivery.timeout.ms 3 2000 30000 60000 200000", "request.timeout.ms 1000 30000 60000 200000",
		"transactional.id a", "transaction.timeout.ms 10000 90000", "retry.backoff.ms 1 100", "retry.backoff.max.ms 10 1000",
		"compression.type none lz4", "client.id rdkafka orders",
	},
	pushconfig.Consumer: {
		"group.id a", "session.timeout.ms 3000 10000 30000", "heartbeat.interval.ms 1000 2500 20000 50000",
		"max.poll.interval.ms 10000 45000", "auto.offset.reset latest none", "retry.backoff.ms 1 100", "retry.backoff.max.ms 10 1000",
	},
}

// fixesOf returns the properties that each violated rule advises, in the order of the rules.
func fixesOf(c *Client, set *rules.Set) (fixes []string) {
	checked := c.Evaluate(set, time.Time{})
	for i, verdict := range checked.Verdicts {
		if fix := rules.NewFixer(checked).Fix(&set.Rules[i]); verdict == rules.Violated && strings.Contains(fix, "=") {
			fixes = append(fixes, strings.ReplaceAll(fix, " and ", "\n")+"\n")
		}
	}
	return fixes
}

func TestApplyingAllFixesLeavesNoViolation(t *testing.T) {
	set := builtInRules(t)
	random := rand.New(rand.NewPCG(2, 0))
	withSeveralFixes := 0
	for i := range 1000 {
		o := Options{Rules: set, Software: []string{java, "java/3.9.2", "java/2.7.2", librdkafka}[i%4], Kind: pushconfig.Producer}
		if i%5 == 0 {
			o.Kind = pushconfig.Consumer
		}
		var file strings.Builder
		for _, line := range fixableKeys[o.Kind] {
			if words := strings.Fields(line); random.IntN(5) < 2 {
				fmt.Fprintf(&file, "%s=%s\n", words[0], words[1+random.IntN(len(words)-1)])
			}
		}
		c, err := readClient(file.String(), o)
		if err != nil {
			continue // the library refuses these values
		}
		fixes := fixesOf(c, set)
		if len(fixes) > 1 {
			withSeveralFixes++
		}
		situation := fmt.Sprintf("%s\n%s%q", o.Software, &file, fixes)

		values := make(map[string]string)
		for property := range strings.Lines(strings.Join(fixes, "")) {
			key, value, _ := strings.Cut(property, "=")
			require.Contains(t, []string{"", value}, values[key], "two values for %s: %s", key, situation)
			values[key] = value
		}
		fixed, err := readClient(file.String()+strings.Join(fixes, ""), o)
		require.NoError(t, err, situation)
		require.Empty(t, fixesOf(fixed, set), situation)
		require.True(t, timeoutsConflict(c) || !timeoutsConflict(fixed), situation)
	}
	assert.Greater(t, withSeveralFixes, 350)
}

func timeoutsConflict(c *Client) bool {
	var f File
	if c.usesLibrary(java) {
		f.checkJavaLimits(c)
	}
	return len(f.Mistakes) > 0
}

func TestFixesAgreeWithEachOtherAndWithExceptions(t *testing.T) {
	const (
		hasty      = "linger.ms=0\ndelivery.timeout.ms=30000"
		unsafe     = "acks=1\nenable.idempotence=false"
		exception  = "exceptions: [{rule: %s, clients: [orders], reason: r, until: 2030-01-01}]"
		lingerRule = "- {name: %s, require: linger.ms %s, fix: {java: linger.ms=%d}}\n"
	)
	atLeast := func(n int) string { return fmt.Sprintf(lingerRule, fmt.Sprint("r", n), fmt.Sprint(">= ", n), n) }
	for _, tt := range []struct {
		rules, file string
		want        []string
	}{
		{"", hasty, []string{"delivery.timeout.ms=120000", "linger.ms=5 delivery.timeout.ms=120000"}},
		{fmt.Sprintf(exception, "delivery-outlives-a-failover"), hasty, []string{"linger.ms=5 delivery.timeout.ms=30005"}},
		{"", unsafe, []string{"acks=all enable.idempotence=true"}},
		{fmt.Sprintf(exception, "no-duplicates"), unsafe, []string{"acks=all"}},
		{"", "acks=1", []string{"acks=all"}}, // Java then enables idempotence by itself
		{"rules:\n" + atLeast(20) + atLeast(10), "linger.ms=0", []string{"linger.ms=20", "linger.ms=20"}},
		{"rules:\n" + atLeast(10) + atLeast(20), "linger.ms=0", []string{"linger.ms=20", "linger.ms=20"}},
		{"rules:\n" + atLeast(10) + fmt.Sprintf(lingerRule, "opposite", "< 5", 1), "linger.ms=0", []string{"linger.ms=10"}},
	} {
		set, err := rules.Parse("rules", tt.rules)
		require.NoError(t, err)
		if n := strings.Count(tt.rules, "require:"); n > 0 {
			set.Rules = set.Rules[:n] // without the built-in rules
		}
		c, err := readClient("client.id=orders\n"+tt.file, Options{Rules: set, Software: java})
		require.NoError(t, err)
		got := fixesOf(c, set)
		for i := range got {
			got[i] = strings.Join(strings.Fields(got[i]), " ")
		}
		assert.Equal(t, tt.want, got, "%s\n%s", tt.rules, tt.file)
	}
}
