//go:build synctests

package client_test

import (
	"bytes"
	"context"
	"maps"
	"math/rand/v2"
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
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// This file checks the outcome of the recovery tests at the broker.

// outputTopic receives the records of the tests. No client consumes it.
const outputTopic = "out"

// longestSessionTimeout bounds how long a killed member can delay a rebalance in the recovery tests.
const longestSessionTimeout = 2 * minute

// randomOverrides returns values that differ from those of leaderAckProducer and of kgo's defaults.
func randomOverrides(r *rand.Rand) map[string]string {
	return map[string]string{
		dynconfig.Acks:            "all",
		dynconfig.CompressionType: []string{"gzip", "lz4"}[r.IntN(2)],
		sessionKey:                strconv.Itoa(1000 * (50 + r.IntN(70))),
	}
}

func leaderAckProducer() []kgo.Opt {
	return []kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()}
}

// topicsOnlyBalancer is an application's own balancer, whose join metadata never changes.
type topicsOnlyBalancer struct{ kgo.GroupBalancer }

func (topicsOnlyBalancer) JoinGroupMetadata(topics []string, _ map[string][]int32, _ int32) []byte {
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Topics = topics
	return metadata.AppendTo(nil)
}

func ownBalancer() kgo.Opt { return kgo.Balancers(topicsOnlyBalancer{kgo.RoundRobinBalancer()}) }

// mutedDialer returns a dialer whose connections discard all writes while muted is set.
func mutedDialer(dial kgox.DialFunc, muted *atomic.Bool) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return mutedConn{conn, muted}, nil
	})
}

type mutedConn struct {
	net.Conn
	muted *atomic.Bool
}

func (c mutedConn) Write(b []byte) (int, error) {
	if c.muted.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// produced is what a Produce request carried.
type produced struct{ acks, codec string }

// brokerView records what the brokers receive.
type brokerView struct {
	fake *kfake.Cluster

	mu            sync.Mutex
	produced      []produced           // to outputTopic
	lastHeartbeat map[string]time.Time // by member ID
}

func watchBroker(fake *kfake.Cluster) *brokerView {
	v := &brokerView{fake: fake, lastHeartbeat: make(map[string]time.Time)}
	id := fake.TopicInfo(outputTopic).TopicID
	fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		v.mu.Lock()
		defer v.mu.Unlock()
		switch req := r.(type) {
		case *kmsg.HeartbeatRequest:
			v.lastHeartbeat[req.MemberID] = time.Now()
		case *kmsg.ProduceRequest:
			var batch kmsg.RecordBatch
			if topic := req.Topics[0]; (topic.TopicID == id || topic.Topic == outputTopic) && batch.ReadFrom(topic.Partitions[0].Records) == nil {
				const codecBits = 7
				v.produced = append(v.produced, produced{
					acks:  dynconfig.Text(dynconfig.Acks, int32(req.Acks)),
					codec: dynconfig.Text(dynconfig.CompressionType, int32(batch.Attributes&codecBits)),
				})
			}
		}
		return nil, nil, false
	})
	return v
}

// produce sends one record, and returns what its request carried.
func (v *brokerView) produce(t *testing.T, cl *client.Client) produced {
	t.Helper()
	require.NoError(t, cl.ProduceSync(t.Context(), outputRecord()).FirstErr())
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.produced[len(v.produced)-1]
}

func outputRecord() *kgo.Record {
	return &kgo.Record{Topic: outputTopic, Value: bytes.Repeat([]byte("compressible"), 100)}
}

// enforcedTimeouts waits until the coordinator has evicted the members, which must be muted. It returns how
// long after its last heartbeat each member was evicted.
func (v *brokerView) enforcedTimeouts(t *testing.T, members ...*client.Client) map[*client.Client]time.Duration {
	t.Helper()
	ids := make(map[*client.Client]string)
	for _, cl := range members {
		ids[cl], _ = cl.GroupMetadata()
	}
	timeouts := make(map[*client.Client]time.Duration)
	for start := time.Now(); len(ids) > 0; time.Sleep(time.Second) {
		require.Less(t, time.Since(start), 2*longestSessionTimeout, "a muted member is not evicted")
		maps.DeleteFunc(ids, func(cl *client.Client, id string) bool {
			group := v.fake.GroupInfo(kgox.Option[string](cl.Client, kgo.ConsumerGroup))
			if group != nil && slices.ContainsFunc(group.Members, func(m kfake.GroupMember) bool { return m.MemberID == id }) {
				return false
			}
			v.mu.Lock()
			defer v.mu.Unlock()
			timeouts[cl] = time.Since(v.lastHeartbeat[id])
			return true
		})
	}
	return timeouts
}

// application is a client that a test starts and restarts.
type application struct {
	name     string
	opts     []kgo.Opt
	group    string
	produces bool

	cl    *client.Client
	muted *atomic.Bool // of cl
}

// testFleet has one application of every shape.
type testFleet struct {
	t      *testing.T
	r      *rand.Rand
	broker *brokerView
	opts   []kgo.Opt
	dial   kgox.DialFunc
	apps   []*application
}

func newTestFleet(t *testing.T, r *rand.Rand, fake *kfake.Cluster, opts []kgo.Opt, dial kgox.DialFunc) *testFleet {
	t.Helper()
	f := &testFleet{t: t, r: r, broker: watchBroker(fake), opts: opts, dial: dial, apps: []*application{
		{name: "producer", produces: true},
		{name: "consumer", group: "g"},
		{name: "both", group: "g", produces: true},
		{name: "static", group: "g", opts: []kgo.Opt{kgo.InstanceID("static")}},
		{name: "own balancer", group: "own", opts: []kgo.Opt{ownBalancer()}},
		{name: "static with own balancer", group: "own", opts: []kgo.Opt{ownBalancer(), kgo.InstanceID("own")}},
	}}
	if r.IntN(2) == 0 { // a leader that never has the override
		newKgoClient(t, opts, memberOpts("own"), []kgo.Opt{kgo.Dialer(dial), ownBalancer()})
		time.Sleep(5 * time.Second)
	}
	return f
}

// memberOpts returns options under which only the session timeout ends a membership.
func memberOpts(group string) []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.FetchMaxWait(10 * minute),
		kgo.HeartbeatInterval(15 * time.Second), kgo.RebalanceTimeout(2 * longestSessionTimeout),
	}
}

func (f *testFleet) startAll() {
	for _, app := range f.apps {
		f.start(app)
	}
}

func (f *testFleet) start(app *application) {
	app.muted = new(atomic.Bool)
	opts := slices.Concat(f.opts, leaderAckProducer(), app.opts, []kgo.Opt{kgo.ClientID(app.name), mutedDialer(f.dial, app.muted)})
	if app.group != "" {
		opts = append(opts, memberOpts(app.group)...)
	}
	cl, err := client.New(opts, acceptAll())
	require.NoError(f.t, err)
	f.t.Cleanup(cl.Close)
	app.cl = cl
	if app.group == "" || app.produces && f.r.IntN(2) == 0 { // otherwise, requireOutcome sends the first record
		cl.Produce(context.Background(), outputRecord(), nil)
	}
}

// restart closes or kills a random application, and starts it again.
func (f *testFleet) restart() {
	app := f.apps[f.r.IntN(len(f.apps))]
	if app.cl == nil {
		return
	}
	app.muted.Store(f.r.IntN(2) == 0)
	app.cl.Close()
	f.start(app)
}

// longestInterval returns the longest interval that a client has read.
func (f *testFleet) longestInterval() (longest time.Duration) {
	for _, app := range f.apps {
		longest = max(longest, app.cl.Status().Interval)
	}
	return longest
}

// requireOutcome checks that every client has polled, and that the brokers then see the stored values.
// rejoinWait is the documented wait between a poll and the rejoin.
func (f *testFleet) requireOutcome(stored map[string]string, rejoinWait time.Duration) {
	t := f.t
	var members []*client.Client
	for _, app := range f.apps {
		require.NoError(t, app.cl.Status().Err, app.name)
		require.NoError(t, app.cl.Status().PollErr, app.name)
		if app.group != "" {
			members = append(members, app.cl)
		}
	}
	for _, app := range f.apps {
		require.NoError(t, app.cl.Flush(t.Context()))
	}
	for _, app := range f.apps {
		if app.produces {
			require.Equal(t, produced{stored[dynconfig.Acks], stored[dynconfig.CompressionType]}, f.broker.produce(t, app.cl), app.name)
		}
	}

	time.Sleep(rejoinWait + longestSessionTimeout)
	generations := func() [2]int32 {
		return [2]int32{f.broker.fake.GroupInfo("g").Epoch, f.broker.fake.GroupInfo("own").Epoch}
	}
	settled := generations()
	confirmed := make(map[*client.Client]bool)
	for _, app := range f.apps[1:] {
		o, _ := app.cl.Status().Override(sessionKey)
		require.Equal(t, "applied "+stored[sessionKey], stateOf(app.cl, sessionKey), "%s: %s", app.name, o.Reason)
		confirmed[app.cl] = !strings.HasPrefix(o.Reason, "unconfirmed")
		require.True(t, confirmed[app.cl] || app.group == "own", "%s: %s", app.name, o.Reason)
	}
	time.Sleep(time.Hour)
	require.Equal(t, settled, generations())

	for _, app := range f.apps {
		app.muted.Store(true)
	}
	want, err := time.ParseDuration(stored[sessionKey] + "ms")
	require.NoError(t, err)
	retryTimeouts := make(map[*client.Client]time.Duration)
	for _, cl := range members {
		retryTimeouts[cl] = retryTimeoutFor(cl.Client, kmsg.Heartbeat)
	}
	for cl, enforced := range f.broker.enforcedTimeouts(t, members...) {
		name := cl.OptValue(kgo.ClientID)
		assert.LessOrEqual(t, retryTimeouts[cl], enforced, "%s keeps its partitions after its eviction", name)
		if confirmed[cl] {
			assert.InDelta(t, want.Seconds(), enforced.Seconds(), 1, name)
		}
	}
}
