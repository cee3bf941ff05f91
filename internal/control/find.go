package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// route is how to talk with a cluster. It does not change: Find makes another one.
type route struct {
	Identity           // for which it was found
	at       time.Time // when

	reports, overrides *topic // nil if it is not set up

	addr           string // of a broker with the RPCs
	push, describe bool   // which of them it has
}

func (r *route) transport() Transport {
	switch {
	case r.reports != nil || r.overrides != nil:
		return Topics
	case r.push || r.describe:
		return RPC
	}
	return Auto
}

const (
	// lookAgain is how long a route is used if nothing fails.
	lookAgain = time.Hour
	// tries is how many brokers are asked before a visit gives up.
	tries = 3
	// nextBrokerDelay is how long find waits for a broker before it also asks the next one.
	nextBrokerDelay = 2 * time.Second
)

// Discover finds out how to talk with the cluster, unless that is known. Set again after an error:
// brokers come and go, and topics move. The error is a *cfgerrors.NotSetUpError for a cluster
// with neither topics nor RPCs.
func (v *Session) Discover(ctx context.Context, again bool) error {
	if r := v.found; !again && !v.failed && r.transport() != Auto && r.Identity == v.Identity() && time.Since(r.at) < lookAgain {
		return nil
	}
	r, err := v.find(ctx)
	if err != nil {
		return err
	}
	if v.route.Swap(r).Cluster != r.Cluster {
		v.interval.Store(0)
		v.rpc.throttledUntil.Store(0)
	}
	if v.found, v.fresh, v.failed = r, true, false; r.transport() == Auto {
		return &cfgerrors.NotSetUpError{Topic: v.cfg.Names.Reports, Reason: "not found or not authorized; check your ACLs and topics prefix, or run kcfg setup (after kcfg restore FILE, if overrides were lost)", Missing: true}
	}
	return nil
}

// ErrNoBroker is in the error of Find if each broker that it asked has failed.
var ErrNoBroker = errors.New("no broker could be queried")

// find asks brokers until one has something for us. In a rolling upgrade only some have the RPCs.
// Slow requests overlap, so that an unreachable broker does not use up the deadline.
func (v *Session) find(ctx context.Context) (found *route, err error) {
	type result struct {
		route *route
		err   error
	}
	results := make(chan result, tries)
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	_, brokers := v.brokers()
	brokers = brokers[:min(tries, len(brokers))]
	for unanswered := len(brokers); unanswered > 0; {
		var askNext <-chan time.Time
		if len(brokers) > 0 {
			addr := brokers[0]
			brokers = brokers[1:]
			askNext = time.After(nextBrokerDelay)
			requests.Go(func() {
				r, err := v.findAt(ctx, addr)
				results <- result{r, err}
			})
		}
		select {
		case <-askNext:
		case got := <-results:
			if got.err == nil && got.route.transport() != Auto {
				return got.route, nil
			}
			unanswered--
			found = cmp.Or(got.route, found)
			if !cfgerrors.Final(err) { // a refusal says more than a dead broker
				err = got.err
			}
		}
	}
	if found == nil {
		return nil, fmt.Errorf("%w: %w", ErrNoBroker, err)
	}
	return found, nil
}

// findAt asks one broker.
func (v *Session) findAt(ctx context.Context, addr string) (_ *route, err error) {
	defer v.cfg.OnPanic.Recover("a metadata request", &err)
	to, err := v.at(addr, describeRPC) // which may use the connection next
	if err != nil {
		return nil, err
	}
	var names []string
	if v.cfg.Transport != RPC {
		names = []string{v.cfg.Names.Reports, v.cfg.Names.Overrides}
	}
	cluster, topics, err := ask(ctx, to, names...)
	if err != nil && !errors.Is(err, kerr.InvalidRequest) { // a client id that is too long: the RPCs say so
		return nil, err
	}
	r := &route{Identity: Identity{cluster, v.User()}, at: time.Now(), addr: addr}
	if len(topics) > 0 {
		r.reports, r.overrides = topics[0], topics[1]
	}
	// Overrides, and above all a suspension, must not depend on the reports topic.
	if required := cmp.Or(r.overrides, r.reports); required != nil && required.err != nil {
		return nil, required.err
	}
	if r.transport() == Auto && v.cfg.Transport != Topics {
		if r.push, r.describe, err = v.speaks(ctx, to); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// speaks returns which of our RPCs a broker has. Their keys alone are no proof: it must
// name our feature too.
func (c *Control) speaks(ctx context.Context, to kmsg.Requestor) (push, describe bool, err error) {
	p, req := c.cfg.Protocol, kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = Software(c.cfg.Client)
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return false, false, fmt.Errorf("ApiVersions: %w", err)
	}
	if !slices.ContainsFunc(resp.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
		return f.Name == p.Feature && f.MinVersion <= p.FeatureLevel && p.FeatureLevel <= f.MaxVersion
	}) {
		return false, false, nil
	}
	for _, k := range resp.ApiKeys {
		push = push || k.ApiKey == p.PushConfigKey
		describe = describe || k.ApiKey == p.DescribeClientConfigsKey
	}
	return push, describe, nil
}
