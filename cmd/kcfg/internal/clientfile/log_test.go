package clientfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyARestartReplacesABlock(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	bad := javaBlock("Producer", "orders", "acks = 1")
	good := javaBlock("Producer", "orders", "acks = -1")
	assert.Regexp(t, "^line 7: this block replaces the different block at line 1", describeResult(bad+good, o))
	assert.Regexp(t, "^durable-writes line 13: .* at line 7", describeResult(bad+good+bad, o))
	assert.Equal(t, "durable-writes", describeResult(bad+bad, o))

	pod := func(name string) wrapper { return perLine(`{"log":JSON,"kubernetes":{"pod_name":"` + name + `"}}`) }
	librdkafkaBlock := func(n int, text string) string {
		return perLine(fmt.Sprintf("CONF [orders#producer-%d] [thrd:app]: TEXT\n", n))("Client configuration:\n client.id = orders\n" + text)
	}
	for name, log := range map[string]string{
		"prefixes":      perLine("a-1 app TEXT")(bad) + "\n" + perLine("a-2 app TEXT")(good),
		"JSON sources":  pod("a")(bad) + "\n" + pod("b")(good),
		"CSV fields":    `"` + strings.TrimSpace(bad) + "\n\",h1\n\"" + strings.TrimSpace(good) + "\n\",h2",
		"generated IDs": strings.ReplaceAll(bad+good, "orders", "producer-1"),
		"clusters":      bad + javaBlock("Producer", "orders", "acks = -1\n\tbootstrap.servers = [b:1]"),
		"one JVM":       bad + good + "javax.management.InstanceAlreadyExistsException: kafka.producer:type=app-info,id=orders",
		"handles":       librdkafkaBlock(1, "request.required.acks = 0") + librdkafkaBlock(2, ""),
		"topics":        librdkafkaBlock(1, "request.required.acks = 0\nTopic \"a\" configuration (user-supplied):\nrequest.required.acks = -1"),
	} {
		got := describeResult(log, o)
		assert.Regexp(t, "^durable-writes", got, name)
		assert.NotContains(t, got, "replaces", name)
	}
}

func TestTextAroundAMessageTellsProcessesApart(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	librdkafkaBlock := perLine("CONF [a#producer-1] [thrd:app]: TEXT")("Client configuration:\n client.id = a\n acks = ACKS")
	for _, block := range []string{javaBlock("Producer", "a", "acks = ACKS"), librdkafkaBlock} {
		for _, format := range []string{
			`{"t":"WHEN","Unknown":"POD","m":JSON}`,
			`[{"field":"@message","value":JSON},{"field":"x","value":"POD"},{"field":"t","value":"WHEN"}]`,
			`msg=JSON pod=POD t=WHEN`, `"WHEN",JSON,"POD"`, `WHEN,TEXT,POD`, `WHEN stdout F TEXT pod=POD`,
		} {
			run := func(pod, when, acks string) string {
				return strings.NewReplacer("POD", pod, "WHEN", when, "ACKS", acks).Replace(perLine(format)(block)) + "\n"
			}
			for early, late := range map[string]string{"2026-01-01T10:00:00Z": "2026-01-02T09:00:00Z", "1700000000": "1700000001"} {
				assert.Regexp(t, "^line .* replaces", describeResult(run("p1", early, "1")+run("p1", late, "-1"), o), format)
				assert.Equal(t, "durable-writes", describeResult(run("p1", early, "1")+run("p2", late, "-1"), o), format)
				assert.Equal(t, "durable-writes", describeResult(run("p1", late, "1")+run("p1", early, "-1"), o), format)
			}
		}
	}
}

func TestALibrdkafkaBlockThatEndsBeforeItsTopicSettingsGetsANote(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	conf := perLine("CONF [a#producer-1] [thrd:app]: TEXT\n")
	start := conf("Client configuration:\n client.id = a")
	cut := start + conf("default_topic_conf = 0x1\n dr_msg_cb = 0x2")
	heading := cut + conf("Default topic configuration:")
	for _, log := range []string{start, cut, heading} {
		assert.Contains(t, describeResult(log, o), "may be cut off", log)
	}
	for _, log := range []string{start + conf("dr_msg_cb = 0x2"), heading + conf("partitioner = random"), cut + "DESTROY [a#producer-1] [thrd:app]: Terminating"} {
		assert.Empty(t, describeResult(log, o), log)
	}
	assert.Contains(t, describeResult(heading+conf("acks = 1\nacks = -1"), o), "a different acks")
}

func TestUnrecognizedInputIsAnError(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	good := javaBlock("Producer", "orders", "acks = -1")
	var many strings.Builder
	for i := range maxClients + 1 {
		many.WriteString(javaBlock("Producer", "producer-1", fmt.Sprint("retries = ", i)))
	}
	for want, text := range map[string]string{
		"no Kafka key":             "INFO:orders:started",
		"did you mean acks":        "ACKS=1",
		"line 2: acks: must be":    javaBlock("Producer", "a", "acks = hunter2"),
		"line 7: no configuration": good + "INFO ProducerConfig values: <acks>0</acks>",
		"a different acks":         good + "\tacks = 0",
		"line 1: a Kafka setting":  "bootstrap.servers=hunter2:1, acks=0",
		"line 2: a Kafka setting":  "client.id=a\nINFO:app:config acks=0",
		"non-breaking space":       "client.id=a\n\u00a0acks=0",
		"unexpected EOF":           gzipped(good)[:len(gzipped(good))-4],
		"line 7 is longer":         good + strings.Repeat(" ", maxLine-12) + good,
		"different clients":        many.String(),
		"1 MiB for properties":     strings.Repeat("acks=all\n", 1<<17),
	} {
		got := describeResult(text, o)
		assert.Regexp(t, "^error: .*"+want, got)
		assert.NotContains(t, got, "hunter2")
	}
	o.Prefix = "kafka."
	assert.Equal(t, "durable-writes", describeResult("kafka.client.id=a\nkafka.producer.acks=0", o))
	assert.Regexp(t, "^error: no key begins with", describeResult("acks=0", o))
}
