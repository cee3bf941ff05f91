package brokerconfig

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/millis"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// This file implements the guard plan.DeletesRecords. It compares values and not offsets, because records that are young
// enough now would pass, and be deleted seconds later.

// The topic configs that decide which records are deleted.
const (
	retentionTime = "retention.ms"
	retentionSize = "retention.bytes"
	cleanupPolicy = "cleanup.policy"
	compactionLag = "min.compaction.lag.ms"
)

// brokerRetentionKeys has the topic config for each of its defaults. Redpanda also accepts its own names.
var brokerRetentionKeys = map[string]string{
	"log.retention.ms": retentionTime, "log.retention.bytes": retentionSize, "log.cleanup.policy": cleanupPolicy,
	"log_retention_ms": retentionTime, "retention_bytes": retentionSize, "log_cleanup_policy": cleanupPolicy,
	"delete_retention_ms": retentionTime, "log.cleaner.min.compaction.lag.ms": compactionLag, "min_compaction_lag_ms": compactionLag,
}

// retentionKey returns which of those topic configs a key of a resource sets, or "".
func retentionKey(r admin.Resource, key string) string {
	switch {
	case r.Type == kmsg.ConfigResourceTypeBroker:
		return brokerRetentionKeys[key]
	case r.Type == kmsg.ConfigResourceTypeTopic && slices.Contains([]string{retentionTime, retentionSize, cleanupPolicy, compactionLag}, key):
		return key
	}
	return ""
}

// transition has the values that apply before and after a change. nil is unknown.
type transition struct{ before, after *string }

// transition returns the effect of a change on a broker, and false if it certainly has none.
func (in inheritance) transition(c Planned) (t transition, _ bool) {
	if value, ok := in.values[c.Key]; ok {
		t = transition{&value, &value}
	}
	hasOwn := !c.Inherited && (c.Now != nil || c.isWithheld)
	if hasOwn || c.Unknown {
		t.before = c.Now
	}
	if c.Then != nil || c.Unknown {
		t.after = c.Then
	}
	return t, !in.masked[c.Key] && (c.Then != nil || hasOwn || c.Unknown)
}

// loss is a change of one key that deletes records, or that may.
type loss struct {
	transition

	change    Planned
	broker    string // on which that happens, if brokers differ
	isCertain bool   // the values are known
}

// findLosses returns at most one loss for each change, or with isRevert, for reverting each change. policy is a topic's
// current cleanup.policy, if known.
func findLosses(changes []Planned, policy *string, all []inheritance, isRevert bool) (losses []loss) {
	r := changes[0].Entity.Resource()
	for _, c := range changes {
		if c.Key == cleanupPolicy && !isRevert {
			t, _ := all[0].transition(c)
			policy = t.after
		}
	}
	if r.Type != kmsg.ConfigResourceTypeTopic {
		policy = nil // a broker's policy exempts nothing, because topics with their own policy also inherit its limits
	}
	for _, c := range changes {
		key := retentionKey(r, c.Key)
		if key == "" || isIgnored(key, policy) || isRequired(c.Entity, c.Key) {
			continue
		}
		for _, in := range all {
			t, hasEffect := in.transition(c)
			if isRevert {
				t = transition{t.after, t.before}
			}
			if deletes, isCertain := t.deletes(key); hasEffect && deletes {
				l := loss{transition: t, change: c, isCertain: isCertain}
				differs := func(other inheritance) bool { return other.values[c.Key] != in.values[c.Key] || other.masked[c.Key] }
				if slices.ContainsFunc(all, differs) {
					l.broker = in.broker
				}
				losses = append(losses, l)
				break
			}
		}
	}
	return losses
}

// isIgnored reports whether a limit has no effect under a topic's cleanup.policy.
func isIgnored(key string, policy *string) bool {
	switch {
	case key == cleanupPolicy || isUnknown(policy):
		return false
	case key == compactionLag:
		return !slices.Contains(canonical(*policy), "compact")
	}
	return !slices.Contains(canonical(*policy), "delete")
}

// deletes reports whether a transition of one of those topic configs may delete records, and whether its values show that.
func (t transition) deletes(key string) (may, isCertain bool) {
	switch {
	case t.before != nil && t.after != nil && *t.before == *t.after:
		return false, true
	case key == compactionLag && t.before != nil && *t.before == "0": // no lag is lower
		return false, true
	case isUnknown(t.after):
		return true, false
	case key == cleanupPolicy:
		gains := len(t.gained()) > 0
		return gains, !isUnknown(t.before)
	}
	after, isValid := limit(*t.after)
	if !isValid || after == math.MaxInt64 { // brokers refuse an invalid value
		return false, true
	}
	if isUnknown(t.before) {
		return true, false
	}
	before, isValid := limit(*t.before)
	return !isValid || after < before, isValid
}

// isUnknown reports whether kcfg cannot tell what brokers make of a value. Unlike Go, Java parses the digits of every
// script, and trims control characters.
func isUnknown(value *string) bool {
	isSpecial := func(r rune) bool { return r < ' ' && !unicode.IsSpace(r) || r > '~' }
	return value == nil || providerVariable.MatchString(*value) || strings.ContainsFunc(strings.TrimSpace(*value), isSpecial)
}

// gained returns the ways to clean up that a policy gains.
func (t transition) gained() []string {
	return slices.DeleteFunc([]string{"delete", "compact"}, func(way string) bool {
		return !slices.Contains(canonical(*t.after), way) || t.before != nil && slices.Contains(canonical(*t.before), way)
	})
}

// limit parses a retention. A negative one is the highest.
func limit(value string) (int64, bool) {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if n < 0 {
		n = math.MaxInt64
	}
	return n, err == nil
}

// text describes the loss in a clause. It repeats no value that may be a secret.
func (l *loss) text(readErr error) string {
	c := &l.change
	subject := c.Key + " of " + c.Entity.Text()
	if c.Entity.isDefaultBroker() {
		subject = "the default " + c.Key
	}
	if l.broker != "" {
		subject += " on broker " + output.Quote(l.broker)
	}
	show := func(value *string) string { return millis.Show(c.Key, strings.TrimSpace(*value)) }
	switch key := retentionKey(c.Entity.Resource(), c.Key); {
	case !l.isCertain && readErr != nil:
		return fmt.Sprintf("changing %s may delete records, but kcfg could not read the values that apply (%v)", subject, readErr)
	case !l.isCertain:
		return fmt.Sprintf("changing %s may delete records, but kcfg cannot tell the values that apply", subject)
	case key == compactionLag:
		return fmt.Sprintf("%s falls from %s to %s, so compaction deletes all but the last record of each key beyond that age", subject, show(l.before), show(l.after))
	case key != cleanupPolicy:
		return fmt.Sprintf("%s falls from %s to %s, so brokers delete the records beyond that limit", subject, show(l.before), show(l.after))
	case l.gained()[0] == "delete":
		return subject + " gains delete, so brokers delete the records beyond the retention"
	}
	return subject + " gains compact, so brokers delete all but the last record of each key"
}

// checkLosses adds the guard's findings to a plan whose values are not yet redacted.
func (s *Client) checkLosses(ctx context.Context, p *Plan, current []Entry, all []inheritance, readErr error, o Options) {
	var policy *string
	if at := slices.IndexFunc(current, func(e Entry) bool { return e.Key == cleanupPolicy }); at >= 0 {
		policy = current[at].Value
	}
	for _, l := range findLosses(p.Changes, policy, all, false) {
		text := l.text(readErr)
		if l.isCertain && l.change.Key == retentionTime {
			text += s.countOlder(ctx, l.change.Entity.Resource().Name, *l.after)
		}
		if strings.HasSuffix(l.change.time, "m") {
			text += ". The unit m means minutes"
		}
		if o.LikeKafka && isKafkaScript(l.change, p.Changes) {
			p.Findings.Warn(text)
		} else {
			p.Findings.Block(plan.DeletesRecords, text+". Add --force "+plan.DeletesRecords+" only if you can lose those records")
		}
	}
	p.RevertDeletes = len(findLosses(p.Changes, policy, all, true)) > 0
}

// isKafkaScript reports whether one of the changes of a command with --alter may come from a script for
// kafka-configs.sh, which empties a topic by setting a low limit. That tool takes no units, and 6m may be meant as months.
func isKafkaScript(c Planned, all []Planned) bool {
	isLimitWithUnit := func(c Planned) bool { return c.time != "" && retentionKey(c.Entity.Resource(), c.Key) != "" }
	return c.Then != nil && !slices.ContainsFunc(all, isLimitWithUnit)
}

// countOlder returns a clause with the number of a topic's records that exceed a retention, or "" if offsets do not show
// that in time. Offsets also count transaction markers and compacted records.
func (s *Client) countOlder(ctx context.Context, topic, retention string) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	kafka := kadm.NewClient(s.Kgo)
	connect.AskSeedNext(s.Kgo)
	starts, err := kafka.ListStartOffsets(ctx, topic)
	if err != nil || starts.Error() != nil {
		return ""
	}
	ms, _ := limit(retention)
	kept, err := kafka.ListOffsetsAfterMilli(ctx, max(0, time.Now().UnixMilli()-ms), topic)
	if err != nil || kept.Error() != nil || len(kept[topic]) == 0 {
		return ""
	}
	older := 0
	for partition, first := range kept[topic] {
		older += int(max(0, first.Offset-starts[topic][partition].Offset))
	}
	return "; the topic has about " + output.Plural(older, "older record") + " now"
}
