//go:build synctests

package promises

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// seen is what brokers and application have seen after an event.
type seen struct {
	fields     map[string]string // by client id and name, in the last request that has them
	requests   map[kmsg.Key]int  // so far
	generation int32
	assigned   []int    // how many partitions the members have, sorted
	records    []string // that were consumed since the last event, sorted
	problems   []string // errors and lost partitions
}

// observer notes what the clients of a run do.
type observer struct {
	mu sync.Mutex
	seen
	partitions map[string]int // by client id
}

func (o *observer) note(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

func (o *observer) problem(id string, err error) {
	if err != nil {
		o.note(func() { o.problems = append(o.problems, id+": "+err.Error()) })
	}
}

// take returns what was seen.
func (o *observer) take() (s seen) {
	o.note(func() {
		s = seen{fields: maps.Clone(o.fields), requests: maps.Clone(o.requests), records: o.records, problems: o.problems}
		s.assigned = slices.Sorted(maps.Values(o.partitions))
		o.records, o.problems = nil, nil
	})
	slices.Sort(s.records)
	slices.Sort(s.problems)
	return s
}

// OnBrokerConnect tells the application's connections from those of kcfg, which have no hooks.
func (*observer) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	if outer, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = outer.NetConn()
	}
	if t, ok := conn.(*tap); ok {
		t.own.Store(true)
	}
}

// tap is a connection that notes the requests of the application as they leave.
type tap struct {
	net.Conn
	o   *observer
	own atomic.Bool
}

func (*tap) IsPlaintext() bool { return true }

func (t *tap) Write(b []byte) (int, error) {
	if t.own.Load() {
		in := kbin.Reader{Src: b[4:]}
		req := kmsg.RequestForKey(in.Int16())
		req.SetVersion(in.Int16())
		in.Int32()
		id := in.String()
		if req.IsFlexible() {
			kmsg.SkipTags(&in)
		}
		t.o.problem(id, req.ReadFrom(in.Src))
		t.o.note(func() {
			t.o.requests[kmsg.Key(req.Key())]++
			for name, value := range fieldsOf(req) {
				t.o.fields[id+" "+name] = fmt.Sprint(value)
			}
		})
	}
	return t.Conn.Write(b)
}

// fieldsOf returns the fields of a request that timing does not touch.
func fieldsOf(req kmsg.Request) map[string]any {
	switch r := req.(type) {
	case *kmsg.ProduceRequest:
		return map[string]any{dynconfig.Acks: dynconfig.Text(dynconfig.Acks, int32(r.Acks)), "Produce": []any{r.Version, r.TimeoutMillis, r.TransactionID != nil}}
	case *kmsg.FetchRequest:
		if r.MaxBytes > 1 { // it does not end a session
			return map[string]any{dynconfig.FetchMaxWait: r.MaxWaitMillis, dynconfig.FetchMinBytes: r.MinBytes, "Fetch": []any{r.Version, r.MaxBytes, r.IsolationLevel, r.Rack}}
		}
	case *kmsg.ShareFetchRequest:
		if r.MaxWaitMillis > 0 {
			return map[string]any{"ShareFetch": []any{r.Version, r.MaxWaitMillis, r.MinBytes}}
		}
	case *kmsg.JoinGroupRequest:
		return map[string]any{dynconfig.SessionTimeout: r.SessionTimeoutMillis, "JoinGroup": []any{r.Version, r.Group, r.RebalanceTimeoutMillis, r.InstanceID != nil, r.Protocols[0].Name}}
	}
	return nil
}
