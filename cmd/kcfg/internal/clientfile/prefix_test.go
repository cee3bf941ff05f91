package clientfile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestEveryRecognizedPrefixIsCheckedInOneRun(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for text, want := range map[string]string{
		"kafka.consumer.group.id=a\nkafka.producer.acks=1":                         "durable-writes",
		"kafka.consumer.session.timeout.ms=9000\nkafka.acks=1":                     "patient-sessions durable-writes",
		"linger.ms=0\napp.producer.acks=1":                                         "batches durable-writes",
		"kafka.acks=1\nkafka.topic.acks=all":                                       "durable-writes line 2: topic.acks is ignored .*--own-key",
		"kafka.request.required.acks=1":                                            "line 1: request.required.acks is ignored .*--software librdkafka.*",
		"kafka.linger.ms=5\nkafka.producer.enable-idempotence=false":               "line 2: .*did you mean enable.idempotence.*",
		"offset.storage.topic=x\nsession.timeout.ms=10000":                         "",
		"consumer.group.id=a\nproducer.ack=1":                                      "line 2: .*did you mean acks.*",
		"offset.storage.topic=x\nproducer." + maxInFlight + "=9":                   "", // Connect disables idempotence
		"connector.class=x\nconsumer.override.auto.offset.reset=latest":            "no-skipped-records",
		"connector.class=x\nproducer.override.acks=1\nadmin.override.retries=many": "error: line 3: retries: must be .*",
	} {
		assert.Regexp(t, "^"+want+"$", describeResult(text, o), text)
	}
	o.Software = librdkafka
	assert.Equal(t, "durable-writes", describeResult("partitioner=random\nkafka.topic.request.required.acks=1", o))
}

func TestIdempotenceKeepsConnectsSingleRequestInFlight(t *testing.T) {
	set, err := rules.Parse("", "rules: [{name: one-request, severity: error, when: producer, require: '"+maxInFlight+" == 1', why: Policy.}]")
	require.NoError(t, err)
	assert.Empty(t, describeResult("offset.storage.topic=x\nproducer.enable.idempotence=true", Options{Rules: set}))
	assert.Equal(t, "one-request", describeResult("acks=all\nenable.idempotence=true", Options{Rules: set}))
}

func TestAStreamsFileIsReadAsStreamsReadsIt(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for text, want := range map[string]string{
		"group.protocol=streams":                                                                                "",
		"group.protocol=STREAMS\nacks=1\nsession.timeout.ms=2000":                                               "durable-writes",
		"group.protocol=consumer":                                                                               "error: line 2: group.protocol: must be one of classic, streams",
		"consumer.group.protocol=consumer\nsession.timeout.ms=10000":                                            "patient-sessions",
		"acks=1\nconsumer.auto.offset.reset=latest":                                                             "durable-writes no-skipped-records",
		"producer.acks=all\nacks=1":                                                                             "",
		"main.consumer.session.timeout.ms=45000\nsession.timeout.ms=10000":                                      "",
		"restore.consumer.session.timeout.ms=2000":                                                              "",
		"global.consumer.retry.backoff.ms=1\nadmin.request.timeout.ms=1":                                        "no-retry-storms patient-requests",
		"topic.compression.type=producer\npoll.ms=5\nstate.dir=/tmp":                                            "",
		"request.timeout.ms=60000\ndelivery.timeout.ms=60050":                                                   "line 3: Java does not start.*", // Streams lingers for 100 ms
		"processing.guarantee=exactly_once_v2\nenable.idempotence=false":                                        "",
		"processing.guarantee=exactly_once_v2\nproducer.acks=1":                                                 "error: line 3: the client does not start.*",
		"processing.guarantee=exactly_once_v2\ncommit.interval.ms=30000":                                        "line 3: Java does not start.*",
		"processing.guarantee=exactly_once_v2\ncommit.interval.ms=30000\nproducer.transaction.timeout.ms=30000": "",
		"processing.guarantee=exactly-once":                                                                     "error: line 2: processing.guarantee: must be one of .*",
		"processing.guarantee=${GUARANTEE}":                                                                     "",
		"commit.interval.ms=30000":                                                                              "",
		"lingr.ms=5":                                                                                            `line 2: unknown key lingr.ms: did you mean linger.ms\? [^:]*`,
	} {
		assert.Regexp(t, "^"+want+"$", describeResult("application.id=shop\n"+text, o), text)
	}
	assert.Empty(t, describeResult("kafka.application.id=shop\nkafka.group.protocol=streams", o))
	assert.Contains(t, describeResult("group.id=a\ngroup.protocol=streams", o), "must be one of classic, consumer")
}

func TestRulesAndFixesNameTheKeysOfStreamsAsStreamsReadsThem(t *testing.T) {
	for _, tt := range []struct{ setting, require, fix, prefix string }{
		{"processing.guarantee=at_least_once", `config("processing.guarantee") == "exactly_once_v2"`, "processing.guarantee=exactly_once_v2", ""},
		{"topic.min.insync.replicas=1", `config("topic.min.insync.replicas") == "2"`, "topic.min.insync.replicas=2", ""},
		{"shop.kafka.team=a", `config("shop.kafka.team") == "b"`, "shop.kafka.team=b", ""},
		{"client.id=a", `client.id == "b"`, "client.id=b", ""},
		{"linger.ms=7", `linger.ms >= 9`, "linger.ms=9", "producer."},
	} {
		set, err := rules.Parse("", fmt.Sprintf("rules: [{name: own, require: '%s', fix: {java: '%s'}}]", tt.require, tt.fix))
		require.NoError(t, err)
		f, err := Read(strings.NewReader("application.id=shop\n"+tt.setting), Options{Software: java, Rules: set})
		require.NoError(t, err)
		producer := f.Clients[0].Evaluate(set, time.Now())
		assert.Equal(t, []string{"own"}, violatedRules(set, producer), tt.setting)
		assert.Equal(t, tt.prefix+tt.fix, rules.NewFixer(producer).Fix(&set.Rules[0]))
	}
}

func TestAnApplicationsKeyBesideAKafkaKeyNeedsNoPrefix(t *testing.T) {
	o := Options{Rules: builtInRules(t)}
	for _, own := range []string{"kafka.topic.linger.ms=3", "kafka.topic.compression.type=lz4", "producer.message-timeout-ms=5", "admin.debug=true"} {
		assert.Empty(t, describeResult("acks=all\n"+own, o), own)
		assert.Equal(t, "durable-writes", describeResult(own+"\nacks=1", o), own)
		assert.NotContains(t, describeResult(own+"\nrequest.required.acks=1", o), "--prefix", own)
	}
	assert.Empty(t, describeResult("sasl.username=a\nadmin.sasl.username=b\nadmin.debug=true", o))
}

func TestASimilarKeyUnderAnApplicationsPrefixFailsOnlyIfItCanHideAnError(t *testing.T) {
	for _, tt := range []struct {
		software, prefix, text string
		fails                  bool
	}{
		{java, "", "kafka.producer.compression=lz4", false},
		{java, "", "kafka.acks=all\nkafka.compression.codec=lz4", false},
		{java, "", "kafka.group.id=a\nkafka.auto.commit.enable=false", false},
		{java, "billing.", "billing.acks=all\nbilling.linger=5", false},
		{librdkafka, "", "kafka.producer.compression=lz4", false},
		{librdkafka, "", "kafka.acks=all\nkafka.topic=orders", false},
		{java, "", "kafka.producer.ack=1", true},
		{java, "", "kafka.producer.delivery.timeout=5", true},
		{java, "", "kafka.producer.message.timeout.ms=5", true},
		{librdkafka, "", "kafka.producer.ack=1", true},
		{librdkafka, "", "kafka.linger.ms=5\nkafka.request.required.ack=1", true},
		{librdkafka, "", "kafka.acks=all\nkafka.message.timeout=5", true},
		{java, "", "acks=all\ncompression=lz4", true},
		{java, "", "application.id=a\nproducer.compression=lz4", true},
		{java, "", "offset.storage.topic=a\nproducer.compression=lz4", true},
		{java, "", "offset.storage.topic=a\nadmin.request.timeout=5", true},
	} {
		f, err := Read(strings.NewReader(tt.text), Options{Software: tt.software, Prefix: tt.prefix, Rules: builtInRules(t)})
		require.NoError(t, err, tt)
		assert.Equal(t, tt.fails, len(f.Mistakes) == 1, tt)
		assert.Equal(t, tt.fails, len(f.Notes) == 0, tt)
	}
	set, err := rules.Parse("", `rules: [{name: own, severity: error, require: 'compression.type != "gzip"'}]`)
	require.NoError(t, err)
	f, err := Read(strings.NewReader("kafka.producer.compression=gzip"), Options{Software: java, Rules: set})
	require.NoError(t, err)
	assert.Len(t, f.Mistakes, 1)

	// The defaults of Java 2 violate durable-writes, but the second prefix has no client.
	got := describeResult("kafka.acks=all\nkafka.producer.compression=lz4", Options{Software: "java/2.7.0", Rules: builtInRules(t)})
	assert.Regexp(t, "^line 2: unknown key compression", got)
}

func TestEveryPairOfLinesYieldsAClientOrAnError(t *testing.T) {
	lines := []string{
		"# a comment", "app.name=shop", "debug=true", "acks=1", "group.id=", "application.id=a", "connector.class=a", "billing.acks=1",
		"kafka.acks=1", "kafka.bootstrap.servers=h:9092", "kafka.streams.acks=1", "kafka.producer.ack=1", "kafka.producer.compression=lz4",
	}
	set := builtInRules(t)
	for _, o := range []Options{{Software: java}, {Software: java, Prefix: "kafka."}, {Software: java, Kind: pushconfig.Consumer}, {Software: librdkafka}} {
		o.Rules = set
		for _, first := range lines {
			for _, second := range lines {
				for _, text := range []string{first + "\n" + second, "\ufeff" + first + "\r\n" + second} {
					if f, err := Read(strings.NewReader(text), o); err == nil {
						assert.NotEmpty(t, f.Clients, "%q with %s, prefix %q and kind %d", text, o.Software, o.Prefix, o.Kind)
					}
				}
			}
		}
	}
}

func TestLibrdkafkaDoesNotAdviseRemovingAnApplicationsKeys(t *testing.T) {
	o := Options{Software: librdkafka, Rules: builtInRules(t)}
	for own, want := range map[string]string{
		"app.name=shop":                  "durable-writes",
		"app.name=shop\ndebug=true":      "durable-writes",
		"kafka.topic.name=orders":        "durable-writes line 2: .* if the application passes it the unknown key topic.name; if the key is the application's own, name it with --own-key",
		"app.name=shop\nclient.id=shop":  "error: line 2: .* unknown key app.name\nif .*, pass --prefix kafka.",
		"debug=true\nclient.id=shop":     "error: line 2: debug: must be .*\nif .*, pass --prefix kafka.",
		"kafka.max.request.size=1000000": "error: line 2: .*; use message.max.bytes",
	} {
		assert.Regexp(t, "^"+want+"$", describeResult("kafka.acks=1\n"+own, o), own)
	}
}

func TestAKeyThatARuleUsesNeedsNoPrefix(t *testing.T) {
	set, err := rules.Parse("", `rules: [{name: own, require: 'config("kafka.topic.acks") != "0"'}]`)
	require.NoError(t, err)
	assert.Equal(t, "own", describeResult("kafka.topic.acks=0", Options{Rules: set}))
}

func TestAPrefixNamesThePrefixesThatItLeavesOut(t *testing.T) {
	o := Options{Rules: builtInRules(t), Prefix: "consumer."}
	assert.Equal(t, "not checked: producer., (withheld); omit --prefix to check these prefixes too",
		describeResult("consumer.group.id=a\nproducer.acks=1\nalice\\:hunter2@db.kafka.acks=1", o))
	for text, prefix := range map[string]string{
		"kafka.acks=all\nproducer.topic=orders\nadmin.debug=true": "kafka.",
		"group.id=a\nproducer.acks=all":                           "producer.",
		"kafka.topic.acks=all":                                    "kafka.topic.",
		"billing.acks=all\norders.acks=1":                         "billing.",
	} {
		o.Prefix = prefix
		assert.Empty(t, describeResult(text, o), text)
	}
}

func TestTheNumberOfPrefixesIsBounded(t *testing.T) {
	var text strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&text, "app%d.kafka.acks=1\n", i)
	}
	assert.Contains(t, describeResult(text.String(), Options{Rules: builtInRules(t)}), "error: the file has more than 100 prefixes")
}

func TestAnApplicationsOwnKeyPassesOnceItIsNamed(t *testing.T) {
	set := builtInRules(t)
	for _, tt := range []struct{ software, prefix, text, own string }{
		{java, "", "acks=all\nlinger.seconds=3", "linger.seconds"},
		{java, "", "kafka.acks=all\nkafka.ack=x", "ack"},
		{java, "billing.", "billing.acks=all\nbilling.ack=x", "other,ack"},
		{java, "", "acks=all\nadmin.retries=many", "admin.retries"},
		{java, "", "application.id=a\ngroup.protocol=consumer", "application.id"},
		{librdkafka, "kafka.", "kafka.acks=all\nkafka.topic=orders", "kafka.topic"},
	} {
		o := Options{Rules: set, Software: tt.software, Prefix: tt.prefix}
		assert.Contains(t, describeResult(tt.text, o), "line 2: ", tt.text)
		o.OwnKeys = tt.own
		assert.Empty(t, describeResult(tt.text, o), tt.text)
	}
	assert.Contains(t, describeResult("acks=1", Options{Rules: set, OwnKeys: "acks"}), "error: --own-key acks names a Kafka key")
}
