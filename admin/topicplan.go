package admin

import (
	"slices"
	"strconv"
	"time"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// topicPlan is a topic as it should be.
type topicPlan struct {
	name       string
	partitions int32
	settings   []wish // sorted by key
}

// wish is a setting of a topic, with what it costs to go without it.
type wish struct{ key, value, cost string }

// needed is the cost of a setting without which the topic is not used.
const needed = ""

// minInsync is for topics with three replicas. With fewer, one broker less would stop all
// writes.
const minInsync = "min.insync.replicas"

// reportsTopic keeps reports until their clients are gone, in segments short enough to be
// deleted soon after.
func reportsTopic(name string, interval time.Duration) topicPlan {
	retention := max(control.MissedIntervals*interval, time.Hour)
	return topicPlan{name, 12, []wish{
		{"cleanup.policy", "delete", "reports of killed clients may stay on disk"},
		{"compression.type", "uncompressed", "if the brokers compress records, kcfg versions before v0.1.0 list no clients"},
		{"max.message.bytes", strconv.Itoa(2 * pushconfig.MaxReport), "applications can write records that are too large to be reports"},
		{"message.timestamp.type", "LogAppendTime", "each client's own clock determines whether it is listed and when its trials end"},
		{"retention.ms", millis(retention), "old reports use more disk space, or silent clients leave the list early"},
		{"segment.ms", millis(retention / 4), "old reports use more disk space"},
	}}
}

// overridesTopic keeps every change for 30 days, and then the last one of each key. It has
// one partition, whose order is the history.
func overridesTopic(name string) topicPlan {
	const day = 24 * time.Hour
	return topicPlan{name, 1, []wish{
		{"cleanup.policy", "compact", needed},
		{"compression.type", "uncompressed", "if the brokers compress records, clients before v0.1.0 receive no overrides"},
		{"max.message.bytes", strconv.Itoa(1 << 20), "a change for thousands of users may be too large"},
		{"message.timestamp.type", "LogAppendTime", needed},
		{"min.compaction.lag.ms", millis(30 * day), "history and undo may go back less than 30 days"},
		{minInsync, "2", "a change can be lost if a single broker fails"},
		{"segment.ms", millis(day), "compaction runs later, so clients read more at startup"},
		{"unclean.leader.election.enable", "false", "the last changes can be lost when several brokers fail"},
	}}
}

// fit leaves out what does not go with a replication factor.
func (t *topicPlan) fit(replicas int) {
	t.settings = slices.DeleteFunc(t.settings, func(w wish) bool { return w.key == minInsync && replicas < 3 })
}

func millis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
