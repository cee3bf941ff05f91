package clientfile

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	passes   = "passes"
	partial  = "partial"
	violates = "violates"
	refused  = "refused"
)

// outcome returns what decides the exit status of "kcfg check".
func outcome(log string, o Options) string {
	o.Software = java
	f, err := Read(strings.NewReader(log), o)
	if err != nil {
		return refused
	}
	for _, c := range f.Clients {
		for i, v := range c.Evaluate(o.Rules, time.Now()).Verdicts {
			if v == rules.Violated && o.Rules.Rules[i].Severity == "error" {
				return violates
			}
		}
	}
	if len(f.PartialLines) > 0 {
		return partial
	}
	return passes
}

// generatedLogs returns the output of testdata/Logs.java for each version of kafka-clients.
func generatedLogs(t *testing.T) (logs []string) {
	t.Helper()
	for _, version := range []string{"2.8.2", "4.4.0"} {
		log, err := os.ReadFile("testdata/java-" + version + ".log")
		require.NoError(t, err)
		logs = append(logs, string(log))
	}
	return logs
}

// firstBlocks returns the first two blocks of a generated log: one with retries=0, and its corrected restart.
func firstBlocks(log string) (bad, good string) {
	paragraphs := strings.SplitAfter(log, "\n\n")
	block := func(text string) string {
		return text[strings.LastIndexByte(text[:strings.Index(text, javaHeading)+1], '\n')+1:]
	}
	paragraphs = slices.DeleteFunc(paragraphs, func(p string) bool { return !strings.Contains(p, javaHeading) })
	return block(paragraphs[0]), block(paragraphs[1])
}

// assertGeneratedLog checks that the restarted producer counts once and the duplicated producer twice.
func assertGeneratedLog(t *testing.T, log string) {
	t.Helper()
	clients := func(log string) (all []string) {
		f, err := Read(strings.NewReader(log), Options{Rules: builtInRules(t)})
		require.NoError(t, err)
		assert.Empty(t, f.PartialLines)
		for _, c := range f.Clients {
			all = append(all, c.Name()+" "+c.Values["retries"])
		}
		return all
	}
	assert.Equal(t, []string{"restarted 99", "duplicated 0", "duplicated 99"}, clients(log))
	assert.Equal(t, clients(log), clients(perLine(`{"log":JSON}`)(log)))

	// Swap the two live producers, and then correct the second in a later run.
	swapped := strings.NewReplacer("retries = 0", "retries = 99", "retries = 99", "retries = 0").Replace(log)
	corrected := strings.ReplaceAll(log, "retries = 0", "retries = 99")
	year := log[:len("2026")]
	assert.Equal(t, []string{"restarted 99", "duplicated 99", "duplicated 99"}, clients(strings.ReplaceAll(swapped, year+"-", "2000-")+corrected))
}

func TestASecondLiveClientIsNotARestart(t *testing.T) {
	for _, log := range generatedLogs(t) {
		assertGeneratedLog(t, log)
	}
}

func TestAViolatingLogNeverPassesWhereverItIsCut(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	r := rand.New(rand.NewPCG(1, 0))
	all := wrappers()
	names := slices.Sorted(maps.Keys(all))
	other := javaBlock("Producer", "other", "acks = -1")
	for _, log := range generatedLogs(t) {
		bad, _ := firstBlocks(log)
		lines := strings.SplitAfter(strings.TrimSpace(bad), "\n")
		for i := 1; i < len(lines); i++ {
			head := strings.Join(lines[:i], "")
			tail := strings.Join(lines[i:], "") + "\n"
			for _, name := range []string{"plain", names[r.IntN(len(names))]} {
				for _, messages := range [][]string{{head}, {other, head}, {head, other}, {tail}, {tail, other}} {
					got := outcome(wrapAll(all[name], messages), o)
					switch {
					case messages[0] == tail && strings.Count(tail, "null") < minUnsetKeys && strings.Contains(all[name]("text"), "\n"):
						// Too few keys remain to be recognizable, because this wrapper moves them off the first line.
					case name != "plain" || i == 1 && messages[0] != tail:
						assert.NotEqual(t, passes, got, "%s, line %d: %.80q", name, i, messages)
					case strings.Contains(strings.Join(messages, ""), "retries = 0"):
						assert.Equal(t, violates, got, "line %d: %.80q", i, messages)
					default:
						assert.Equal(t, partial, got, "line %d: %.80q", i, messages)
					}
				}
			}
		}
	}
}

func TestAnIncompleteBlockIsPartialUnlessItIsReplacedOrNoRuleApplies(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	withRule := func(when, condition string) Options {
		set, err := rules.Parse("", fmt.Sprintf("rules: [{name: r, severity: error, why: w, when: '%s', require: '%s'}]", when, condition))
		require.NoError(t, err)
		set.Rules = set.Rules[:1] // without the built-in rules
		return Options{Rules: set}
	}
	bad, good := firstBlocks(generatedLogs(t)[0])
	before := func(text, key string) string {
		start, _, _ := strings.Cut(text, "\t"+key)
		return start
	}
	from := func(text, key string) string { return text[len(before(text, key)):] }
	head := before(good, "retries")
	consumer := javaBlock("Consumer", "c", "retry.backoff.ms = 100")
	pod := func(name, text string) string { return perLine(`{"log":JSON,"Unknown":"`+name+`"}`)(text) + "\n" }
	librdkafkaLog := perLine("CONF [a#producer-1] [thrd:app]: TEXT\n")
	for name, c := range map[string]struct {
		log, want string
		options   Options
	}{
		"restart after the end is cut":   {before(bad, "sasl") + good, passes, o},
		"restart after the start is cut": {from(bad, "batch.size") + good, passes, o},
		"cut after a restart":            {good + head, partial, o},
		"cut before the client ID":       {before(bad, "client.id") + good, partial, o},
		"generated ID":                   {strings.ReplaceAll(head+good, "restarted", "producer-1"), partial, o},
		"another cluster":                {head + strings.Replace(good, "127.0.0.1", "b", 1), partial, o},
		"another pod":                    {pod("a", head) + pod("b", good), partial, o},
		"another pod, no heading":        {pod("a", from(good, "acks")) + pod("b", good), partial, o},
		"two replicas are not joined":    {perLine("app-1 | TEXT")(head) + "\n" + perLine("app-2 | TEXT")(from(good, "retries")), partial, o},
		"cut inside a value":             {before(good, "enable.idempotence") + "\tenable.idempotence = fa", partial, o},
		"no defaults for missing keys":   {from(good, "batch.size") + "INFO Kafka version: 2.8.2", partial, o},
		"after another class":            {javaBlock("Streams", "s", "acks = 0") + from(bad, "acks"), violates, o},
		"another class is cut":           {"\tretries = 0\n\tssl.provider = null\n\tstate.dir = /tmp\n" + good + "INFO StreamsConfig values: \n\tacks = 0", passes, o},
		"no heading and no line breaks":  {good + strings.Join(strings.Fields(from(bad, "linger.ms")), " "), violates, o},
		"maybe an admin client":          {"\tretries = 0\n\tssl.provider = null\n" + good, partial, o},
		"another kind":                   {head + consumer, passes, Options{Rules: o.Rules, Kind: pushconfig.Consumer}},
		"rules for another kind":         {head + consumer, passes, withRule("consumer", "retry.backoff.ms > 0")},
		"a condition on a missing key":   {head, partial, withRule("retries > 0", "linger.ms >= 0")},
		"a missing key is not unset":     {head, partial, withRule("producer", "told(retries)")},
		"cut after every key of a rule":  {before(good, "ssl.provider"), passes, o},
		"cut before a late key":          {before(good, "ssl.provider"), partial, withRule("producer", "transaction.timeout.ms > 0")},
		"librdkafka without its start":   {librdkafkaLog("client.id = a\nacks = -1"), partial, o},
		"librdkafka violation":           {librdkafkaLog("client.id = a\nacks = 0"), violates, o},
		"librdkafka without its topic":   {librdkafkaLog("Client configuration:\nclient.id = a"), passes, o},
		"indented properties":            {"\tacks = all\n\tretries = 99", passes, o},
	} {
		assert.Equal(t, c.want, outcome(c.log, c.options), name)
	}
}

func TestSettingsWithoutAHeadingNeedEvidenceOfJava(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	const intro = "10:00:00 INFO starting with\n"
	for _, log := range generatedLogs(t) {
		bad, good := firstBlocks(log)
		_, rest, _ := strings.Cut(strings.ReplaceAll(bad, "restarted", "other"), "\n")
		_, end, _ := strings.Cut(rest, "ssl.truststore.type = JKS\n")
		converter := "INFO ConverterConfig values: \n\tconverter.type = key\n\tschemas.enable = true\n"
		for before, want := range map[string]string{
			"\tacks = 1\n":                        passes,
			"  group.id = null\n":                 passes,
			"ssl.protocol = TLS\n":                passes,
			intro + "\tretries = 3\n\tacks = 1\n": passes,
			intro + "\tssl.provider = null\n":     passes,
			intro + "\tacks = 1\n\tkey.serializer = class A\n\tvalue.serializer = class A\n": passes,
			intro + "INFO ssl.provider = null ssl.protocol = TLS\n":                          passes,
			"INFO AppConfig values: \n\tretries = 1\n\tacks = 1\n":                           passes,
			intro + rest: violates,
			intro + strings.ReplaceAll(rest, "\t", ""): violates,
			converter + rest:                   violates,
			end:                                partial,
			strings.ReplaceAll(end, "\t", " "): partial,
			converter + "--\n" + end:           partial,
			intro + "--\n\tlinger.ms = 5\n\tmax.block.ms = 1\n\tmax.request.size = 1\n": partial,
		} {
			assert.Equal(t, want, outcome(before+good, o), "%.200q", before)
		}
		var chatter strings.Builder
		for i := range 2 * maxOpenBlocks {
			fmt.Fprintf(&chatter, "worker-%d retries = 1\n", i)
		}
		assert.Equal(t, passes, outcome(strings.Replace(good, "\tretries", chatter.String()+"\tretries", 1), o))
	}
}

func TestPropertiesAreNotTakenForABlockWithoutAHeading(t *testing.T) {
	o := Options{Rules: builtInRules(t), Name: "client.conf"}
	for acks, want := range map[string]string{"all": passes, "0": violates} {
		for _, text := range []string{
			"acks=%s\n  client.rack = null", "\tacks = %s\n\tclient.rack = null\n\tvalue.serializer = A", "ssl.provider = null\nacks = %s",
		} {
			assert.Equal(t, want, outcome(fmt.Sprintf(text, acks), o), text)
		}
	}
}

func TestABlockWithAGapIsPartial(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for _, log := range generatedLogs(t) {
		_, good := firstBlocks(log)
		for key, want := range map[string]string{"acks": partial, "retries": partial, "linger.ms": passes} {
			line := regexp.MustCompile(`\t` + key + ` = .*\n`)
			assert.Equal(t, want, outcome(line.ReplaceAllString(good, ""), o), key)
			assert.Equal(t, partial, outcome(line.ReplaceAllString(good, "--\n"), o), key)
		}
	}
}

func TestALiveDuplicateIsChecked(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for _, log := range generatedLogs(t) {
		bad, good := firstBlocks(log)
		_, bad, _ = strings.Cut(bad, "INFO ") // without the times, which would order the blocks
		_, good, _ = strings.Cut(good, "INFO ")
		for _, warning := range []string{
			duplicateIDException + "producer:type=app-info,id=restarted\n", duplicateIDMessage + ": [kafka.producer], id: [restarted] already exists\n",
		} {
			assert.Equal(t, violates, outcome(perLine("INFO Config - TEXT")(bad+good)+"\nWARN AppInfo - "+warning, o))
			assert.Equal(t, violates, outcome(good+bad+warning+good, o), "only the first client restarts")
			assert.Equal(t, violates, outcome(good+bad+warning+good+warning, o), "three live clients")
			assert.Equal(t, passes, outcome(good+bad+warning+good+good+warning, o), "both clients restart")
		}
	}
}

func TestAPrefixMayChangeWithinABlock(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for _, log := range generatedLogs(t) {
		for name, prefix := range map[string]func(i int, line string) string{
			"elapsed time":  func(i int, _ string) string { return fmt.Sprintf("[%v] | ", time.Duration(i/6)*1300*time.Millisecond) },
			"file and line": func(i int, _ string) string { return fmt.Sprintf("app.log#L%d ", i) },
			"source files":  func(i int, _ string) string { return fmt.Sprintf("pkg%d/%c.go:%d: ", i/20, 'a'+i/10, i) },
			"grep": func(i int, line string) string {
				if strings.Contains(line, javaHeading) {
					return fmt.Sprintf("app.log:%d:", i)
				}
				return fmt.Sprintf("app.log-%d-", i)
			},
		} {
			bad, good := firstBlocks(log)
			_, headless, _ := strings.Cut(bad, "\n")
			for text, want := range map[string]string{bad: violates, headless: violates, good: passes} {
				var prefixed strings.Builder
				for i, line := range strings.SplitAfter(text, "\n") {
					prefixed.WriteString(prefix(i, line) + line)
				}
				assert.Equal(t, want, outcome(prefixed.String(), o), name)
			}
		}
	}
}

func TestALoggedValueNeedNotBeAChoiceOfTheNewestVersion(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for entry, want := range map[string]string{
		"client.dns.lookup = default": passes, "metadata.max.idle.ms = 1": passes,
		"linger.ms = 5 more": refused, "compression.type = none more": refused,
	} {
		assert.Equal(t, want, outcome(javaBlock("Producer", "a", entry), o), entry)
	}
	assert.Equal(t, refused, outcome("client.dns.lookup = default", o), "properties are for the newest version")
}
