package clientfile

import (
	"fmt"
	"regexp"
	"strings"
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

const (
	otherPrefixesNote   = "Kafka keys under other prefixes were not checked, such as "
	otherPrefixesAdvice = "; check each prefix separately, if necessary in a copy of the file that has only its keys"
	severalPrefixes     = "the file has several prefixes, and each needs its own check; see also "
)

func TestAPrefixNamesTheKafkaKeysThatItLeavesOut(t *testing.T) {
	set := builtInRules(t)
	for text, want := range map[string]string{
		"kafka.consumer.group.id=a\nkafka.producer.acks=1":                                                   "kafka.producer.acks (line 2)",
		"kafka.consumer.group.id=a\nkafka.acks=1":                                                            "kafka.acks (line 2)",
		"kafka.bootstrap.servers=a:9092\nproducer.acks=1":                                                    "producer.acks (line 2)",
		"kafka.consumer.group.id=a\nkafka.producer.request.required.acks=1":                                  "kafka.producer.request.required.acks (line 2)",
		"kafka.linger.ms=5\nkafka.producer.enable-idempotence=false":                                         "kafka.producer.enable-idempotence (line 2)",
		"consumer.group.id=a\nproducer.topic=orders\nproducer.acks=1\nproducer.retries=0\nadmin.client.id=b": "producer.acks (line 3), admin.client.id (line 5)",
	} {
		refusal := describeResult(text, Options{Rules: set})
		assert.True(t, strings.HasSuffix(refusal, "\n"+severalPrefixes+want), refusal)
		advice := prefixAdvice.FindStringSubmatch(refusal)
		require.NotNil(t, advice, text)
		assert.Equal(t, otherPrefixesNote+want+otherPrefixesAdvice, describeResult(text, Options{Rules: set, Prefix: advice[1]}))
	}
}

func TestAFileWithOnePrefixGetsNoNoteAboutOthers(t *testing.T) {
	set := builtInRules(t)
	for text, prefix := range map[string]string{
		"kafka.acks=all\nkafka.retries=99":                            "kafka.",
		"kafka.acks=all\nproducer.topic=orders\nadmin.debug=true":     "kafka.",
		"group.id=a\nproducer.acks=all":                               "producer.",
		"application.id=a\nlinger.ms=5\nproducer.acks=all":            "producer.",
		"producer.override.acks=all\nproducer.override.batch.size=99": "producer.override.",
		"kafka.topic.acks=all":                                        "kafka.topic.",
	} {
		assert.NotContains(t, describeResult(text, Options{Rules: set}), severalPrefixes, text)
		assert.Empty(t, describeResult(text, Options{Rules: set, Prefix: prefix}), text)
	}
}

func TestTheListOfOtherPrefixesIsBoundedAndHasNoSecret(t *testing.T) {
	var text strings.Builder
	text.WriteString("consumer.group.id=a\nproducer.client.id=hunter2\n" + strings.Repeat("long.", 500) + "kafka.acks=1\nalice\\:hunter2@db.kafka.acks=1\n")
	for i := range 1000 {
		fmt.Fprintf(&text, "app%d.kafka.acks=1\n", i)
	}
	for _, prefix := range []string{"", "consumer."} {
		result := describeResult(text.String(), Options{Rules: builtInRules(t), Prefix: prefix})
		assert.Contains(t, result, "producer.client.id (line 2), (withheld) (line 3), (withheld) (line 4), app0.kafka.acks (line 5), ")
		assert.Contains(t, result, "app6.kafka.acks (line 11), and 993 more")
		assert.NotContains(t, result, "hunter2")
	}
}

func TestAnUnknownKeyUnderAPrefixMayBeTheApplicationsOwn(t *testing.T) {
	o := Options{Rules: builtInRules(t), Software: librdkafka}
	assert.Regexp(t, "^error: line 2: .*; remove it$", describeResult("acks=1\ntopic=orders", o))
	o.Prefix = "kafka."
	assert.Regexp(t, "^error: line 2: .*; if the key is the application's own, check a copy of the file without it$", describeResult("kafka.acks=1\nkafka.topic=orders", o))
	assert.Regexp(t, "^durable-writes", describeResult("kafka.acks=1", o))
	assert.Contains(t, describeResult("kafka.acks=1\nkafka.buffer.memory=9", o), "; use queue.buffering.max.kbytes")
}
