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
	counts   map[request]int
	fields   map[field]map[string]bool // the values of those that no override may change
	settings map[setting]map[int]bool  // the values of the others
	carried  map[setting]int           // the last of each, also from earlier steps
	refused  map[string]int            // joins with tooLong, by client id; counts does not have them
	beats    map[string][]time.Time    // heartbeats by client id, also those of control sessions

	generations int32
	newMembers  int
	assignments map[string]string
	records     []string
	errors      map[string]bool
}

// overridable has the key that overrides a field.
var overridable = map[string]string{
	"Produce.Acks":                   dynconfig.Acks,
	"Fetch.MinBytes":                 dynconfig.FetchMinBytes,
	"Fetch.MaxWaitMillis":            dynconfig.FetchMaxWait,
	"JoinGroup.SessionTimeoutMillis": dynconfig.SessionTimeout,
}

// volatile are the fields with random ids and counters, and those that follow the caches of kgo.
var volatile = []string{"MemberID", "Generation", "MemberEpoch", "SessionID", "SessionEpoch", "ShareSessionEpoch", "ProducerID", "Reason", "CoordinatorKey", "CoordinatorType"}

// recorder collects the outcome of the current step.
type recorder struct {
	mu sync.Mutex
	outcome
}

// take returns the outcome and begins the next one.
func (r *recorder) take() outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.outcome
	r.outcome = outcome{
		counts: map[request]int{}, fields: map[field]map[string]bool{}, settings: map[setting]map[int]bool{},
		carried: maps.Clone(o.carried), refused: map[string]int{}, beats: map[string][]time.Time{},
		assignments: map[string]string{}, errors: map[string]bool{},
	}
	return o
}

func (r *recorder) fail(clientID string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.errors[clientID+": "+err.Error()] = true
	}
}

func (r *recorder) consume(record *kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records = append(r.records, fmt.Sprintf("%s/%s/%d", record.Key, record.Value, record.Partition))
}

func (r *recorder) heartbeat(clientID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.beats[clientID] = append(r.beats[clientID], time.Now())
}

// send notes a request and its fields, but not its lists: their content follows timing.
func (r *recorder) send(clientID string, req kmsg.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := kmsg.NameForKey(req.Key())
	if join, ok := req.(*kmsg.JoinGroupRequest); ok && join.SessionTimeoutMillis == tooLong {
		r.refused[clientID]++
		return
	}
	r.counts[request{clientID, name}]++
	r.noteOptInKeys(clientID, req)
	for f, v := range reflect.ValueOf(req).Elem().Fields() {
		v = reflect.Indirect(v)
		if key, ok := overridable[name+"."+f.Name]; ok {
			add(r.settings, setting{clientID, key}, int(v.Int()))
			r.carried[setting{clientID, key}] = int(v.Int())
		} else if v.IsValid() && v.Comparable() && !slices.Contains(volatile, f.Name) {
			add(r.fields, field{clientID, name + "." + f.Name}, fmt.Sprint(v))
		}
	}
}

// compressibleTimestamp marks a record that shows the codec. kgo sends tiny batches uncompressed.
const compressibleTimestamp = 1000

// noteOptInKeys notes the codec and the fetch sizes. r.mu is held.
func (r *recorder) noteOptInKeys(clientID string, req kmsg.Request) {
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
				r.carried[setting{clientID, dynconfig.CompressionType}] = int(batch.Attributes & 7)
			}
		}
	}
}

func add[K, V comparable](sets map[K]map[V]bool, key K, value V) {
	if sets[key] == nil {
		sets[key] = map[V]bool{}
	}
	sets[key][value] = true
}
