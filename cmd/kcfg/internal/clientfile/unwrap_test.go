package clientfile

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// generateLog returns log messages and the clients that they describe.
func generateLog(r *rand.Rand) (messages []string, clients []*Client) {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	for i := range 1 + r.IntN(3) {
		id := pick("orders-", "producer-", "K\u00f6ln \U0001f600 ") + strconv.Itoa(i)
		c := &Client{Software: "java/3.9.1", Kind: pushconfig.Producer, Values: make(map[string]string)}
		var entries []string
		for _, e := range [][2]string{{"acks", pick("0", "1", "-1")}, {"client.id", id}, {"retries", pick("0", "9")}, {"transaction.timeout.ms", "60000"}} {
			c.Values[e[0]] = e[1]
			entries = append(entries, e[0]+" = "+e[1])
		}
		clients = append(clients, c)
		messages = append(messages, "09:00:00 INFO the job has retries = 77")
		if r.IntN(2) == 0 {
			messages = append(messages, "[2026-01-01 09:00:00,1] INFO ProducerConfig values: \n\t"+strings.Join(entries, "\n\t")+"\n (o.a.k.ProducerConfig)",
				"09:00:01 INFO Kafka version: 3.9.1")
			continue
		}
		c.Software = "librdkafka/2.5.0"
		logger := pick("%7|1700000000.1|FAC|NAME| TEXT", "DEBUG:root:FAC [NAME] TEXT", "[DEBUG librdkafka] librdkafka: FAC TEXT",
			"{ severity: 7, fac: 'FAC', message: 'TEXT' }", "D, [2026-01-01T09:00:00.1 #7] DEBUG -- : rdkafka: TEXT")
		name := fmt.Sprint("rdkafka#producer-", i)
		log := func(facility, text string) {
			messages = append(messages, strings.NewReplacer("FAC", facility, "NAME", name, "TEXT", "[thrd:app]: "+text).Replace(logger))
		}
		log("INIT", "librdkafka v2.5.0 (0x20500ff) "+name+" initialized (builtin.features gzip)")
		log("CONF", "Client configuration:")
		for _, e := range entries {
			log("CONF", "  "+e)
		}
	}
	return messages, clients
}

func toJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// A wrapper transforms one log message.
type wrapper func(message string) string

func perMessage(format string) wrapper {
	now := time.Unix(1700000000, 0).UTC()
	return func(text string) string {
		now = now.Add(1234 * time.Millisecond)
		return strings.NewReplacer("TIME", now.Format(time.RFC3339Nano), "TEXT", text, "JSON", toJSON(text),
			"BYTES", strings.ReplaceAll(fmt.Sprint([]byte(text)), " ", ","), "HEAD", text[:len(text)/2], "TAIL", text[len(text)/2:]).Replace(format)
	}
}

func perLine(format string) wrapper {
	wrap := perMessage(format)
	return func(message string) string { return wrapAll(wrap, strings.Split(message, "\n")) }
}

func wrapAll(wrap wrapper, messages []string) string {
	var all []string
	for _, message := range messages {
		all = append(all, wrap(message))
	}
	return strings.Join(all, "\n")
}

func wrappers() map[string]wrapper {
	all := map[string]wrapper{
		"plain":          perLine("TEXT"),
		"Docker":         perLine(`{"log":JSON,"stream":"stdout","time":"TIME"}`),
		"Compose":        perLine("\x1b[36morders-1  |\x1b[0m TEXT"),
		"CRI":            perLine("TIME stdout F TEXT"),
		"CRI parts":      perLine("TIME stdout P HEAD\nTIME stdout F TAIL"),
		"kubectl":        perLine("[pod/orders-7d9f/app] TIME TEXT"),
		"stern":          perLine("orders-7d9f app TEXT"),
		"journald":       perLine("TIME node-1 java[77]: TEXT"),
		"journald JSON":  perLine(`{"_CMDLINE":"java -Dpassword = hunter2","MESSAGE":JSON,"_PID":"77"}`),
		"journald bytes": perLine(`{"MESSAGE":BYTES,"_PID":"77"}`),
		"CloudWatch":     perLine("{\n \"events\": [\n  {\n   \"logStreamName\": \"a\",\n   \"message\": JSON\n  }\n ]\n}"),
		"Loki":           perLine(`{"result":[{"stream":{"pod":"a"},"values":[["TIME",JSON]]}]}`),
		"logfmt":         perLine(`time="TIME" msg=JSON level=info`),
		"Azure":          perLine(`{"PodName":"a","LogMessage":JSON}`),
		"Insights":       perLine(`[{"field":"@message","value":JSON},{"field":"@logStream","value":"a"}]`),
		"logfmt pod":     perLine(`msg=JSON pod=a`),
		"quoted CSV":     perLine(`"TIME",JSON,"h1"`),
		"double spaced":  perLine("TEXT\n"),
	}
	nested := make(map[string]wrapper)
	for innerName, inner := range map[string]wrapper{
		"":          perMessage("TEXT"),
		"ECS":       perMessage(`{"@timestamp":"TIME","message":JSON,"event":{"original":JSON},"service":{"name":"orders"}}`),
		"flattened": strings.NewReplacer("\n\t", " ", "\n", " ").Replace,
		"rsyslog":   strings.NewReplacer("\n", "#012", "\t", "#011").Replace,
	} {
		for name, outer := range all {
			nested[strings.TrimSpace(name+" "+innerName)] = func(message string) string { return outer(inner(message)) }
		}
	}
	for _, suffix := range []string{
		"   [kafka] env=prod", "  component=kafka", ` {"SourceContext": "K"}`, " [] []", " (kafka.py:12)", " at=TIME", ",h1,hunter2", ",TIME,hunter2",
	} {
		nested["suffix"+suffix] = perLine("TEXT" + suffix)
	}
	return nested
}

func toUTF16(text string, order binary.AppendByteOrder) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

func gzipped(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return out.String()
}

func TestAWrappedLogGetsTheVerdictOfThePlainLog(t *testing.T) {
	o := Options{Rules: builtInRules(t), Software: java}
	for seed := range uint64(8) {
		messages, want := generateLog(rand.New(rand.NewPCG(seed, 0)))
		plain := strings.Join(messages, "\n")
		verdict := describeResult(plain, o)
		logs := map[string]string{
			"gzip":     gzipped(plain),
			"CR":       strings.ReplaceAll(plain, "\n", "\r"),
			"UTF-16LE": gzipped(toUTF16("\ufeff"+strings.ReplaceAll(plain, "\n", "\r\n"), binary.LittleEndian)),
			"UTF-16BE": toUTF16("\ufeff"+plain, binary.BigEndian),
		}
		for name, wrap := range wrappers() {
			logs[name] = wrapAll(wrap, messages)
		}
		for name, log := range logs {
			f, err := Read(iotest.HalfReader(strings.NewReader(log)), o)
			require.NoError(t, err, "seed %d, %s", seed, name)
			for _, c := range f.Clients {
				c.Lines = nil
			}
			require.Equal(t, want, f.Clients, "seed %d, %s", seed, name)
			require.Equal(t, verdict, describeResult(log, o), "seed %d, %s", seed, name)
		}
	}
}

func TestALogIsRefusedOnlyIfItsSettingsAreInAnotherEncoding(t *testing.T) {
	o := Options{Rules: builtInRules(t), Software: java}
	block := javaBlock("Consumer", "abc", "bootstrap.servers = [a]") + "\n"
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		for _, log := range []string{toUTF16(block, order), block + toUTF16(block, order), block + toUTF16("\ufeffINFO started\r\n", order)} {
			_, err := Read(strings.NewReader(log), o)
			assert.ErrorContains(t, err, "the text is UTF-16", "%q", log)
		}
	}
	_, err := Read(strings.NewReader(strings.Replace(block, "= abc", "= caf\xe9", 1)), o)
	require.ErrorContains(t, err, "client.id: the text is not valid UTF-8")
	for _, other := range []string{strings.Repeat("\x00", 4096), "INFO got a\x00b\x00c\x00d\x00", "INFO J\xfcrgen"} {
		f, err := Read(strings.NewReader(other+"\n"+block+other), o)
		require.NoError(t, err, "%q", other)
		assert.Len(t, f.Clients, 1)
	}
}

func FuzzRead(f *testing.F) {
	messages, _ := generateLog(rand.New(rand.NewPCG(1, 0)))
	for _, wrap := range wrappers() {
		f.Add(wrapAll(wrap, messages))
	}
	o := Options{Rules: builtInRules(f), Software: java}
	f.Fuzz(func(t *testing.T, text string) {
		if file, err := Read(strings.NewReader(text), o); err == nil {
			assert.NotEmpty(t, file.Clients)
		}
		content, _ := cutString(toJSON(text))
		assert.Equal(t, string([]rune(text)), unescape(content))
	})
}

// BenchmarkRead200MB reads logs of several shapes. internal/bench/README.md has the results.
func BenchmarkRead200MB(b *testing.B) {
	const record = "07:00:00 INFO got a record from K\xf6ln (topic = orders, partition = 0, offset = 12)"
	o := Options{Rules: builtInRules(b), Software: java}
	first := javaBlock("Producer", "orders", "acks = 1")
	var numbered strings.Builder
	for i := range 10000 {
		numbered.WriteString(javaBlock("Producer", fmt.Sprint("producer-", i), "acks = 1"))
	}
	for _, shape := range [][2]string{
		{"records", record + "\n"},
		{"json", wrappers()["Docker ECS"](record) + "\n"},
		{"blocks", numbered.String()},
		{"jsonblocks", wrappers()["Docker"](first) + "\n"},
		{"entries", "job retries = 1\n"},
		{"short", "a\n"},
		{"oneline", record},
	} {
		b.Run(shape[0], func(b *testing.B) {
			part := strings.Repeat(shape[1], 1+100000/len(shape[1]))
			b.SetBytes(200e6)
			for b.Loop() {
				parts := []io.Reader{strings.NewReader(first)}
				for range 200e6 / len(part) {
					parts = append(parts, strings.NewReader(part))
				}
				f, err := Read(io.MultiReader(parts...), o)
				require.NoError(b, err)
				for _, c := range f.Clients {
					c.Evaluate(o.Rules, time.Now())
				}
			}
		})
	}
}
