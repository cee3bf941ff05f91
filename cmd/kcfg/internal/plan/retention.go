package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
)

// KAFKA-17584: before Kafka 3.7.2, and on 3.8.0, a broker that applies a change of one of its defaults for topics forgets
// log.retention.minutes and log.retention.hours. Unless log.retention.ms is set, its topics then keep records for 7 days.

const retentionKey = "log.retention.ms"

// topicDefaults has the dynamic broker keys that are the default of a topic config.
var topicDefaults = strings.Fields(`
	compression.gzip.level compression.lz4.level compression.type compression.zstd.level log.cleaner.delete.retention.ms
	log.cleaner.max.compaction.lag.ms log.cleaner.min.cleanable.ratio log.cleaner.min.compaction.lag.ms log.cleanup.policy
	log.flush.interval.messages log.flush.interval.ms log.index.interval.bytes log.index.size.max.bytes log.local.retention.bytes
	log.local.retention.ms log.message.downconversion.enable log.message.format.version log.message.timestamp.after.max.ms
	log.message.timestamp.before.max.ms log.message.timestamp.difference.max.ms log.message.timestamp.type log.preallocate
	log.retention.bytes log.retention.ms log.roll.jitter.ms log.roll.ms log.segment.bytes log.segment.delete.delay.ms
	message.max.bytes min.insync.replicas unclean.leader.election.enable`)

// MayResetRetention reports whether a change can trigger KAFKA-17584, so that CheckRetention needs the brokers' configs.
func MayResetRetention(alt admin.ConfigAlteration) bool {
	setsRetention := func(op kadm.AlterConfig) bool { return op.Name == retentionKey && op.Value != nil }
	isTopicDefault := func(op kadm.AlterConfig) bool { return slices.Contains(topicDefaults, op.Name) }
	return alt.Resource.Type == kmsg.ConfigResourceTypeBroker && slices.ContainsFunc(alt.Ops, isTopicDefault) && !slices.ContainsFunc(alt.Ops, setsRetention)
}

// CheckRetention objects if a change for which MayResetRetention is true shortens the retention of one of the brokers,
// which may all have the bug. The advice also keeps the retention of the others that the change reaches.
func CheckRetention(alt admin.ConfigAlteration, brokers, others []kmsg.DescribeConfigsResponseResource) (out Findings) {
	const week = 7 * 24 * time.Hour
	level := kmsg.ConfigSourceDynamicBrokerConfig
	if alt.Resource.Name == "" {
		level = kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	slices.SortFunc(brokers, func(x, y kmsg.DescribeConfigsResponseResource) int {
		return cmp.Compare(x.ResourceName, y.ResourceName)
	})
	for _, broker := range brokers {
		isRealChange := false
		advice := "add"
		retentions := valuesByLevel(broker, retentionKey)
		for _, op := range alt.Ops {
			isRealChange = isRealChange || slices.Contains(topicDefaults, op.Name) && valuesByLevel(broker, op.Name)[level] != orEmpty(op.Value)
			if op.Name == retentionKey {
				delete(retentions, level)
				advice = "replace the deletion with"
			}
		}
		if millis := retentionOf(broker, kmsg.ConfigSourceDefaultConfig); isRealChange && len(retentions) == 0 && millis > week.Milliseconds() {
			out.Block(RetentionReset, fmt.Sprintf("on Kafka before 3.7.2, and on 3.8.0, this change resets the retention of broker %s to 7 days, "+
				"which deletes older records (KAFKA-17584). To keep every broker's records, %s --set %s=%d, but check first that every broker that you change should have it. "+
				"Add --force %s only if every broker runs 3.7.2, or 3.8.1 or later", output.Quote(broker.ResourceName), advice, retentionKey, safeRetention(slices.Concat(brokers, others)), RetentionReset))
			break
		}
	}
	return out
}

// safeRetention returns the lowest log.retention.ms that keeps what each broker keeps now, and what its properties file
// asks for. It therefore passes the guard DeletesRecords.
func safeRetention(brokers []kmsg.DescribeConfigsResponseResource) (millis int64) {
	for _, broker := range brokers {
		millis = max(millis, retentionOf(broker, kmsg.ConfigSourceDynamicTopicConfig), retentionOf(broker, kmsg.ConfigSourceDynamicDefaultBrokerConfig))
	}
	if millis == math.MaxInt64 {
		return -1
	}
	return millis
}

// retentionOf returns the ValueBelow of log.retention.ms. It is the highest number for no limit or a value that is not a
// number, and 0 if the broker lists none.
func retentionOf(broker kmsg.DescribeConfigsResponseResource, level kmsg.ConfigSource) int64 {
	value, ok := ValueBelow(broker, retentionKey, level)
	n, err := strconv.ParseInt(value, 10, 64)
	if ok && (err != nil || n < 0) {
		return math.MaxInt64
	}
	return n
}

// HasOwnValue reports whether a key is set for the broker itself, so that the brokers' defaults do not apply.
func HasOwnValue(broker kmsg.DescribeConfigsResponseResource, key string) bool {
	_, ok := valuesByLevel(broker, key)[kmsg.ConfigSourceDynamicBrokerConfig]
	return ok
}

// ValueBelow returns the value that applies on a broker without the values at a level and above, and false if the
// broker lists none. The sources of a broker's configs are numbered in order of precedence.
func ValueBelow(broker kmsg.DescribeConfigsResponseResource, key string, level kmsg.ConfigSource) (string, bool) {
	values := valuesByLevel(broker, key)
	for source := level + 1; source <= kmsg.ConfigSourceDefaultConfig; source++ {
		if value, ok := values[source]; ok {
			return strings.TrimSpace(value), true // a synonym keeps the trailing spaces of the file
		}
	}
	return valueInOtherUnit(broker, key)
}

// valuesByLevel returns the values that a broker has for exactly one key.
func valuesByLevel(broker kmsg.DescribeConfigsResponseResource, key string) map[kmsg.ConfigSource]string {
	values := make(map[kmsg.ConfigSource]string)
	for _, c := range broker.Configs {
		if c.Name != key {
			continue
		}
		if c.Value != nil {
			values[c.Source] = *c.Value
		}
		for _, synonym := range c.ConfigSynonyms {
			if synonym.Name == key && synonym.Value != nil {
				values[synonym.Source] = *synonym.Value
			}
		}
	}
	return values
}

// otherUnits has the keys that apply if a key in milliseconds is not set, in order of precedence.
var otherUnits = map[string][]struct {
	key  string
	unit time.Duration
}{
	retentionKey:         {{"log.retention.minutes", time.Minute}, {"log.retention.hours", time.Hour}},
	"log.roll.ms":        {{"log.roll.hours", time.Hour}},
	"log.roll.jitter.ms": {{"log.roll.jitter.hours", time.Hour}},
}

// valueInOtherUnit returns the milliseconds of a key's otherUnits, or a value that is not a number as it is.
//
// While log.retention.ms is set dynamically, a broker describes both keys with their defaults. Only the synonyms, which
// are in order of precedence, still have the values from its properties file.
func valueInOtherUnit(broker kmsg.DescribeConfigsResponseResource, key string) (string, bool) {
	var values []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
	for _, c := range broker.Configs {
		values = append(values, c.ConfigSynonyms...)
	}
	for _, c := range broker.Configs {
		values = append(values, kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: c.Name, Value: c.Value})
	}
	for _, setting := range otherUnits[key] {
		for _, v := range values {
			if v.Name != setting.key || v.Value == nil {
				continue
			}
			n, err := strconv.ParseInt(strings.TrimSpace(*v.Value), 10, 32)
			if err != nil {
				return *v.Value, true
			}
			return strconv.FormatInt(max(-1, n*setting.unit.Milliseconds()), 10), true
		}
	}
	return "", false
}

// CheckInterval objects to a new interval whose retention of reports can delete the current report of a live client.
func CheckInterval(clients []admin.ClientReport, interval time.Duration) (out Findings) {
	retention := control.ReportRetention(interval)
	wait, longest := timeUntilAllListed(clients, retention)
	if wait > 0 {
		step := (longest + control.MissedIntervals*time.Second - 1).Truncate(control.MissedIntervals*time.Second) / control.MissedIntervals
		out.Block(HiddenClients, fmt.Sprintf("some clients still use an interval that exceeds %v, the longest that is safe with the new interval, "+
			"so lists, guards and watches could miss running clients for %v. Shorten the interval in steps: set --interval %v, and wait %v. "+
			"Add --force %s only if nobody changes overrides during that time", retention, wait, step, wait, HiddenClients))
	}
	return out
}

// TimeToLearnInterval returns how long the live clients that report another interval can take to learn a new one.
func TimeToLearnInterval(clients []admin.ClientReport, interval time.Duration) time.Duration {
	others := slices.DeleteFunc(slices.Clone(clients), func(c admin.ClientReport) bool { return c.IntervalMillis == interval.Milliseconds() })
	wait, _ := timeUntilAllListed(others, 0)
	return wait
}

// timeUntilAllListed returns how long after a change of the interval the live clients whose interval exceeds the
// retention can take to report with the new interval. It also returns their longest interval. Both are zero if there
// are no such clients.
//
// The times of their reports would often give an earlier end, but a client can sync again just before the change.
func timeUntilAllListed(clients []admin.ClientReport, retention time.Duration) (longestWait, longestInterval time.Duration) {
	for i := range clients {
		c := &clients[i]
		// The interval is self-reported, so it needs a limit.
		wait := time.Duration(min(c.IntervalMillis, dynconfig.MaxInterval.Milliseconds())) * time.Millisecond
		if !c.IsLive() || wait <= retention {
			continue
		}
		longestInterval = max(longestInterval, wait)
		if len(c.Accepts) == 0 || c.PollProblem != "" { // it may only report
			wait += control.MaxIntervalAge
		}
		longestWait = max(longestWait, wait)
	}
	return longestWait, longestInterval
}
