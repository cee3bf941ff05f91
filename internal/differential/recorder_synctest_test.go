//go:build synctests

package differential_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

type (
	request struct{ clientID, name string }
	field   struct{ clientID, name string }
	setting struct{ clientID, key string }
)

// outcome is what the brokers and the applications saw in a step.
type outcome struct {
	counts       map[request]int
	fields       map[field]map[string]bool // the values seen in fields that no override may change
	settings     map[setting]map[int]bool  // the values seen in fields that overrides may change
	carried      map[setting]int           // the latest value of each setting, possibly from an earlier step
	firstSession map[string]int            // the session timeout with which each client's member ID first joined
	refusedJoins map[string]int            // joins with excessiveSessionTimeout, by client ID; not in counts
	heartbeats   map[string][]time.Time    // by client ID, including those on kcfg's own connections

	generations int32
	newMembers  int
	assignments map[string]string
	records     []string
	errors      map[string]bool
}

// overridableFields maps a request field to the key that overrides it.
var overridableFields = map[string]string{
	"Produce.Acks":                   dynconfig.Acks,
	"Fetch.MinBytes":                 dynconfig.FetchMinBytes,
	"Fetch.MaxWaitMillis":            dynconfig.FetchMaxWait,
	"JoinGroup.SessionTimeoutMillis": dynconfig.SessionTimeout,
}

// volatileFields are not compared, because they hold random IDs or counters, or depend on kgo's caches.
var volatileFields = []string{"MemberID", "Generation", "MemberEpoch", "SessionID", "SessionEpoch", "ShareSessionEpoch", "ProducerID", "Reason", "CoordinatorKey", "CoordinatorType"}

// recorder collects the outcome of the current step.
type recorder struct {
	mu sync.Mutex
	outcome
}

// finishStep returns the current outcome and starts a new one.
func (r *recorder) finishStep() outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.outcome
	r.outcome = outcome{
		counts:       map[request]int{},
		fields:       map[field]map[string]bool{},
		settings:     map[setting]map[int]bool{},
		carried:      maps.Clone(o.carried),
		firstSession: maps.Clone(o.firstSession),
		refusedJoins: map[string]int{},
		heartbeats:   map[string][]time.Time{},
		assignments:  map[string]string{},
		errors:       map[string]bool{},
	}
	return o
}

// recordError records err unless it is nil.
func (r *recorder) recordError(clientID string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.errors[clientID+": "+err.Error()] = true
	}
}

func (r *recorder) recordConsumed(record *kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records = append(r.records, fmt.Sprintf("%s/%s/%d", record.Key, record.Value, record.Partition))
}

func (r *recorder) recordHeartbeat(clientID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heartbeats[clientID] = append(r.heartbeats[clientID], time.Now())
}

// recordRequest records a request and its fields. It skips lists, whose content depends on timing.
func (r *recorder) recordRequest(clientID string, req kmsg.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := kmsg.NameForKey(req.Key())
	r.recordFirstSession(clientID, req)
	if join, ok := req.(*kmsg.JoinGroupRequest); ok && join.SessionTimeoutMillis == excessiveSessionTimeout {
		r.refusedJoins[clientID]++
		return
	}
	if join, ok := req.(*kmsg.JoinGroupRequest); ok && len(join.Protocols) == 0 { // an update, which joins nothing
		addToSet(r.settings, setting{clientID, dynconfig.SessionTimeout}, int(join.SessionTimeoutMillis))
		r.carried[setting{clientID, dynconfig.SessionTimeout}] = int(join.SessionTimeoutMillis)
		return
	}
	r.counts[request{clientID, name}]++
	r.recordOptInKeys(clientID, req)
	for f, v := range reflect.ValueOf(req).Elem().Fields() {
		v = reflect.Indirect(v)
		if key, ok := overridableFields[name+"."+f.Name]; ok {
			addToSet(r.settings, setting{clientID, key}, int(v.Int()))
			r.carried[setting{clientID, key}] = int(v.Int())
		} else if v.IsValid() && v.Comparable() && !slices.Contains(volatileFields, f.Name) {
			addToSet(r.fields, field{clientID, name + "." + f.Name}, fmt.Sprint(v))
		}
	}
}

// recordFirstSession keeps the session timeout of a new member's first complete join. The caller must hold
// r.mu.
func (r *recorder) recordFirstSession(clientID string, req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		if req.MemberID == "" {
			delete(r.firstSession, clientID)
		}
	case *kmsg.SyncGroupRequest:
		if r.firstSession[clientID] == 0 {
			r.firstSession[clientID] = r.carried[setting{clientID, dynconfig.SessionTimeout}]
		}
	}
}

// compressibleTimestamp is the timestamp of the records that are large enough for kgo to compress. Only their
// batches show the client's codec, because kgo sends tiny batches uncompressed.
const compressibleTimestamp = 1000

// recordOptInKeys records the codec and the fetch sizes. The caller must hold r.mu.
func (r *recorder) recordOptInKeys(clientID string, req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		if len(req.Topics) > 0 {
			r.carried[setting{clientID, dynconfig.FetchMaxBytes}] = int(req.MaxBytes)
			r.carried[setting{clientID, dynconfig.MaxPartitionFetchBytes}] = int(req.Topics[0].Partitions[0].PartitionMaxBytes)
		}
	case *kmsg.ProduceRequest:
		for _, t := range req.Topics {
			var batch kmsg.RecordBatch
			if batch.ReadFrom(t.Partitions[0].Records) == nil && batch.FirstTimestamp == compressibleTimestamp {
				r.carried[setting{clientID, dynconfig.CompressionType}] = int(batch.Attributes & 7) // the codec bits
			}
		}
	}
}

func addToSet[K, V comparable](sets map[K]map[V]bool, key K, value V) {
	if sets[key] == nil {
		sets[key] = map[V]bool{}
	}
	sets[key][value] = true
}
