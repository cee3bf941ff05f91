package rules

import (
	"testing"

	"github.com/expr-lang/expr/vm"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestConditionIsUnknownIfItDependsOnAMissingKey(t *testing.T) {
	c := FromProperties(map[string]string{"acks": "1", "linger.ms": "5", "enable.idempotence": "false", "orders.many": "lots"}, "java", 0)
	for text, want := range map[string]truth{
		`acks == "1"`:                               yes,
		`acks == "0"`:                               no,
		`not (acks == "0")`:                         yes,
		`retries > 5`:                               unknown,
		`not (retries > 5)`:                         unknown,
		`retries != 5`:                              unknown,
		`retries > 5 and acks == "1"`:               unknown,
		`acks == "1" and retries > 5`:               unknown,
		`retries > 5 and acks == "0"`:               no,
		`acks == "0" and retries > 5`:               no,
		`retries > 5 or acks == "1"`:                yes,
		`acks == "1" or retries > 5`:                yes,
		`retries > 5 or acks == "0"`:                unknown,
		`not (retries > 5 and acks == "0")`:         yes,
		`linger.ms <= retries`:                      unknown,
		`linger.ms in [5, retries]`:                 unknown,
		`told(retries)`:                             no,
		`not told(retries)`:                         yes,
		`told(acks) and not told(config("other"))`:  yes,
		`config("other") == "x"`:                    unknown,
		`int(config("orders.many")) > 1`:            unknown,
		`version(softwareVersion) > version("1.0")`: unknown, // the client has no version
		`enable.idempotence`:                        no,
		`not enable.idempotence`:                    yes,
		`1 == 1`:                                    yes,
		`1..1000000 == [1]`:                         unknown, // exceeds the memory budget
	} {
		condition, diagnostics := compile(text)
		require.Empty(t, diagnostics, text)
		assert.Equal(t, want, condition.eval(c, &vm.VM{MemoryBudget: memoryBudget}), text)
	}
}

func TestValuesAreComparedByMeaning(t *testing.T) {
	for _, tt := range []struct{ software, key, value, condition string }{
		{"java", "acks", "-1", `acks == "all"`},
		{"java", "acks", "all", `acks == "-1"`},
		{"java", "acks", "all", `acks in ["-1", "1"]`},
		{"librdkafka", "acks", "-1", `acks == "all"`},
		{"java", "acks", "1", `acks != "all" and acks < "2"`},
		{"java", "linger.ms", " 0 ", "linger.ms == 0 and linger.ms < 0.5"},
		{"java", "linger.ms", "100", "20 < linger.ms and 50 <= linger.ms <= 100 and linger.ms / 3 > 33"},
		{"java", "buffer.memory", "9223372036854775807", "buffer.memory > 1000000"},
		{"java", "enable.idempotence", "TRUE", "enable.idempotence and enable.idempotence == true"},
		{"java", "delivery.timeout.ms", "0", "delivery.timeout.ms < 60000"},
		{"librdkafka", "delivery.timeout.ms", "0", "delivery.timeout.ms >= 60000"},
		{"kgo", "delivery.timeout.ms", "0", "delivery.timeout.ms >= 60000"},
		{"librdkafka", "linger.ms", "0", "linger.ms == 0"},
		{"librdkafka", "auto.offset.reset", "largest", `auto.offset.reset == "latest"`},
		{"librdkafka", "security.protocol", "sasl_ssl", `security.protocol == "SASL_SSL" and security.protocol startsWith "SASL"`},
		{"java", "partition.assignment.strategy", "a.Range, a.Sticky", `"a.Sticky" in partition.assignment.strategy`},
		{"java", "partition.assignment.strategy", "a.Range, a.Sticky", `partition.assignment.strategy == ["a.Range", "a.Sticky"]`},
		{"java", "max.in.flight.requests.per.connection", "5", "max.in.flight.requests.per.connection <= 5"},
		{"java", "linger.ms", "soon", "not told(linger.ms)"},
		{"java", "orders.release", "7", `config("orders.release") == "7" and int(config("orders.release")) > 6`},
		{"java", "owner", "mallory", `config("owner") == "mallory" and not told(owner)`},
		{"apache-kafka-java/4.1.0", "acks", "1", `software == "java" and version(softwareVersion) >= version("3.9.12")`},
		{"kgo/v1.22.4-rc.1", "acks", "1", `version(softwareVersion) == version("1.22.4")`},
	} {
		s, err := ParseSearch(tt.condition)
		if assert.NoError(t, err, tt) {
			assert.True(t, s.Selects(FromProperties(map[string]string{tt.key: tt.value}, tt.software, 0)), tt)
		}
	}
}

func TestClientKindIsInferredFromTheKeys(t *testing.T) {
	for _, tt := range []struct {
		properties map[string]string
		kind       pushconfig.Kind
		want       string
	}{
		{map[string]string{"acks": "1", "client.id": "x"}, 0, "producer and not consumer"},
		{map[string]string{"group.id": "x", "fetch.min.bytes": "1"}, 0, "consumer and not producer"},
		{map[string]string{"acks": "1", "auto.offset.reset": "earliest"}, 0, "producer and consumer and not share"},
		{map[string]string{"client.id": "x"}, 0, "not producer and not consumer"},
		{map[string]string{"group.id": "x"}, pushconfig.Share, "share and not consumer and not admin"},
	} {
		s, err := ParseSearch(tt.want)
		require.NoError(t, err)
		assert.True(t, s.Selects(FromProperties(tt.properties, "java", tt.kind)), tt.want)
	}
}

func TestReportIsEvaluatedWithItsEffectiveValues(t *testing.T) {
	configs, _ := sensitive.Filter(
		sensitive.Entry{Key: "acks", Value: "all", Type: sensitive.String},
		sensitive.Entry{Key: "linger.ms", Value: "5", Type: sensitive.Long},
	)
	c := FromReport(&pushconfig.Report{
		ClientID: "orders-api", Group: "orders", User: "svc-orders", Host: "pod-7", Application: "example.com/orders v1.2.3",
		Kind: pushconfig.Producer | pushconfig.Consumer, Software: "kgo/v1.22.4", Configs: configs,
		Overrides: []pushconfig.Override{
			{Key: "acks", Value: "1", State: pushconfig.Applied, InForce: "1", Own: "all"},
			{Key: "linger.ms", Value: "9", State: pushconfig.Refused, InForce: "5", Own: "5"},
		},
	}, true)
	for _, text := range []string{
		`acks == "1" and linger.ms == 5`, `"refused" in overrides and not ("pending" in overrides)`, "silent", "producer and consumer",
		`client.id == "orders-api" and group.id == "orders" and user == "svc-orders" and host == "pod-7"`,
		`application contains "v1.2.3"`, `software == "kgo" and softwareVersion == "v1.22.4"`,
	} {
		s, err := ParseSearch(text)
		require.NoError(t, err)
		assert.True(t, s.Selects(c), text)
	}
}

func TestEveryKeyCanBeWrittenWithoutQuotes(t *testing.T) {
	for _, key := range pushconfig.Keys() {
		condition, diagnostics := compile("told(" + key + ")")
		assert.Empty(t, diagnostics, key)
		assert.Equal(t, []string{key}, condition.names)
	}
}

func TestNoAttributeHasTheNameOfAKey(t *testing.T) {
	for name := range attributes {
		assert.Equal(t, sensitive.Unknown, pushconfig.TypeOf(name), name)
	}
}
