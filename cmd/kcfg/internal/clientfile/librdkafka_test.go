package clientfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

type librdkafkaCase struct {
	Kind, Text string
	err        error // the error that kcfg returned
}

func skipWithoutLibrdkafka(t *testing.T) {
	t.Helper()
	if os.Getenv("LIBRDKAFKA") == "" {
		t.Skip("needs python3 and librdkafka: set LIBRDKAFKA to the shared library, as .ci/run does")
	}
}

func runLibrdkafka(t *testing.T, command string, input []byte) []byte {
	t.Helper()
	skipWithoutLibrdkafka(t)
	cmd := exec.CommandContext(t.Context(), "python3", "testdata/librdkafka.py", command)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	require.NoError(t, err)
	return out
}

func compareWithLibrdkafka(t *testing.T, cases []librdkafkaCase) {
	t.Helper()
	input, err := json.Marshal(cases)
	require.NoError(t, err)
	var refusals []string
	require.NoError(t, json.Unmarshal(runLibrdkafka(t, "start", input), &refusals))
	for i, c := range cases {
		if (refusals[i] == "") != (c.err == nil) {
			t.Errorf("%s %q: librdkafka: %q, kcfg: %v", c.Kind, c.Text, refusals[i], c.err)
		}
	}
	t.Log(len(cases), "cases")
}

func TestRealLibrdkafkaAcceptsTheSameKeysAndValues(t *testing.T) {
	require.Equal(t, librdkafkaTable, string(runLibrdkafka(t, "keys", nil)))
	set := builtInRules(t)
	var cases []librdkafkaCase
	add := func(key, value string) {
		err := new(File).checkLibrdkafkaProperties(section{properties: []textfile.Property{{Key: key, Value: value}}}, Options{Rules: set})
		cases = append(cases, librdkafkaCase{Text: key + "=" + value, err: err})
	}
	for _, key := range pushconfig.Keys() {
		add(key, "1")
	}
	for key, spec := range librdkafkaKeys() {
		if spec.valueType == "integer" {
			add(key, "0x10")
		}
		for _, value := range spec.allowed {
			for _, variant := range []string{value, strings.ToUpper(value), "wrong", "", "010", "t"} {
				add(key, variant)
			}
			if n, err := strconv.Atoi(value); err == nil {
				add(key, strconv.Itoa(n-1))
				add(key, strconv.Itoa(n+1))
			}
		}
	}
	compareWithLibrdkafka(t, cases)
}

// interactingKeys lists keys that constrain each other, each followed by values near the limits.
var interactingKeys = map[pushconfig.Kind][]string{
	pushconfig.Producer: {
		"acks all -1 1 2", "retries 0 3", "enable.idempotence 1 false", "transactional.id a", "transactional.id b ",
		"transaction.timeout.ms 10000 90000", "message.timeout.ms 0 5 10000 60000 60001", "linger.ms 0 5.5 10000 300000",
		"socket.timeout.ms 10100 10101 60101", "max.in.flight 5 6", "enable.gapless.guarantee true false", "queuing.strategy fifo lifo",
		"queue.buffering.backpressure.threshold 1 2", "retry.backoff.ms 1 2000", "retry.backoff.max.ms 10", "request.timeout.ms 1000",
		"compression.codec none", "client.id rdkafka", "max.poll.interval.ms 1000",
	},
	pushconfig.Consumer: {
		"group.id a", "group.protocol classic consumer", "group.protocol.type consumer", "session.timeout.ms 3000 10000 300001",
		"heartbeat.interval.ms 2500 50000", "max.poll.interval.ms 10000 45000", "fetch.max.bytes 999999 1000000",
		"message.max.bytes 1000 60000000", "receive.message.max.bytes 1000511 1000512 55000000", "queued.max.messages.kbytes 1",
		"partition.assignment.strategy range,roundrobin cooperative-sticky range,cooperative-sticky RangeAssignor",
		"reconnect.backoff.ms 10000 10001", "reconnect.backoff.max.ms 99 20000", "auto.offset.reset end",
	},
}

func readClient(text string, o Options) (*Client, error) {
	all, err := textfile.ParseProperties(text)
	if err != nil {
		return nil, err
	}
	f, s := new(File), newSection(o.Prefix)
	s.properties = all
	c, err := f.readSection(s, o)
	if err != nil {
		return nil, err
	}
	return c, f.addClient(c, o)
}

func TestRealLibrdkafkaStartsWithTheSameFilesAndWithEveryFix(t *testing.T) {
	skipWithoutLibrdkafka(t)
	set := builtInRules(t)
	random := rand.New(rand.NewPCG(1, 0))
	var cases []librdkafkaCase
	fixedRules := make(map[string]bool)
	for i := range 1000 {
		o := Options{Software: librdkafka, Rules: set, Kind: []pushconfig.Kind{pushconfig.Producer, pushconfig.Consumer}[i%2]}
		var file strings.Builder
		for range 1 + random.IntN(6) {
			words := strings.Split(interactingKeys[o.Kind][random.IntN(len(interactingKeys[o.Kind]))], " ")
			fmt.Fprintf(&file, "%s=%s\n", words[0], words[1+random.IntN(len(words)-1)])
		}
		c, err := readClient(file.String(), o)
		cases = append(cases, librdkafkaCase{o.Kind.String(), file.String(), err})
		if err != nil {
			continue
		}
		checked := c.Evaluate(set, time.Time{})
		for j, verdict := range checked.Verdicts {
			if verdict != rules.Violated {
				continue
			}
			text := file.String() + strings.ReplaceAll(rules.NewFixer(checked).Fix(&set.Rules[j]), " and ", "\n")
			fixed, err := readClient(text, o)
			require.NoError(t, err, text)
			require.Equal(t, rules.Satisfied, fixed.Evaluate(set, time.Time{}).Verdicts[j], text)
			cases = append(cases, librdkafkaCase{o.Kind.String(), text, nil})
			fixedRules[set.Rules[j].Name] = true
		}
	}
	assert.Len(t, fixedRules, 12, "all rules except five-in-flight and the version rules")
	compareWithLibrdkafka(t, cases)
}

func TestFixesAccountForPrefixesAndPlaceholders(t *testing.T) {
	set := builtInRules(t)
	for _, tt := range []struct{ software, prefix, text, want string }{
		{java, "producer.override.", "acks=1", "producer.override.acks=all"},
		{java, "consumer.", "auto.offset.reset=latest", "consumer.auto.offset.reset=earliest"},
		{java, "", "auto.offset.reset=latest", ""},
		{java, "", "auto.offset.reset=latest\ngroup.id=${GROUP}", "auto.offset.reset=earliest"},
		{"java/6.2.1-ccs", "", "linger.ms=5", "acks=all"},
		{librdkafka, "", "transactional.id=${ID}\nmessage.timeout.ms=5000", "delivery.timeout.ms=60000"},
	} {
		c, err := readClient(tt.text, Options{Software: tt.software, Prefix: tt.prefix, Rules: set})
		require.NoError(t, err)
		checked := c.Evaluate(set, time.Time{})
		got := ""
		for i, verdict := range checked.Verdicts {
			if verdict == rules.Violated && got == "" {
				got = rules.NewFixer(checked).Fix(&set.Rules[i])
			}
		}
		assert.Equal(t, tt.want, got, tt.text)
	}
}

func TestKeysOfAnotherLibraryAreNamedWithTheirReplacement(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	assert.Contains(t, describeResult("group.id=a\nauto.commit.enable=false", o), "use enable.auto.commit")
	o.Software = librdkafka
	assert.Regexp(t, "^error: line 2: .*max.request.size; use message.max.bytes", describeResult("acks=all\nmax.request.size=2000000", o))
	assert.Contains(t, describeResult("acks=all\nhunter2==", o), "unknown key on this line")
	assert.Empty(t, describeResult("acks=all\nmetadata.request.timeout.ms=20000", o), "a hidden key")
	assert.Empty(t, describeResult("acks=all\ngo.delivery.reports=false", o))
}
