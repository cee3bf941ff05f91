package agent

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

const (
	nextSeedDelay         = 2 * time.Second
	metadataCheckInterval = 50 * time.Millisecond
)

// seedResult is the result of a Metadata request, or of an attempt to connect that has failed.
type seedResult struct {
	seed   kgo.BrokerMetadata
	err    error
	isDown bool // the dial failed, or the seed dropped the connection
}

// loadMetadata sends Metadata requests through the application's client, which passes each to its next seed. Another
// request follows if a seed is slow or down. Any other failure ends all requests, because kgo's own retries
// would pile up failed authentications. Only Close waits for a request, which may be queued behind the application's.
func (s *syncer) loadMetadata(ctx context.Context, session *control.Session) error {
	ctx, cancel := context.WithCancel(kgox.MarkAsKcfg(ctx))
	defer func() { cancel() }() //nolint:gocritic // cancel may be replaced below
	results := make(chan seedResult)
	send := func(r seedResult) {
		select {
		case results <- r:
		case <-ctx.Done():
		}
	}
	s.connectFailed.Store(&send)
	defer s.connectFailed.CompareAndSwap(&send, nil)
	ask := func() {
		var r kgo.ResponseShard
		// kgo panics until NewClient has returned. Unlike OnPanic, OnConnPanic lets a later sync clear the error.
		err := s.log.OnConnPanic.Call("a metadata request", func() error {
			r = s.cl.RequestSharded(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})[0]
			return r.Err
		})
		send(seedResult{seed: r.Meta, err: err})
	}
	s.workers.Go(ask)
	slow, check := time.Tick(nextSeedDelay), time.Tick(metadataCheckInterval)
	// In TLS 1.2, a refused certificate fails the dial, so other seeds are tried. It explains more than a dead one among them.
	var refusal error
	for down := make(map[int32]bool); ; {
		select {
		case r := <-results:
			if control.IsCertificateRefused(r.err) {
				refusal = r.err
			}
			switch {
			case r.err == nil:
				session.AskFirst(r.seed) // a dead seed may be among the brokers too
				return nil
			case down[r.seed.NodeID]: // both the hook and the request report the failure
			case !r.isDown || len(down) == len(s.cl.SeedBrokers())-1:
				return control.MoreTelling(refusal, r.err)
			default:
				if down[r.seed.NodeID] = true; len(down) == 1 { // unlike a request, Ping tries every seed without a backoff
					s.workers.Go(func() { send(seedResult{err: s.cl.Ping(ctx)}) })
				}
			}
		case <-slow:
			s.workers.Go(ask)
		case <-check: // a consumer loads metadata by itself, perhaps from a faster seed, and kgo has no hook for that
			if b := s.lastConnected.Load(); b != nil && s.hasMetadata() {
				session.AskFirst(*b)
				cancel = func() {} // our request ends with the sync, or the application's hooks would see a healthy dial fail
				return nil
			}
		case <-ctx.Done():
			return control.MoreTelling(refusal, context.Cause(ctx))
		}
	}
}
