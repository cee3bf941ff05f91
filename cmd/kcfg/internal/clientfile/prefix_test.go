package clientfile

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
)

var prefixAdvice = regexp.MustCompile(`^error: line \d+: \S+ has a prefix; add --prefix (\S+)(?: --software (\w+))?, or `)

func TestTheAdviceForAPrefixLeadsToTheViolation(t *testing.T) {
	set := builtInRules(t)
	for text, want := range map[string]struct{ prefix, software string }{
		"kafka.request.required.acks=1":                                      {"kafka.", librdkafka},
		"partitioner=random\nkafka.topic.request.required.acks=1":            {"kafka.", librdkafka},
		"debug=true\nadmin.debug=true\napp.producer.topic.acks=1":            {"app.producer.", librdkafka},
		"kafka.bootstrap.servers=a:9092\nkafka.request.required.acks=1":      {"kafka.", librdkafka},
		"kafka.metadata.broker.list=a:9092\nkafka.acks=1":                    {"kafka.", librdkafka},
		"kafka.topic.retries=3\nkafka.sasl.username=a\nkafka.acks=1":         {"kafka.", ""},
		"kafka.max.in.flight=9\nkafka.acks=1\nkafka.buffer.memory=999999":    {"kafka.", ""},
		"app.kafka.max.in.flight=9\nproducer.acks=1":                         {"producer.", ""},
		"client.id=a\nkafka.retries=9\nkafka.request.required.acks=1":        {"kafka.", librdkafka},
		"kafka.acks=1\nkafka.topic.compression.type=lz4\nkafka.topic.name=a": {"kafka.", ""},
		"kafka.acks=1\nkafka.topic.acks=all":                                 {"kafka.", ""},
	} {
		advice := prefixAdvice.FindStringSubmatch(describeResult(text, Options{Rules: set}))
		require.NotNil(t, advice, text)
		assert.Equal(t, []string{want.prefix, want.software}, advice[1:], text)
		assert.Regexp(t, "^durable-writes", describeResult(text, Options{Rules: set, Prefix: advice[1], Software: advice[2]}), text)
	}
}

func TestEveryLibrdkafkaAliasWithAPrefixAsksOnlyForTheMissingFlag(t *testing.T) {
	o := Options{Rules: builtInRules(t), Software: "librdkafka/2.16.0"}
	for key := range librdkafkaNames {
		assert.Contains(t, describeResult("partitioner=random\nkafka."+key+"=1", o), "has a prefix; add --prefix kafka., or ", key)
	}
}

func TestTheAdviceForAJavaNameKeepsTheChosenLibrary(t *testing.T) {
	for _, software := range []string{"kgo", "java/2.8"} {
		o := Options{Rules: builtInRules(t), Software: software}
		assert.Contains(t, describeResult("kafka.acks=1\nkafka.max.in.flight=3", o), "add --prefix kafka., or ", software)
	}
}

func TestAnApplicationsKeyBesideAKafkaKeyNeedsNoPrefix(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for _, own := range []string{"kafka.topic.retries=3", "kafka.topic.compression.type=lz4", "producer.message-timeout-ms=5", "admin.debug=true"} {
		assert.Empty(t, describeResult("acks=all\n"+own, o), own)
		assert.Equal(t, "durable-writes", describeResult(own+"\nacks=1", o), own)
		assert.NotContains(t, describeResult(own+"\nrequest.required.acks=1", o), "--prefix", own)
	}
	assert.Empty(t, describeResult("sasl.username=a\nadmin.sasl.username=b\nadmin.debug=true", o))
}

func TestAKeyThatARuleUsesNeedsNoPrefix(t *testing.T) {
	set, err := rules.Parse("", `rules: [{name: own, require: 'config("kafka.topic.acks") != "0"'}]`)
	require.NoError(t, err)
	assert.Equal(t, "own", describeResult("kafka.topic.acks=0", Options{Rules: set}))
}
