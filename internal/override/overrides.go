package override

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/panics"
)

// Config is what has to be known of a kgo client.
type Config struct {
	// Ready is closed once the first overrides are known, or after a while in any
	// case. The client joins no group before.
	Ready <-chan struct{}
	// Group, HeartbeatInterval and FetchMaxWait are the options of kgo.
	Group                           string
	HeartbeatInterval, FetchMaxWait time.Duration
	// FetchSizes are the configured values.
	FetchSizes FetchSizes
	// UpdateFetchMaxBytes is the client's method. It is called only when an override changes a size.
	UpdateFetchMaxBytes func(maxBytes, maxPartitionBytes int32)
	// NoAck is set for a client that can take an override of acks=0.
	NoAck bool
	// OnChange is called when InForce or Group.Refused may return something else. It must not
	// block.
	OnChange func()
	// OnConnLost is called when a broker ended a connection on which records left with
	// acks=0 by an override. Some may be lost, and more will be until the client finds
	// the new leader: force a metadata refresh. It must not block.
	OnConnLost func()
	// OnPanic receives a panic of the application's connection on a goroutine of this package.
	OnPanic panics.Handler
}

// Overrides are the overrides of one client. Its connections share them.
type Overrides struct {
	Group Group

	cl         Config
	values     atomic.Pointer[map[string]int32]
	codec      atomic.Pointer[codec] // nil without an override
	beatFailed atomic.Bool           // the last heartbeat that was added

	mu   sync.Mutex
	last map[string]sent // by the last request that has the key's value

	unreadableConns map[*conn]kmsg.Key // open connections, with the request that could not be read
}

// New returns the overrides of a client, none at first.
func New(cl Config) *Overrides {
	o := &Overrides{cl: cl, last: make(map[string]sent), unreadableConns: make(map[*conn]kmsg.Key)}
	o.values.Store(new(map[string]int32))
	o.Group.refused = make(map[int32]time.Time)
	return o
}

// Set replaces the overrides. The keys are those of package dynconfig, and the values
// as dynconfig.Parse returns them. They hold from the next request on. The session
// timeout is for Group.Want.
func (o *Overrides) Set(values map[string]int32) {
	values = maps.Clone(values)
	o.setFetchSizes(*o.values.Load(), values)
	o.values.Store(&values)
	o.mu.Lock()
	maps.DeleteFunc(o.last, func(key string, _ sent) bool { _, ok := values[key]; return !ok })
	o.mu.Unlock()
}

// value returns the override of a key.
func (o *Overrides) value(key string) (int32, bool) {
	v, ok := (*o.values.Load())[key]
	return v, ok
}

// sent is the value that a request carried, and why it is not the override.
type sent struct {
	value int32
	why   string
}

// Why a request does not carry an override.
const (
	UnreadableReason = "this version of kcfg cannot read the client's requests; upgrade kcfg, or the brokers if they are older than Kafka 2.1"
	fixedAcks        = "acks cannot be changed for a producer that is idempotent, transactional or configured with acks=0"
)

// note keeps what a request carried.
func (o *Overrides) note(key string, value int32, why string) {
	o.mu.Lock()
	was, ok := o.last[key]
	o.last[key] = sent{value, why}
	o.mu.Unlock()
	if !ok || was != (sent{value, why}) {
		o.cl.OnChange()
	}
}

// Effective returns the value of a key that the last request carried, and why it is not the
// override. ok is false if no request has carried any since the override was set.
func (o *Overrides) Effective(key string) (value int32, why string, ok bool) {
	if o.isUnreadable(key) {
		return 0, UnreadableReason, false
	}
	o.mu.Lock()
	s, ok := o.last[key]
	o.mu.Unlock()
	g := &o.Group
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case key != dynconfig.SessionTimeout && key != dynconfig.HeartbeatInterval:
		return s.value, s.why, ok
	case g.carried != 0 && !g.member:
		return 0, "the client has left its group", false
	case key == dynconfig.SessionTimeout:
		return g.carried, s.why, g.member
	}
	d := o.interval()
	return int32(d.Milliseconds()), "", !g.lastBeat.IsZero() && (d == o.cl.HeartbeatInterval || !o.beatFailed.Load())
}
