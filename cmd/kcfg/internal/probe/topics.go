package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// ReportsWarning returns a warning if the reports topic needs more than one replica, or else "". Such a topic
// rejects the report of a failing override during the very outage that the report is about.
//
// The advice is not "kcfg setup", which would also raise the setting of the overrides topic. An operator may have lowered
// that one to roll back during the outage.
func ReportsWarning(ctx context.Context, cl kmsg.Requestor, prefix string) string {
	topic := control.DefaultNames(prefix).Reports
	values, _, _ := MinInSync(ctx, cl, topic)
	needed := values[topic]
	if needed < 2 {
		return ""
	}
	return fmt.Sprintf(`topic %s has min.insync.replicas=%d, so clients cannot report a failing override while replicas are missing; `+
		`to lower it, run "kcfg alter --topic=%s --set min.insync.replicas=1"`, topic, needed, topic)
}

// ReportsOutage returns a message if replicas are missing, and the reports topic therefore rejects reports, or may do so.
// Otherwise, it returns "". While all replicas are in sync, it sends only one request.
//
// If the cluster denies or omits the setting, it assumes the value that "kcfg setup" sets. Otherwise, every rolling restart
// would raise an alarm.
func ReportsOutage(ctx context.Context, cl kmsg.Requestor, prefix string) string {
	topic := control.DefaultNames(prefix).Reports
	resp, err := control.RequestMetadata(ctx, cl, topic)
	if err != nil || len(resp.Topics) == 0 {
		return ""
	}
	// From Kafka 3.7, a partition with all replicas in sync accepts writes, even if the setting asks for more. Before, such
	// a topic never accepts a report. That is no outage, and ReportsWarning covers it.
	partitions := slices.DeleteFunc(resp.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
		return !hasLeader(p) || len(p.ISR) >= len(p.Replicas)
	})
	if len(partitions) == 0 {
		return ""
	}
	worst := slices.MinFunc(partitions, byInSync)
	inSync := fmt.Sprintf("topic %s has %d of %d replicas in sync", topic, len(worst.ISR), len(worst.Replicas))
	const manual = `see "Clients cannot report" (docs/recovery.md#clients-cannot-report)`
	switch values, _, err := MinInSync(ctx, cl, topic); {
	case err != nil && len(worst.ISR) < len(worst.Replicas)-1: // a rolling restart takes only one replica at a time
		return fmt.Sprintf(`%s, and the request for its min.insync.replicas has failed, so clients may be unable to report; run "kcfg status", or %s`, inSync, manual)
	case len(worst.ISR) < values[topic]:
		return fmt.Sprintf("%s and needs %d, so clients cannot report their state; %s", inSync, values[topic], manual)
	}
	return ""
}

// OverridesWarning returns a warning if too few replicas are in sync to change an override, or else "".
func OverridesWarning(ctx context.Context, cl kmsg.Requestor, prefix string) string {
	// A change writes to partition 0 of the overrides topic. It is a transaction, so it also writes to one partition
	// of the coordinator's topic. For that topic, there is a warning only if even the best partition lacks replicas.
	names := []string{control.DefaultNames(prefix).Overrides, "__transaction_state"}
	resp, err := control.RequestMetadata(ctx, cl, names...)
	if err != nil {
		return ""
	}
	topics := resp.Topics
	for _, name := range names {
		i := slices.IndexFunc(topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic != nil && *t.Topic == name })
		if i < 0 || len(topics[i].Partitions) == 0 {
			continue
		}
		partition := slices.MaxFunc(topics[i].Partitions, byInSync)
		if name == names[0] {
			partition = slices.MinFunc(topics[i].Partitions, byID)
		}
		inSync, replicas := len(partition.ISR), len(partition.Replicas)
		if inSync >= replicas {
			continue
		}
		values, _, _ := MinInSync(ctx, cl, name)
		needed, ok := values[name]
		if !ok { // assume what "kcfg setup" sets, which is also Kafka's default for transactions
			needed = min(2, replicas-1)
		}
		if inSync < needed {
			return fmt.Sprintf(`topic %s has %d of %d replicas in sync and needs %d, so this change will probably time out; `+
				`see "Change overrides during the outage" (docs/recovery.md#change-overrides-during-the-outage)`, name, inSync, replicas, needed)
		}
	}
	return ""
}

func hasLeader(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader >= 0 && len(p.ISR) > 0 }

func byID(a, b kmsg.MetadataResponseTopicPartition) int     { return int(a.Partition - b.Partition) }
func byInSync(a, b kmsg.MetadataResponseTopicPartition) int { return len(a.ISR) - len(b.ISR) }

// MinInSync returns min.insync.replicas for those of the topics whose setting can be read, and the denied topics.
func MinInSync(ctx context.Context, cl kmsg.Requestor, topics ...string) (values map[string]int, denied []string, err error) {
	const key = control.MinInSyncKey
	if len(topics) == 0 {
		return nil, nil, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest() // kadm would ask for every key
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{key}})
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, nil, err
	}
	values = make(map[string]int)
	for _, r := range resp.Resources {
		if r.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			denied = append(denied, r.ResourceName)
		}
		for _, c := range r.Configs {
			if c.Name != key || c.Value == nil {
				continue
			}
			if n, err := strconv.Atoi(*c.Value); err == nil {
				values[r.ResourceName] = n
			}
		}
	}
	return values, denied, nil
}

// WeakTopic is a topic whose leader may acknowledge an acks=all write before any other replica has it.
type WeakTopic struct {
	Name      string
	Replicas  int // the lowest replica count of any partition
	MinInSync int
}

// Replication is the result of CheckReplication.
type Replication struct {
	Weak    []WeakTopic // sorted by name
	Checked int
	Denied  int // topics for which the user lacks DescribeConfigs
}

// CheckReplication finds the weak topics of the cluster. It ignores kcfg's own topics.
func CheckReplication(ctx context.Context, cl *kgo.Client) (out Replication, err error) {
	all, err := kadm.NewClient(cl).ListTopics(ctx)
	if err == nil && len(all) == 0 {
		// kgo caches the empty answer of a broker that is still starting. Asking for operations bypasses that cache.
		all, err = kadm.NewClient(cl).ListTopics(kadm.WithAuthorizedOps(ctx))
		err = cmp.Or(err, control.CheckListing(cl))
	}
	if err != nil {
		return out, err
	}
	names := slices.DeleteFunc(all.Names(), func(name string) bool { return strings.Contains(name, "_kcfg_") || len(all[name].Partitions) == 0 })
	for batch := range slices.Chunk(names, 1000) {
		values, denied, err := MinInSync(ctx, cl, batch...)
		if err != nil {
			return out, err
		}
		out.Denied += len(denied)
		for _, name := range batch {
			if minInSync, ok := values[name]; ok {
				out.add(all[name], minInSync)
			}
		}
	}
	return out, nil
}

func (r *Replication) add(d kadm.TopicDetail, minInSync int) {
	topic := WeakTopic{Name: d.Topic, Replicas: d.Partitions.NumReplicas(), MinInSync: minInSync}
	for _, p := range d.Partitions {
		topic.Replicas = min(topic.Replicas, len(p.Replicas))
	}
	r.Checked++
	if min(topic.MinInSync, topic.Replicas) < 2 {
		r.Weak = append(r.Weak, topic)
	}
}

// maxSuspects limits the size of the requests, because clients choose the names.
const maxSuspects = 3000

// deniedPause is how long Shortages does not ask again about a denied topic, because brokers log each denial.
const deniedPause = 2 * time.Minute

// Shortages asks the cluster which of the failures' topics have too few replicas in sync. It sends at most two
// requests, and none unless a client reports missing replicas. It ignores partitions without a leader, which no
// setting helps. earlier is the previous result, if any, of which only the recent denials are kept.
func Shortages(ctx context.Context, cl kmsg.Requestor, failures []fleet.Failure, earlier fleet.Shortages) fleet.Shortages {
	found := make(fleet.Shortages)
	maps.Copy(found, earlier)
	maps.DeleteFunc(found, func(_ string, s fleet.Shortage) bool { return time.Since(s.DeniedAt) >= deniedPause })
	names := slices.DeleteFunc(fleet.SuspectTopics(failures...), func(name string) bool { return found[name].MissingACL != "" })
	if len(names) == 0 {
		return found
	}
	resp, err := control.RequestMetadata(ctx, cl, names[:min(len(names), maxSuspects)]...)
	if err != nil {
		return found
	}
	worst := make(map[string]kmsg.MetadataResponseTopicPartition)
	var led []string
	for _, t := range resp.Topics {
		partitions := slices.DeleteFunc(slices.Clone(t.Partitions), func(p kmsg.MetadataResponseTopicPartition) bool { return !hasLeader(p) })
		if t.Topic != nil && t.ErrorCode == 0 && len(partitions) > 0 {
			worst[*t.Topic] = slices.MinFunc(partitions, byInSync)
			led = append(led, *t.Topic)
		} else if t.Topic != nil && t.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			found[*t.Topic] = fleet.Shortage{MissingACL: "Describe", DeniedAt: time.Now()}
		}
	}
	needed, denied, _ := MinInSync(ctx, cl, led...)
	for _, name := range denied {
		found[name] = fleet.Shortage{MissingACL: "DescribeConfigs", DeniedAt: time.Now()}
	}
	for name, p := range worst {
		if len(p.ISR) < needed[name] {
			found[name] = fleet.Shortage{InSync: len(p.ISR), Replicas: len(p.Replicas), Needed: needed[name]}
		}
	}
	return found
}

// RetentionWarning returns a warning if records of the overrides topic expire, or else "".
// The advice depends on the topic's header, so it then reads the topic, unless the caller has just seen the header.
// A user without DescribeConfigs on the topic gets no warning.
func RetentionWarning(ctx context.Context, cl *kgo.Client, adm *admin.Client, prefix string, hasSeenHeader bool) string {
	topic := control.DefaultNames(prefix).Overrides
	values := TopicConfigs(ctx, cl, topic)
	policy := values["cleanup.policy"]
	hasLimit := isLimit(values["retention.ms"]) || isLimit(values["retention.bytes"])
	if !strings.Contains(policy, "delete") || !hasLimit {
		return ""
	}
	var readErr error
	if !hasSeenHeader {
		_, readErr = adm.Overrides(ctx)
	}
	return fmt.Sprintf("topic %s has cleanup.policy=%s, so the brokers delete old overrides; %s (docs/recovery.md#overrides-have-expired)",
		topic, output.Quote(policy), output.OnlyPrefix(prefix).Complete(retentionAdvice(readErr)))
}

// TopicConfigs returns a topic's values in lower case, by key. The result is empty if the request fails.
func TopicConfigs(ctx context.Context, cl *kgo.Client, topic string) map[string]string {
	described, _ := kadm.NewClient(cl).DescribeTopicConfigs(ctx, topic)
	resource, _ := described.On(topic, nil)
	values := make(map[string]string)
	for _, c := range resource.Configs {
		values[c.Key] = strings.ToLower(c.MaybeValue())
	}
	return values
}

// retentionAdvice returns the advice for the result of reading the overrides. Without the header, running clients still have their
// overrides, and setup would make them drop those.
func retentionAdvice(readErr error) string {
	switch notSetUp, ok := errors.AsType[*cfgerrors.NotSetUpError](readErr); {
	case ok && notSetUp.NoHeader: // a topic that the operator may not describe is not set up either
		return `this cluster's header is gone, so first run "kcfg restore FILE" with an export, which keeps running clients on their overrides`
	case ok && !notSetUp.Missing: // it was mirrored or recreated, and the reason ends with the advice
		return "besides, " + notSetUp.Reason
	case readErr != nil:
		return "the next step depends on whether the topic still has its header"
	}
	return `run "kcfg setup" with your usual flags, and then apply an export if overrides have expired`
}

// isLimit reports whether a value of retention.ms or retention.bytes limits anything. Both a negative number and
// Java's Long.MAX_VALUE are used to say "forever".
func isLimit(value string) bool {
	return value != "" && value[0] != '-' && value != strconv.FormatInt(math.MaxInt64, 10)
}
