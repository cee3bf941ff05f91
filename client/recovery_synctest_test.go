//go:build synctests

package client_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/internal/wire"
)

var (
	recoverySeeds = flag.Uint64("recovery.seeds", 3, "the number of random fault sequences per transport")
	recoveryFrom  = flag.Uint64("recovery.from", 0, "the first seed")
)

// forEachSeed runs test in virtual time with each seed.
func forEachSeed(t *testing.T, test func(*testing.T, *rand.Rand)) {
	t.Helper()
	for i := range testenv.Seeds(*recoverySeeds) {
		seed := *recoveryFrom + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

// securedCluster is a cluster with ACLs, the superuser "ops" and the user "app".
type securedCluster struct {
	*testcluster.Cluster
	ops *kgo.Client

	wrongPassword atomic.Bool
	downBrokers   sync.Map // the addresses that "app" cannot reach
}

// newSecuredCluster starts a cluster that is not set up, and on which "app" has no ACL.
func newSecuredCluster(t *testing.T) *securedCluster {
	t.Helper()
	c := &securedCluster{Cluster: testcluster.New(t, kfake.SeedTopics(1, outputTopic), kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "ops", "p"), kfake.User("PLAIN", "app", "p"))}
	c.ops = c.PlainClient(kgo.Dialer(c.Net.DialContext), kgo.SASL(plain.Auth{User: "ops", Pass: "p"}.AsMechanism()))
	var err error
	c.Admin, err = admin.New(c.ops)
	require.NoError(t, err)
	c.ControlKey(kmsg.SASLAuthenticate.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) { // kfake would only disconnect
		c.KeepControl()
		resp := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		return resp, nil, bytes.HasSuffix(r.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes, []byte("wrong"))
	})
	return c
}

// appOpts returns the options of the user "app". Its kgo client makes no requests on its own.
func (c *securedCluster) appOpts() []kgo.Opt {
	return []kgo.Opt{
		kgo.ClientID("app"), kgo.MetadataMaxAge(time.Hour), kgo.DisableClientMetrics(),
		kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
			if c.wrongPassword.Load() {
				return plain.Auth{User: "app", Pass: "wrong"}, nil
			}
			return plain.Auth{User: "app", Pass: "p"}, nil
		})),
		kgo.Dialer(c.dialAsApp),
	}
}

func (c *securedCluster) dialAsApp(ctx context.Context, network, host string) (net.Conn, error) {
	if down, _ := c.downBrokers.Load(host); down == true {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	return c.Dial(ctx, network, host)
}

// setACL grants or revokes Write on the reports topic, or Read on the overrides topic.
func (c *securedCluster) setACL(topic string, granted bool) {
	operation := map[string]kadm.ACLOperation{reportsTopic: kadm.OpWrite, overridesTopic: kadm.OpRead}[topic]
	acl := kadm.NewACLs().Allow("User:app").AllowHosts().Topics(topic).Operations(operation).ResourcePatternType(kadm.ACLPatternLiteral)
	var err error
	if granted {
		_, err = kadm.NewClient(c.ops).CreateACLs(c.T.Context(), acl)
	} else {
		_, err = kadm.NewClient(c.ops).DeleteACLs(c.T.Context(), acl)
	}
	require.NoError(c.T, err)
}

// toggledFault is a fault that a test turns on and off.
type toggledFault struct {
	name string
	set  func(on bool)
	on   bool
}

// playFaults toggles random faults, some of them before start is called, and finally removes all of them.
func playFaults(t *testing.T, r *rand.Rand, faults []*toggledFault, start func()) {
	t.Helper()
	toggle := func(f *toggledFault) {
		f.on = !f.on
		f.set(f.on)
		t.Logf("%v: %s: %t", time.Now().Format(time.TimeOnly), f.name, f.on)
	}
	for range r.IntN(4) {
		toggle(faults[r.IntN(len(faults))])
	}
	start()
	for range r.IntN(20) {
		time.Sleep(time.Duration(r.ExpFloat64() * float64(minute)))
		toggle(faults[r.IntN(len(faults))])
	}
	for _, i := range r.Perm(len(faults)) {
		if faults[i].on {
			time.Sleep(time.Duration(r.ExpFloat64() * float64(2*minute)))
			toggle(faults[i])
		}
	}
}

// recoverySlack covers the backoff after a first attempt with outdated metadata, and one early report.
const recoverySlack = 5 * time.Second

func TestClientRecoversFromRandomFaultsOnTheTopicsWithinOneInterval(t *testing.T) {
	forEachSeed(t, func(t *testing.T, r *rand.Rand) { //nolint:thelper // the test itself
		c := newSecuredCluster(t)
		acls := kadm.NewACLs().Allow("User:app").AllowHosts().Topics("orders", outputTopic).Groups("g", "own")
		_, err := kadm.NewClient(c.ops).CreateACLs(t.Context(), acls.Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
		require.NoError(t, err)
		faults, setUp := c.topicFaults(r)
		fleet := newTestFleet(t, r, c.Cluster.Cluster, c.Opts(c.appOpts()...), c.dialAsApp)
		playFaults(t, r, append(faults, fleet.faults()...), fleet.startAll)
		stored, interval := setUp()
		// A sync in flight may still fail, after it has read another interval.
		synctest.Wait()
		time.Sleep(fleet.longestInterval() + recoverySlack)

		for _, app := range fleet.apps {
			reports := c.Reports(app.name)
			i := slices.IndexFunc(reports, func(r admin.ClientReport) bool { return r.Instance == app.cl.Status().Instance })
			require.GreaterOrEqual(t, i, 0, "%s has no report", app.name)
			require.Empty(t, reports[i].PollProblem, app.name)
		}
		fleet.requireOutcome(stored, interval+minute)
	})
}

// faults returns the faults that concern the applications on both transports.
func (f *testFleet) faults() []*toggledFault {
	var joinError *kfake.FaultHandle
	return []*toggledFault{
		{name: "restart", set: func(bool) { f.restart() }},
		{name: "another restart", set: func(bool) { f.restart() }},
		{name: "coordinator error", set: func(on bool) {
			if on {
				key := []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat}[f.r.IntN(3)]
				joinError = f.broker.fake.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
			} else {
				joinError.Remove()
			}
		}},
	}
}

// topicFaults sets up the cluster and returns its faults. setUp creates any missing topic and stores new
// overrides. It returns them, and the longest interval that the cluster has had.
func (c *securedCluster) topicFaults(r *rand.Rand) (faults []*toggledFault, setUp func() (map[string]string, time.Duration)) {
	var errorCode *kfake.FaultHandle
	setErrorCode := func(on bool) {
		if errorCode != nil {
			errorCode.Remove()
			errorCode = nil
		}
		if on {
			key := []kmsg.Key{kmsg.Metadata, kmsg.Fetch, kmsg.Produce}[r.IntN(3)]
			err := []*kerr.Error{kerr.UnknownServerError, kerr.NotLeaderForPartition, kerr.InvalidRequest}[r.IntN(3)]
			topic := []string{"", overridesTopic, reportsTopic}[r.IntN(3)]
			errorCode = c.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: topic, Err: err, Count: -1})
		}
	}
	interval := 2 * minute
	var longestInterval time.Duration
	setUp = func() (map[string]string, time.Duration) {
		defer setErrorCode(errorCode != nil) // the operator is spared this fault
		setErrorCode(false)
		var err error
		c.Admin, err = admin.New(c.ops)
		require.NoError(c.T, err)
		c.Setup(admin.Setup{Interval: interval})
		longestInterval = max(longestInterval, interval)
		stored := randomOverrides(r)
		c.Alter(admin.Alteration{Entity: dynconfig.User("app"), Set: stored})
		return stored, longestInterval
	}
	setUp()
	faults = []*toggledFault{
		{name: "wrong password", set: c.wrongPassword.Store},
		{name: "error code", set: setErrorCode},
		{name: "other interval", set: func(bool) {
			interval = []time.Duration{30 * time.Second, 2 * minute, 10 * minute}[r.IntN(3)]
			setUp()
		}},
	}
	for _, topic := range []string{reportsTopic, overridesTopic} {
		c.setACL(topic, true)
		faults = append(faults,
			&toggledFault{name: "no ACL on " + topic, set: func(on bool) { c.setACL(topic, !on) }},
			&toggledFault{name: "deleted " + topic, set: func(on bool) {
				if on {
					require.NoError(c.T, c.DeleteTopic(topic))
				} else {
					setUp()
				}
			}})
	}
	for _, addr := range c.ListenAddrs() {
		faults = append(faults, &toggledFault{name: "down " + addr, set: func(on bool) {
			c.downBrokers.Store(addr, on)
			if on {
				c.Net.Break(addr)
			}
		}})
	}
	return faults, setUp
}

func TestClientRecoversFromRandomFaultsOnTheRPCsWithinOneInterval(t *testing.T) {
	codes := []*kerr.Error{kerr.UnknownServerError, kerr.ClusterAuthorizationFailed, kerr.RequestTimedOut}
	forEachSeed(t, func(t *testing.T, r *rand.Rand) { //nolint:thelper // the test itself
		c := newReferenceCluster(t, fakebroker.Topics(1, outputTopic))
		change := func() map[string]string {
			stored := randomOverrides(r)
			for key, value := range stored {
				c.SetClientConfigs(dynconfig.User("ANONYMOUS"), wire.Op{Key: key, Value: value})
			}
			return stored
		}
		faults := []*toggledFault{
			{name: "change", set: func(bool) { change() }},
			{name: "error code", set: func(on bool) {
				c.ClearScript()
				if on {
					key := client.DefaultProtocol().Keys()[r.IntN(3)]
					c.Script(fakebroker.Fault{Keys: []int16{key}, Code: codes[r.IntN(len(codes))].Code, Count: -1})
				}
			}},
			{name: "no RPCs", set: func(on bool) {
				c.SetSupport(map[bool]fakebroker.Support{true: fakebroker.Unsupported, false: fakebroker.Supported}[on])
			}},
		}
		for _, addr := range c.Addrs() {
			faults = append(faults, &toggledFault{name: "down " + addr, set: func(on bool) {
				c.net.Refuse(addr, on)
				if on {
					c.net.Break(addr)
				}
			}})
		}
		fleet := newTestFleet(t, r, c.Kfake(), c.opts(kgo.MetadataMaxAge(2*minute), kgo.DisableClientMetrics()), c.net.DialContext)
		playFaults(t, r, append(faults, fleet.faults()...), fleet.startAll)
		stored := change()
		time.Sleep(fleet.longestInterval() + recoverySlack)

		require.Equal(t, 2*minute, fleet.longestInterval())
		require.NotEmpty(t, c.Pushes())
		fleet.requireOutcome(stored, 3*minute)
	})
}
