package apply

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Until its first poll has ended, a client cannot know whether it has an override, so it uses safe values: acks=all,
// and one batch per Fetch. They travel like overrides, but Status and the hooks do not list them as such.
//
// The first Produce also waits briefly for the poll, and neither measure is enough alone. The poll can outlast any wait
// that a producer can afford, as during an election. And with acks=all, a producer without an override would stall for
// seconds at each start while a follower is down.
const (
	maxProduceWait = 250 * time.Millisecond
	// maxSafeTime counts from the first request that carries a safe value, because a producer can be quiet for long.
	maxSafeTime = 20 * time.Second

	safeValueReason = "the client uses this value until its first poll for overrides has ended"
)

// start holds the safe values of one client. It is safe for concurrent use.
type start struct {
	values  map[string]int32
	maxWait time.Duration

	firstProduce, firstFetch atomic.Pointer[time.Time]

	waitEnded chan struct{}
	endWait   func()
}

func newStart(cl *kgo.Client, accepts []string) *start {
	s := &start{values: make(map[string]int32), waitEnded: make(chan struct{})}
	s.endWait = sync.OnceFunc(func() { close(s.waitEnded) })
	// Only acks=1 can be raised, and kgo allows it only without idempotence.
	if slices.Contains(accepts, dynconfig.Acks) && kgox.Option[kgo.Acks](cl, kgo.RequiredAcks) == kgo.LeaderAck() {
		s.values[dynconfig.Acks] = -1
		// The wait uses up part of kgo's deadline for the write.
		s.maxWait = min(maxProduceWait, kgox.Option[time.Duration](cl, kgo.RequestTimeoutOverhead)/2)
	}
	acceptsSizes := slices.Contains(accepts, dynconfig.FetchMaxBytes) || slices.Contains(accepts, dynconfig.MaxPartitionFetchBytes)
	if acceptsSizes && kgox.Option[string](cl, kgo.ShareGroup) == "" {
		s.values[dynconfig.FetchMaxBytes] = 1 // brokers always return one batch
		s.values[dynconfig.MaxPartitionFetchBytes] = 1
	}
	return s
}

// beforeRequest implements override.Config.BeforeRequest. A Fetch never waits, because one goroutine of kgo writes all
// requests for a broker, including heartbeats and commits.
func (s *start) beforeRequest(key kmsg.Key) {
	select {
	case <-s.waitEnded:
		return
	default:
	}
	now := time.Now()
	if key == kmsg.Fetch {
		s.firstFetch.CompareAndSwap(nil, &now)
		return
	}
	s.firstProduce.CompareAndSwap(nil, &now)
	if wait := s.firstProduce.Load().Add(s.maxWait).Sub(now); wait > 0 { // requests to several brokers share one wait
		select {
		case <-s.waitEnded:
		case <-time.After(wait):
		}
	}
}

// valuesAt returns the safe values that have not expired, and when the next one expires, if that is known.
func (s *start) valuesAt(now time.Time) (values map[string]int32, next time.Time) {
	values = maps.Clone(s.values)
	for key := range s.values {
		first := s.firstFetch.Load()
		if key == dynconfig.Acks {
			first = s.firstProduce.Load()
		}
		if first == nil {
			continue
		}
		if end := first.Add(maxSafeTime); now.Before(end) {
			next = timex.FirstAfter(now, next, end)
		} else {
			delete(values, key)
		}
	}
	return values, next
}

// AwaitsFirstPoll reports whether a client uses safe values until its first poll has ended. kind is called only if it
// matters, because it reads many options while New waits.
func (c *Client) AwaitsFirstPoll(kind func() pushconfig.Kind) bool {
	return c.start.values[dynconfig.Acks] != 0 || c.start.values[dynconfig.FetchMaxBytes] != 0 && kind().Has(pushconfig.Consumer)
}

// EndWait releases the first Produce. Apply calls it once the request would carry the result of the first poll.
func (c *Client) EndWait() { c.start.endWait() }

// EndStart makes the next Apply drop the safe values, and reports whether that is news.
func (a *Applier) EndStart() (isNews bool) {
	isNews, a.hasStarted = !a.hasStarted, true
	return isNews
}

// applyWithoutOverrides is Apply for a client that has never had an override.
func (a *Applier) applyWithoutOverrides(now time.Time) (r Result) {
	var values map[string]int32
	if !a.hasStarted {
		values, r.Next = a.client.start.valuesAt(now)
	}
	a.client.Overrides.Set(values)
	if len(values) == 0 {
		return r
	}
	r.AreSafeValues = true
	configured := a.describer.Configured()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if value, _, isSent := a.client.Overrides.Effective(key); isSent && configured[key] != "" {
			r.States = append(r.States, pushconfig.Override{
				Key: key, State: pushconfig.Pending, InForce: dynconfig.Text(key, value), Own: configured[key], Reason: safeValueReason,
			})
		}
	}
	return r
}
