package clientfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyARestartReplacesABlock(t *testing.T) {
	o := Options{Rules: builtIn(t)}
	bad := logged("Producer", "orders", "acks = 1")
	good := logged("Producer", "orders", "acks = -1")
	assert.Regexp(t, "^line 6: this block replaces the different block at line 1", outcome(bad+good, o))
	assert.Regexp(t, "^durable-writes line 11: .* at line 6", outcome(bad+good+bad, o))
	assert.Equal(t, "durable-writes", outcome(bad+bad, o))

	pod := func(name string) wrapper { return perLine(`{"log":JSON,"kubernetes":{"pod_name":"` + name + `"}}`) }
	native := func(n int, text string) string {
		return perLine(fmt.Sprintf("CONF [orders#producer-%d] [thrd:app]: TEXT\n", n))("Client configuration:\n client.id = orders\n" + text)
	}
	for name, log := range map[string]string{
		"prefixes":      perLine("a-1 app TEXT")(bad) + "\n" + perLine("a-2 app TEXT")(good),
		"JSON sources":  pod("a")(bad) + "\n" + pod("b")(good),
		"generated IDs": strings.ReplaceAll(bad+good, "orders", "producer-1"),
		"clusters":      bad + logged("Producer", "orders", "acks = -1\n\tbootstrap.servers = [b:1]"),
		"one JVM":       bad + good + "javax.management.InstanceAlreadyExistsException: kafka.producer:type=app-info,id=orders",
		"handles":       native(1, "request.required.acks = 0") + native(2, ""),
		"topics":        native(1, "request.required.acks = 0\nTopic \"a\" configuration (user-supplied):\nrequest.required.acks = -1"),
	} {
		got := outcome(log, o)
		assert.Regexp(t, "^durable-writes", got, name)
		assert.NotContains(t, got, "replaces", name)
	}
}

func TestInputThatIsNotUnderstoodIsAnError(t *testing.T) {
	o := Options{Rules: builtIn(t)}
	good := logged("Producer", "orders", "acks = -1")
	var many strings.Builder
	for i := range maxClients + 1 {
		many.WriteString(logged("Producer", "producer-1", fmt.Sprint("retries = ", i)))
	}
	for want, text := range map[string]string{
		"no Kafka key":             "INFO:orders:started",
		"did you mean acks":        "ACKS=1",
		"line 2: acks: must be":    logged("Producer", "a", "acks = hunter2"),
		"line 6: no configuration": good + "INFO ProducerConfig values: <acks>0</acks>",
		"a different acks":         good + "\tacks = 0",
		"unexpected EOF":           gzipped(good)[:len(gzipped(good))-4],
		"line 6 is longer":         good + strings.Repeat(" ", maxLine-12) + good,
		"different clients":        many.String(),
		"1 MiB for properties":     strings.Repeat("acks=all\n", 1<<17),
	} {
		got := outcome(text, o)
		assert.Regexp(t, "^error: .*"+want, got)
		assert.NotContains(t, got, "hunter2")
	}
	o.Prefix = "kafka."
	assert.Regexp(t, "^error: .*--prefix kafka.producer.", outcome("kafka.client.id=a\nkafka.producer.acks=0", o))
	assert.Regexp(t, "^error: no key begins with", outcome("acks=0", o))
}

func TestAClientIDWithACredentialIsWithheld(t *testing.T) {
	f, err := Read(strings.NewReader(logged("Producer", "a password=hunter2", "acks = 1")), Options{})
	require.NoError(t, err)
	assert.Equal(t, "(withheld)", f.Clients[0].Name())
}
