package brokerconfig

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestATopicLosesRecordsOnlyByALowerLimitOrANewPolicy(t *testing.T) {
	const forever = "9223372036854775807"
	inherited := []inheritance{{values: map[string]string{retentionTime: "100", cleanupPolicy: "delete", compactionLag: "0"}}}
	// A change is "key now then". "-" is no value of its own.
	for _, tt := range []struct{ policy, changes, want, wantOfRevert string }{
		{"delete", "retention.ms 100 100", "", ""},
		{"delete", "retention.ms 100 200", "", retentionTime},
		{"delete", "retention.ms - -1", "", retentionTime},
		{"delete", "retention.ms -1 " + forever, "", ""},
		{"delete", "retention.ms 50 -", "", retentionTime},
		{"delete", "retention.ms - -", "", ""},
		{"delete", "retention.ms 100 invalid", "", retentionTime},
		{"delete", "local.retention.ms 100 1; delete.retention.ms 100 1", "", ""},
		{"compact", "retention.ms -1 1; retention.bytes -1 1", "", ""},
		{"compact,delete", "cleanup.policy compact,delete compact; retention.ms 100 1", "", cleanupPolicy},
		{"compact,delete", "cleanup.policy compact,delete delete,compact", "", ""},

		{"delete", "retention.ms - 99", retentionTime, ""},
		{"delete", "retention.ms 100 \uff11", retentionTime, retentionTime}, // Java parses the digits of every script
		{"delete", "retention.ms 100 1\x01", retentionTime, retentionTime},  // and trims control characters
		{"delete", "retention.ms -1 -", retentionTime, ""},
		{"compact,delete", "retention.bytes -1 5", retentionSize, ""},
		{"delete", "retention.bytes 5 -", retentionSize, retentionSize}, // the default is unknown
		{"delete", "cleanup.policy - compact", cleanupPolicy, cleanupPolicy},
		{"compact", "cleanup.policy compact -; retention.ms 100 1", cleanupPolicy + " " + retentionTime, cleanupPolicy},

		{"compact", "min.compaction.lag.ms 100 99", compactionLag, ""},
		{"compact,delete", "min.compaction.lag.ms 100 -", compactionLag, ""},
		{"compact", "min.compaction.lag.ms - 100", "", compactionLag},
		{"compact", "min.compaction.lag.ms 0 -", "", ""},
		{"compact", "min.compaction.lag.ms 0 ${env:MS}", "", compactionLag},
		{"compact", "max.compaction.lag.ms 100 1", "", ""}, // it compacts only what the minimum allows
		{"delete", "min.compaction.lag.ms 100 1", "", ""},
		{"compact,delete", "cleanup.policy compact,delete delete; min.compaction.lag.ms 100 -", "", cleanupPolicy},
	} {
		var changes []Planned
		for change := range strings.SplitSeq(tt.changes, ";") {
			f := strings.Fields(change)
			c := Planned{Entity: Entity{{Type: "topic", Name: new("audit")}}, Key: f[0], Now: &f[1], Then: &f[2]}
			if f[1] == "-" {
				c.Now, c.Inherited = new(inherited[0].values[c.Key]), true
			}
			if f[2] == "-" {
				c.Then = nil
			}
			changes = append(changes, c)
		}
		for isRevert, want := range map[bool]string{false: tt.want, true: tt.wantOfRevert} {
			var keys []string
			for _, l := range findLosses(changes, &tt.policy, inherited, isRevert) {
				keys = append(keys, l.change.Key)
			}
			assert.Equal(t, want, strings.Join(keys, " "), "%s, revert: %t", tt.changes, isRevert)
		}
	}
}

func TestEveryNameOfRedpandasRetentionIsCompared(t *testing.T) {
	for _, key := range []string{"log.retention.ms", "log_retention_ms", "delete_retention_ms"} {
		changes := []Planned{{Entity: Entity{{Type: "broker"}}, Key: key, Then: new("1"), Unknown: true}}
		assert.Len(t, findLosses(changes, nil, []inheritance{{}}, false), 1, key)
	}
}

func TestANewDefaultIsComparedOnEachBrokerThatInheritsIt(t *testing.T) {
	broker := func(id, key, value string, source kmsg.ConfigSource) kmsg.DescribeConfigsResponseResource {
		return kmsg.DescribeConfigsResponseResource{ResourceName: id, Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: key, Value: &value, Source: source}}}
	}
	brokers := []kmsg.DescribeConfigsResponseResource{
		broker("1", "log.retention.ms", "-1", kmsg.ConfigSourceDynamicBrokerConfig),
		broker("2", "log.retention.minutes", "1", kmsg.ConfigSourceStaticBrokerConfig),
		broker("3", "log.retention.hours", "1", kmsg.ConfigSourceStaticBrokerConfig),
	}
	for value, want := range map[string]string{"3600000": "", "3599999": "on broker 3 falls from 3600000 (1h)", "${env:MS}": "may delete records"} {
		changes := []Planned{{Entity: Entity{{Type: "broker"}}, Key: "log.retention.ms", Then: &value}}
		all := inheritedByBrokers(changes[0].Entity.Resource(), changes, nil, brokers)
		if losses := findLosses(changes, nil, all, false); want == "" {
			assert.Empty(t, losses)
		} else if assert.Len(t, losses, 1) {
			assert.Contains(t, losses[0].text(nil), want)
		}
		showInherited(changes, all)
		assert.Nil(t, changes[0].Now, "the brokers differ")
	}
}

func TestALowerDefaultOfTheCompactionLagLosesRecordsUnderAnyDefaultPolicy(t *testing.T) {
	for _, key := range []string{"log.cleaner.min.compaction.lag.ms", "min_compaction_lag_ms"} {
		inherited := []inheritance{{values: map[string]string{key: "0"}}}
		for then, want := range map[*string]int{new("99"): 1, nil: 1, new("101"): 0} {
			changes := []Planned{{Entity: Entity{{Type: "broker"}}, Key: key, Now: new("100"), Then: then}}
			assert.Len(t, findLosses(changes, new("delete"), inherited, false), want, key)
		}
	}
}

func TestOnlyLimitsThatKafkasToolAcceptsCountAsItsScript(t *testing.T) {
	set := func(key, time string) Planned {
		return Planned{Entity: Entity{{Type: "topic", Name: new("audit")}}, Key: key, Then: new("1"), time: time}
	}
	for name, tt := range map[string]struct {
		changes []Planned
		want    bool
	}{
		"a number":                 {[]Planned{set(retentionTime, "")}, true},
		"a unit in another config": {[]Planned{set(retentionTime, ""), set("segment.ms", "1h")}, true},
		"a unit":                   {[]Planned{set(retentionTime, "6m")}, false},
		"a lag with a unit":        {[]Planned{set(compactionLag, "6m")}, false},
		"a policy beside a unit":   {[]Planned{set(cleanupPolicy, ""), set(retentionTime, "6m")}, false},
		"a delete":                 {[]Planned{{Entity: Entity{{Type: "topic", Name: new("audit")}}, Key: retentionTime}}, false},
	} {
		assert.Equal(t, tt.want, isKafkaScript(tt.changes[0], tt.changes), name)
	}
}
