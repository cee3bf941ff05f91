//go:build synctests

package promises

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

const (
	topic      = "orders"
	partitions = 6
	interval   = 20 * time.Second
	// settle is enough for a look, a forced join, the end of a session and slow revokes.
	settle = 3 * time.Minute
)

// The modes of a run.
const (
	bare     = "bare kgo"
	reporter = "Reporter"
	managed  = "client.New"
	operated = "client.New with overrides"
)

// world is one run of a situation.
type world struct {
	*testing.T
	situation
	observer
	mode string
	hook *client.Reporter

	network     memnet.Network
	home, other *kfake.Cluster // the other one has no topics of kcfg
	kafka       *kadm.Client
	admin       *client.Admin

	members   []member
	started   int
	traveler  member // moves between the clusters
	away      atomic.Bool
	green     atomic.Bool // the user is green, and not blue
	denied    bool        // the users have no rights on the topics of kcfg
	wasDenied bool
	suspended bool
	set       map[dynconfig.Target]string // what the operator has set
}

type member struct {
	*kgo.Client
	id     string
	status func() client.Status // nil without client.New
}

func newWorld(t *testing.T, s situation, mode string) *world {
	t.Helper()
	w := &world{T: t, situation: s, mode: mode, hook: client.NewReporter(), set: make(map[dynconfig.Target]string)}
	w.fields, w.requests, w.partitions = make(map[string]string), make(map[kmsg.Key]int), make(map[string]int)
	w.home, w.other = w.cluster("home"), w.cluster("other")
	cl, err := kgo.NewClient(w.login(func() string { return "operator" }), kgo.SeedBrokers(w.home.ListenAddrs()...), kgo.Dialer(w.network.DialContext))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	w.kafka = kadm.NewClient(cl)
	w.admin, err = client.NewAdmin(cl)
	require.NoError(t, err)
	_, err = w.admin.Setup(t.Context(), client.Setup{Interval: interval})
	require.NoError(t, err)
	if w.sasl {
		_, err = w.kafka.CreateACLs(t.Context(), acls().Allow("User:*").AllowHosts("*").Topics("*").Groups("*").TransactionalIDs("*").Clusters())
		require.NoError(t, err)
	}
	w.traveler = w.connect("traveler", false, append(w.base(), kgo.MetadataMaxAge(interval), kgo.ConnIdleTimeout(time.Second),
		kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if w.away.Load() != slices.Contains(w.other.ListenAddrs(), host) {
				host = "gone:0"
			}
			return w.network.DialContext(ctx, network, host)
		})))
	return w
}

func acls() *kadm.ACLBuilder {
	return kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)
}

func (w *world) cluster(id string) *kfake.Cluster {
	opts := []kfake.Opt{kfake.ClusterID(id), kfake.NumBrokers(2), kfake.SeedTopics(partitions, topic), kfake.ListenFn(w.network.Listen)}
	if w.brokers != "newest" {
		opts = append(opts, kfake.MaxVersions(kversion.FromString(w.brokers)))
	}
	if w.sasl {
		opts = append(opts, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "operator", "p"), kfake.User("PLAIN", "blue", "p"), kfake.User("PLAIN", "green", "p"))
	}
	c, err := kfake.NewCluster(opts...)
	require.NoError(w, err)
	w.Cleanup(c.Close)
	for p := range int32(partitions) {
		require.NoError(w, c.MoveTopicPartition(topic, p, p%2))
	}
	return c
}

func (w *world) user() string {
	switch {
	case !w.sasl:
		return "ANONYMOUS"
	case w.green.Load():
		return "green"
	}
	return "blue"
}

func (w *world) login(user func() string) kgo.Opt {
	if !w.sasl {
		return kgo.SASL()
	}
	return kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) { return plain.Auth{User: user(), Pass: "p"}, nil }))
}

// base returns how clients connect.
func (w *world) base() []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(w.home.ListenAddrs()...), w.login(w.user), kgo.WithHooks(&w.observer), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := w.network.DialContext(ctx, network, host)
		return &tap{Conn: conn, o: &w.observer}, err
	})}
	if w.mode == reporter {
		opts = append(opts, kgo.WithHooks(w.hook))
	}
	return opts
}

// connect makes a client. kgo makes a clone.
func (w *world) connect(id string, clone bool, opts []kgo.Opt) (m member) {
	m.id, opts = id, append(opts, kgo.ClientID(id))
	if clone || w.mode == bare || w.mode == reporter {
		cl, err := kgo.NewClient(opts...)
		require.NoError(w, err)
		m.Client = cl
	} else {
		cl, err := client.New(opts, client.MinAcks(client.NoAck))
		require.NoError(w, err)
		m.Client, m.status = cl.Client, cl.Status
	}
	w.Cleanup(m.Close)
	return m
}

// start adds a member, which consumes until it is closed.
func (w *world) start(clone bool, opts []kgo.Opt) {
	w.started++
	id := fmt.Sprint("member-", w.started)
	if w.producer == "transactional" {
		opts = append(opts, kgo.TransactionalID(id))
	}
	if w.inGroup() && w.static {
		opts = append(opts, kgo.InstanceID(id))
	}
	if w.inGroup() {
		opts = append(opts, kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, got map[string][]int32) {
			w.note(func() { w.partitions[id] += len(got[topic]) })
		}), kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
			if w.note(func() { w.partitions[id] -= len(gone[topic]) }); len(gone) > 0 {
				time.Sleep(w.revoke)
			}
		}), kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {
			w.problem(id, errors.New("partitions were lost"))
		}))
	}
	m := w.connect(id, clone, opts)
	w.members = append(w.members, m)
	go func() {
		for fs := m.PollFetches(context.Background()); !fs.IsClientClosed(); fs = m.PollFetches(context.Background()) {
			w.problem(id, fs.Err())
			fs.EachRecord(func(r *kgo.Record) { w.note(func() { w.records = append(w.records, string(r.Value)) }) })
			if w.inGroup() {
				w.problem(id, m.CommitUncommittedOffsets(context.Background()))
			}
		}
	}()
}
