package e2e

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The test only tells these two session timeouts apart, so each measurement may be off by margin.
const (
	shortSession = 10 * time.Second
	longSession  = 36 * time.Second
	margin       = (longSession - shortSession) / 2

	evictionPrefix = "eviction."
)

// evictionCase is the history of a member before it is cut off from the broker.
type evictionCase struct {
	name          string
	configured    time.Duration
	first, second time.Duration // the override before and after the member joins; zero for none
	restarts      bool          // the member restarts to get the second override
	opts          []kgo.Opt
}

// testEvictions cuts members off from their coordinator. It compares when the coordinator evicts each member
// with what kcfg reported, and how long the member then keeps its partitions with plain kgo.
func (b *broker) testEvictions(t *testing.T) {
	t.Parallel()
	operator, err := admin.New(b.kafka, admin.TopicsPrefix(evictionPrefix))
	require.NoError(t, err)
	_, err = operator.Setup(t.Context(), admin.Setup{Interval: 2 * time.Second})
	require.NoError(t, err)
	require.NoError(t, b.AwaitTopic(t.Context(), evictionPrefix+"_kcfg_clients"))
	require.NoError(t, b.AwaitTopic(t.Context(), evictionPrefix+"_kcfg_dynamic_configs"))
	var mu sync.Mutex // concurrent changes would fence each other
	override := func(t *testing.T, clientID string, timeout time.Duration) {
		t.Helper()
		a := admin.Alteration{Entity: dynconfig.User("ANONYMOUS").Client(clientID), Delete: []string{dynconfig.SessionTimeout}}
		if timeout != 0 {
			a = admin.Alteration{Entity: a.Entity, Set: map[string]string{dynconfig.SessionTimeout: millis(timeout)}}
		}
		mu.Lock()
		defer mu.Unlock()
		_, err := operator.AlterOverrides(t.Context(), admin.Change{}, a)
		require.NoError(t, err)
	}

	static := []kgo.Opt{kgo.InstanceID("static")}
	var plain eviction    // with shortSession
	var withKcfg sync.Map // by case
	// After the subtests, check the members that the coordinator evicted early. Only those can have retried
	// for too long, because no member retries for longer than longSession.
	t.Cleanup(func() {
		for name, value := range withKcfg.Range {
			if got := value.(eviction); got.enforced() == shortSession {
				assert.Less(t, got.overlap(), plain.overlap()+margin, "%s: time with two owners", name)
			}
		}
	})
	for _, timeout := range []time.Duration{shortSession, longSession} {
		t.Run("plain kgo "+timeout.String(), func(t *testing.T) {
			t.Parallel()
			m := b.newMember(t, "plain-"+timeout.String(), timeout)
			b.newBareClient(t, m.opts...)
			got := m.cutOff(t)
			assert.Equal(t, timeout, got.enforced())
			if timeout == shortSession {
				plain = got
			}
		})
	}
	for _, c := range []evictionCase{
		{name: "first-join", configured: shortSession, first: longSession, second: longSession},
		{name: "shorter", configured: longSession, second: shortSession},
		{name: "longer", configured: shortSession, second: longSession},
		{name: "removed", configured: longSession, first: shortSession},
		{name: "old-requests", configured: longSession, second: shortSession, opts: []kgo.Opt{kgo.MaxVersions(kversion.V2_8_0())}},
		{name: "static", configured: shortSession, second: longSession, opts: static},
		{name: "static-restart", configured: shortSession, second: longSession, restarts: true, opts: static},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := b.newMember(t, c.name, c.configured)
			reported := b.prepareMember(t, c, m, func(timeout time.Duration) { override(t, c.name, timeout) })
			t.Logf("reported %s %s %q", reported.State, reported.InForce, reported.Reason)
			got := m.cutOff(t)
			withKcfg.Store(c.name, got)
			if !strings.Contains(reported.Reason, "unconfirmed") {
				assert.Equal(t, millis(got.enforced()), reported.InForce)
			}
			state, reason := b.laterChange()
			switch {
			case c.first == c.second || reason == "":
				assert.Empty(t, reported.Reason)
			case c.restarts:
				assert.Contains(t, reported.Reason, "unconfirmed")
			default:
				assert.Equal(t, state, reported.State)
				assert.Contains(t, reported.Reason, reason)
			}
		})
	}
}

// prepareMember plays the history of a case, and returns the state that kcfg then reports.
func (b *broker) prepareMember(t *testing.T, c evictionCase, m *member, override func(time.Duration)) pushconfig.Override {
	t.Helper()
	if c.first != 0 {
		override(c.first)
	}
	start := func() *client.Client {
		// Subscribe only after a poll, because the first join does not wait for a slow poll.
		cl := b.newClient(t, slices.Concat(m.opts, c.opts, []kgo.Opt{kgo.ConsumeTopics()}),
			client.TopicsPrefix(evictionPrefix), client.Principal("ANONYMOUS"))
		eventually(t, "the member polls", func() bool { return cl.Ping(t.Context()) == nil && cl.Refresh(t.Context()) == nil })
		cl.AddConsumeTopics("orders")
		m.awaitStable(t)
		return cl
	}
	cl := start()
	if c.second != c.first {
		override(c.second)
	}
	if c.restarts {
		cl.Close()
		cl = start()
	}
	eventually(t, "the member polls", func() bool { return cl.Refresh(t.Context()) == nil })
	state := func() pushconfig.Override {
		if o, ok := cl.Status().Override(dynconfig.SessionTimeout); ok {
			return o
		}
		return pushconfig.Override{InForce: millis(c.configured)}
	}
	eventually(t, "the member rejoins", func() bool { return !strings.HasPrefix(state().Reason, "waiting") })
	if state().State == pushconfig.Pending {
		cl.ForceRebalance() // shows that kcfg loses nothing by not rejoining
	}
	m.awaitStable(t)
	return state()
}

func millis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// member observes one member of a group whose name is also the member's client ID.
type member struct {
	name  string
	opts  []kgo.Opt
	admin *kadm.Client

	isCutOff   atomic.Bool
	heartbeats atomic.Int32 // the number of responses
	lostAt     atomic.Pointer[time.Time]
}

// newMember starts a group with a plain leader, and returns the observer and options for a second member.
func (b *broker) newMember(t *testing.T, name string, timeout time.Duration) *member {
	t.Helper()
	group := []kgo.Opt{
		kgo.ConsumerGroup(name), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(500 * time.Millisecond), kgo.MetadataMinAge(500 * time.Millisecond),
	}
	leader := b.newBareClient(t, group...)
	eventually(t, "the leader joins", func() bool { _, generation := leader.GroupMetadata(); return generation > 0 })
	m := &member{name: name, admin: kadm.NewClient(b.kafka)}
	m.opts = slices.Concat(group, []kgo.Opt{
		kgo.ClientID(name), kgo.SessionTimeout(timeout), kgo.WithHooks(m),
		kgo.RequestTimeoutOverhead(4 * time.Second), kgo.RebalanceTimeout(20 * time.Second), // limit the wait for a dropped request
		kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {
			if m.isCutOff.Load() {
				m.lostAt.CompareAndSwap(nil, new(time.Now()))
			}
		}),
		kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, host)
			if err != nil {
				return nil, err
			}
			return lossyConn{conn, &m.isCutOff}, nil
		}),
	})
	return m
}

// lossyConn drops what is written while isCutOff is set.
type lossyConn struct {
	net.Conn
	isCutOff *atomic.Bool
}

func (c lossyConn) Write(b []byte) (int, error) {
	if c.isCutOff.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (m *member) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Heartbeat.Int16() {
		m.heartbeats.Add(1)
	}
}

// describe asks the coordinator whether the group is stable and contains the member.
func (m *member) describe(ctx context.Context) (isStable, isMember bool, err error) {
	groups, err := m.admin.DescribeGroups(ctx, m.name)
	if err != nil {
		return false, false, err
	}
	g := groups[m.name]
	return g.State == "Stable", slices.ContainsFunc(g.Members, func(d kadm.DescribedGroupMember) bool { return d.ClientID == m.name }), g.Err
}

// awaitStable waits until the member has sent several more heartbeats and is in a stable group.
func (m *member) awaitStable(t *testing.T) {
	t.Helper()
	before := m.heartbeats.Load()
	eventually(t, "the group is stable", func() bool {
		if m.heartbeats.Load() < before+4 {
			return false
		}
		isStable, isMember, err := m.describe(t.Context())
		return err == nil && isStable && isMember
	})
}

// eviction says how long after a member was cut off the coordinator evicted it, and kgo gave up its partitions.
type eviction struct{ evicted, lost time.Duration }

// enforced returns the session timeout that is closest to the observed eviction.
func (e eviction) enforced() time.Duration {
	if e.evicted < shortSession+margin {
		return shortSession
	}
	return longSession
}

// overlap returns how long the member kept partitions that the coordinator could give to another member.
func (e eviction) overlap() time.Duration { return max(0, e.lost-e.evicted) }

// cutOff drops the member's requests until the coordinator has evicted it and it has given up its partitions.
func (m *member) cutOff(t *testing.T) (e eviction) {
	t.Helper()
	m.awaitStable(t)
	start := time.Now()
	m.isCutOff.Store(true)
	defer m.isCutOff.Store(false)
	eventually(t, "the coordinator evicts the member", func() bool {
		_, isMember, err := m.describe(t.Context())
		return err == nil && !isMember
	})
	e.evicted = time.Since(start)
	eventually(t, "the member gives up its partitions", func() bool { return m.lostAt.Load() != nil })
	e.lost = m.lostAt.Load().Sub(start)
	t.Logf("evicted after %v, gave up its partitions after %v", e.evicted.Round(time.Second), e.lost.Round(time.Second))
	return e
}
