package clientfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func builtInRules(t testing.TB) *rules.Set {
	t.Helper()
	set, err := rules.Parse("", rules.BuiltIn())
	require.NoError(t, err)
	return set
}

func violatedRules(set *rules.Set, c *rules.Client) (names []string) {
	for i, v := range c.Verdicts {
		if v == rules.Violated {
			names = append(names, set.Rules[i].Name)
		}
	}
	return names
}

// describeResult reads and checks text. It returns the error, or else the violated rules, the notes and the mistakes.
func describeResult(text string, o Options) string {
	o.Software = cmp.Or(o.Software, java)
	f, err := Read(strings.NewReader(text), o)
	if err != nil {
		return "error: " + err.Error()
	}
	var all []string
	for _, c := range f.Clients {
		all = append(all, violatedRules(o.Rules, c.Evaluate(o.Rules, time.Now()))...)
	}
	return strings.Join(slices.Concat(all, f.Notes, f.Mistakes), " ")
}

func TestPropertiesAreInterpretedAsByTheirLibrary(t *testing.T) {
	set := builtInRules(t)
	for o, files := range map[Options]map[string]string{
		{}: {
			"acks=all \n# K\xf6ln\nschema.registry.url=x\nspring.json.trusted.packages=*\nkey.serializer.encoding=x": "",
			"acks=1\nrequest.required.acks=-1":                    "durable-writes line 2: request.required.acks is ignored by this library.*",
			"heartbeat.interval.ms=20000":                         "heartbeats-in-time",
			"max.in.flight.requests.per.connection=6":             "five-in-flight line 1: Java does not start.*",
			"group.id=a\nheartbeat.interval.ms=45000":             "heartbeats-in-time line 2: Java does not start.*",
			"delivery.timeout.ms=60000\nrequest.timeout.ms=90000": "line 1: Java does not start.*",
			"retries=0":                 "retries-outlive-a-failover no-duplicates",
			"\ufeffacks=1\nlinger.ms=0": "batches line 1: Java ignores this setting.*",
			"delivery.timeout=5\nenable.idempotance=1\nACKS=1\nacks=all": "line 1: .* delivery.timeout.ms. .* line 2: .* enable.idempotence. .* line 3: .* acks. .*",
			"batch.size=${SIZE}\ngroup.id={{ group }}":                   "",
			"\nacks=${ACKS:hunter2}":                                     "error: line 2: acks has a placeholder.*",
			"compression.type=hunter2":                                   "error: line 1: compression.type: must be one of none, .*",
			"linger.ms=5 # hunter2":                                      "error: line 1: linger.ms: must be a number.*",
			"acks=1\nenable.idempotence=true":                            "error: line 1: the client does not start.*",
			"spring:\n  kafka:\n    acks: 1":                             "error: this is YAML.*logs.*",
			`{"acks": "1"}`:                                              "error: this is JSON.*",
			"kafka {\n acks = 1\n}":                                      "error: this is a file with sections.*",
			"KAFKA_ACKS=1":                                               "error: .*environment.*",
			"spring.kafka.producer.acks=1":                               "error: .*Spring.*logs.*",
			"producer.acks=1\noffset.storage.topic=x":                    "durable-writes",
			"producer.override.acks=1":                                   "durable-writes",
			"2026-12-01 09:00:00 INFO started a=b":                       "error: .*logger org.apache.kafka.*",
			"Started the application in 3 s":                             "error: .*logger.*",
			"\xff\xfea\x00=\x001\x00":                                    "error: the file is encoded in UTF-16.*",
			"linger.ms=5\nrequest.timeout.ms=2147483647\ndelivery.timeout.ms=2147483647": "",
			"group.id=":                   "error: line 1: group.id: must be omitted or non-empty\n.*--kind producer.*",
			"group.remote.assignor=range": "error: line 1: the client does not start.*",
			"transaction.two.phase.commit.enable=true\ntransaction.timeout.ms=9": "error: line 2: the client does not start.*",
			"admin.default.api.timeout.ms=20000":                                 "line 1: Java does not start.*",
			" \n":                                                                "error: the input is empty",
		},
		{Prefix: "producer."}: {"group.id=a\noffset.storage.topic=x\nproducer.acks=1": "durable-writes", "acks=1": "error: no key begins with producer.*",
			"application.id=s\nacks=1\nproducer.linger.ms=100": "durable-writes not checked: consumer.*", "application.id=s\nproducer.acks=all\nacks=1": "not checked: consumer.*",
			"producer.override.acks=1": "durable-writes"},
		{Kind: pushconfig.Producer}: {"client.id=a\ngroup.id=": ""},
		{Kind: pushconfig.Consumer}: {"client.id=a\ngroup.id=": "error: line 2: group.id: must be omitted or non-empty"},
		{Software: "java/2.7.0"}: {"linger.ms=5": "durable-writes", "enable.idempotence=true": "", "client.id=a": "error: .*--kind producer.*",
			"acks=all\nmax.in.flight.requests.per.connection=6": "", "group.id=": ""},
		{Software: librdkafka}: {
			"acks=ALL\nenable.idempotence=1\nlinger.ms=5.5\nsocket.timeout.ms=10": "",
			"message.timeout.ms=5000\ndelivery.timeout.ms=120000":                 "",
			"delivery.timeout.ms=120000\nmessage.timeout.ms=5000":                 "delivery-outlives-a-failover",
			"topic.request.required.acks=1\nmax.in.flight=10":                     "durable-writes",
			"group.id=a\nauto.offset.reset=Largest":                               "no-skipped-records",
		},
	} {
		o.Rules = set
		for text, want := range files {
			got := describeResult(text, o)
			assert.Regexp(t, "^"+want+"$", got, "%q", text)
			assert.NotContains(t, got, "hunter2")
		}
	}
}

func TestAFileGetsAVerdictIfJavaStartsWithIt(t *testing.T) {
	const newProtocol = "group.id=a\ngroup.protocol=consumer\n"
	for _, tt := range []struct{ software, text, want string }{
		{java, "session.timeout.ms=3000", "heartbeats-in-time patient-sessions"},
		{java, "session.timeout.ms=3000\ngroup.id=${GROUP}", ".* line 1: Java does not start.*"},
		{java, "session.timeout.ms=3000\napplication.id=a", ".* line 1: Java does not start.*"},
		{java, "consumer.session.timeout.ms=3000\noffset.storage.topic=a", ".* line 1: Java does not start.*"},
		{java, "acks=1\ngroup.id=\ngroup.instance.id=", "durable-writes"},
		{java, "key.serializer=a.B\ngroup.id=", ""},
		{java, "group.id=a\ntransactional.id=", ""},
		{java, "acks=1\ngroup.id=\nmax.poll.records=5", "error: line 2: group.id: must be omitted or non-empty"},
		{java, "group.id=a\nacks=", "error: line 2: acks: must be .*"},
		{java, newProtocol + "partition.assignment.strategy= \ngroup.remote.assignor=", ""},
		{java, newProtocol + "partition.assignment.strategy=a.B", "error: line 3: the client does not start.*"},
		{java, newProtocol + "partition.assignment.strategy=${ASSIGNOR}", "error: line 3: the client does not start.*"},
		{librdkafka, newProtocol + "partition.assignment.strategy=", "error: line 3: the client does not start.*"},
		{"java/3.9.0", newProtocol + "session.timeout.ms=45000", ""},
		{"java/4.0.0", newProtocol + "session.timeout.ms=45000", "error: line 3: the client does not start.*"},
		{"java/3.8.1", "group.id=a\ngroup.remote.assignor=range", ""},
		{"java/3.9.0", "group.id=a\ngroup.remote.assignor=range", "error: line 2: the client does not start.*"},
	} {
		assert.Regexp(t, "^"+tt.want+"$", describeResult(tt.text, Options{Software: tt.software, Rules: builtInRules(t)}), tt)
	}
}

func TestOnlyLibrdkafkaReadsABackslashAsAnOrdinaryCharacter(t *testing.T) {
	set := builtInRules(t)
	for _, lineEnd := range []string{"\n", "\r\n"} {
		for _, path := range []string{`D:\certs\`, `D:\users\ops\new.crt`, `\\server\certs\\`, `\`} {
			text := "ssl.ca.location=" + path + lineEnd + "acks=1" + lineEnd + "ssl.crl.location=" + path
			f, err := Read(strings.NewReader(text), Options{Software: "librdkafka/2.3.0", Rules: set})
			require.NoError(t, err, path)
			assert.Equal(t, map[string]string{"ssl.ca.location": path, "acks": "1", "ssl.crl.location": path}, f.Clients[0].Values)
			assert.Equal(t, 2, f.Clients[0].Lines["acks"])
		}
	}
	const continued = "acks=1\nbootstrap.servers=a:9092,\\\n  b:9092"
	assert.Equal(t, "durable-writes", describeResult(continued, Options{Software: java, Rules: set}))
	assert.Equal(t, "durable-writes", describeResult(continued, Options{Software: "kgo", Rules: set}))
	assert.Contains(t, describeResult(continued, Options{Software: librdkafka, Rules: set}), "error: line 3: ")

	const section = "ssl.ca.location=D:\\certs\\\n[producer]\nacks=1"
	assert.Contains(t, describeResult(section, Options{Software: librdkafka, Rules: set}), "a file with sections")
}

func TestLibrdkafkaAdvisesJoiningAContinuedLineWithoutPrintingIt(t *testing.T) {
	const (
		unknown = "librdkafka does not start with the unknown key "
		join    = unknown + "on this line; a backslash does not continue a line, so if this is the rest of the previous line, join the lines without the backslash"
	)
	set := builtInRules(t)
	for name, tt := range map[string]struct{ text, prefix, want string }{
		"password":            {text: "acks=1\nsasl.password=\\\n  maple.river.lantern\n", want: "line 3: " + join},
		"three lines":         {text: "bootstrap.servers=a:1,\\\n b.example.org:1,\\\n c.example.org:1", want: "line 2: " + join + "\nline 3: " + join},
		"trailing space":      {text: "sasl.password=\\ \t\nmaple.river.lantern", want: "line 2: " + join},
		"after a comment":     {text: "acks=1\n#sasl.password=\\\n  maple.river.lantern", want: "line 3: " + join},
		"after another's key": {text: "kafka.acks=1\ndb.password=\\\nkafka.river.lantern", prefix: "kafka.", want: "line 3: " + join},
		"misspelled key":      {text: "ssl.ca.location=D:\\certs\\\nlinger.mss=5", want: "line 2: " + unknown + "linger.mss; use linger.ms"},
		"begins like a key":   {text: "sasl.password=\\\n  Linger-Maple-River", want: "line 2: " + unknown + "on this line; use linger.ms"},
		"Java's key":          {text: "ssl.ca.location=D:\\certs\\\nmax.request.size=5", want: "line 2: " + unknown + "max.request.size; use message.max.bytes"},
		"after an empty line": {text: "ssl.ca.location=D:\\certs\\\n\norders.limit=5", want: "line 3: " + unknown + "orders.limit; remove it" + ownKeyAdvice},
		"inner backslash":     {text: "ssl.ca.location=D:\\certs\norders.limit=5", want: "line 2: " + unknown + "orders.limit; remove it" + ownKeyAdvice},
		"first line":          {text: "orders.limit=5\nssl.ca.location=D:\\certs\\", want: "line 1: " + unknown + "orders.limit; remove it" + ownKeyAdvice},
	} {
		for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
			text := strings.ReplaceAll(tt.text, "\n", lineEnd)
			_, err := Read(strings.NewReader(text), Options{Software: librdkafka, Prefix: tt.prefix, Rules: set})
			assert.EqualError(t, err, tt.want, "%s, with %q", name, lineEnd)
		}
	}
}

// javaBlock returns the block that a Java client logs at startup, with the given extra entries.
func javaBlock(class, id, entries string) string {
	for _, required := range []string{"acks = -1", "retries = 99"} {
		if key, _, _ := strings.Cut(required, " "); class == "Producer" && !strings.Contains(entries, key) {
			entries += "\n\t" + required
		}
	}
	return "09:00:00.1 INFO " + class + "Config values: \n\t" + entries + "\n\tclient.id = " + id + "\n\tssl.provider = null\n\n"
}

func TestLogIsReadWithCommonLinePrefixes(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	bad := javaBlock("Producer", "a", "acks = 1")
	good := javaBlock("Producer", "b", "acks = -1")
	addPrefix := func(prefix, text string) string { return regexp.MustCompile(`(?m)^`).ReplaceAllString(text, prefix) }
	var mixed strings.Builder
	for i, line := range strings.Split(bad, "\n") {
		fmt.Fprintf(&mixed, "[pod/a] 2026-12-01T09:00:0%dZ %s\n[pod/b] 2026-12-01T09:00:00Z %s\n", i, line, strings.Split(good, "\n")[i])
	}
	for _, text := range []string{
		addPrefix("orders-1 | ", bad) + "\n" + addPrefix("billing-1 | ", javaBlock("Producer", "a", "acks = -1")),
		bad + good, mixed.String(), addPrefix("\x1b[36morders-1  |\x1b[0m ", bad), strings.ReplaceAll(bad, "\t", "    "), strings.ReplaceAll(bad, "\n", "\r\n"),
		fmt.Sprintf(`{"level":"INFO","message":%q}`, bad),
		bad + "the job has retries = 1\n" + javaBlock("Streams", "kgo", "acks = 0") + javaBlock("Consumer", "a", "auto.offset.reset = earliest"),
		addPrefix("%7|1798154820.065|CONF|o#producer-1| [thrd:app]: ", "Client configuration:\n  client.id = o\n  request.required.acks = 1"),
	} {
		assert.Equal(t, "durable-writes", describeResult(text, o), text)
	}
	assert.Contains(t, describeResult("\tssl.provider = null\n"+good, o), "line 1: the log begins inside a block")
	assert.Equal(t, "line 1: this setting belongs to no block, so it is not checked", describeResult("  acks = 1\n"+good, o))
	assert.Equal(t, "java-without-known-faults", describeResult(good+"INFO Kafka version: 3.9.1", o))
	assert.Contains(t, describeResult(strings.Split(good, "\tssl")[0], o), "line 1: this block is cut off")
}

func TestAConsumerWithoutAGroupHasNoSession(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	const librdkafkaBlock = "%7|1798154820.065|CONF|o#consumer-1| [thrd:app]: "
	for group, want := range map[string]string{"null": "", "orders": "heartbeats-in-time patient-sessions", "[hidden]": "heartbeats-in-time patient-sessions"} {
		entries := "auto.offset.reset = earliest\n\tgroup.id = " + group + "\n\theartbeat.interval.ms = 5000\n\tsession.timeout.ms = 10000"
		assert.Equal(t, want, describeResult(javaBlock("Consumer", "a", entries), o), group)
		if group != "[hidden]" {
			entries = strings.NewReplacer("\tgroup.id = null\n", "", "\t", "  ").Replace("Client configuration:\n  client.id = o\n  " + entries +
				"\nDefault topic configuration:\n  auto.offset.reset = smallest")
			assert.Equal(t, want, describeResult(librdkafkaBlock+strings.ReplaceAll(entries, "\n", "\n"+librdkafkaBlock), o), group)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("acks=1\\\n0\nretries : \\u0030")
	f.Add(javaBlock("Consumer", "a", "bootstrap.servers = [a]"))
	o := Options{Rules: builtInRules(f)}
	f.Fuzz(func(t *testing.T, text string) {
		crlf := strings.ReplaceAll(text, "\n", "\r\n")
		// Text with zero bytes may be read as UTF-16, in which a line break has two bytes.
		if strings.ContainsAny(text, "\r\x00") || !utf8.ValidString(text) || len(crlf) > textfile.MaxFileSize {
			return
		}
		assert.Equal(t, describeResult(text, o), describeResult(crlf, o))
	})
}

// Each entry is a violation that most users of a library see when they first run kcfg. Its text is how we
// would justify the rule to the library's maintainers.
func TestLibraryDefaultsViolateFewRules(t *testing.T) {
	const (
		name       = "their own documentation asks for a client id that names the application; brokers, quotas and kcfg count by it"
		compressed = "info only: a default cannot know whether the records are compressed already, but most are text"
		skipped    = "info only: it is right for live views, and a surprise for everything else that starts for the first time"
	)
	for _, tt := range []struct {
		library string
		kind    pushconfig.Kind
		want    map[string]string
	}{
		{"kgo", pushconfig.Producer, map[string]string{"clients-have-names": name}},
		{"kgo", pushconfig.Consumer, map[string]string{"clients-have-names": name}},
		{"kgo", pushconfig.Share, map[string]string{"clients-have-names": name}},
		{"kgo", pushconfig.Admin, map[string]string{"clients-have-names": name}},
		{"java", pushconfig.Producer, map[string]string{
			"clients-have-names": name,
			"compressed":         compressed,
		}},
		{"java", pushconfig.Consumer, map[string]string{"clients-have-names": name, "no-skipped-records": skipped}},
		{"librdkafka", pushconfig.Producer, map[string]string{
			"clients-have-names": name,
			"compressed":         compressed,
			"no-duplicates":      "its documentation says that retries may reorder records without enable.idempotence, and each failover has retries",
		}},
		{"librdkafka", pushconfig.Consumer, map[string]string{"clients-have-names": name, "no-skipped-records": skipped}},
	} {
		c := &Client{Software: tt.library, Kind: tt.kind, Values: libraryDefaults(tt.library, tt.kind)}
		c.Values["group.id"] = "orders"
		got := make(map[string]string)
		for _, rule := range violatedRules(builtInRules(t), c.Evaluate(builtInRules(t), time.Now())) {
			got[rule] = tt.want[rule]
		}
		assert.Equal(t, tt.want, got, "%s %s", tt.library, tt.kind)
	}
}
