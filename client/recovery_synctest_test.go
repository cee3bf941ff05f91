//go:build synctests

package client_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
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
	"github.com/kcfg-go/kcfg/internal/wire"
)

var recoverySeeds = flag.Uint64("recovery.seeds", 8, "the number of random fault sequences per transport")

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
	c := &securedCluster{Cluster: testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "ops", "p"), kfake.User("PLAIN", "app", "p"))}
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
		kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if down, _ := c.downBrokers.Load(host); down == true {
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			return c.Dial(ctx, network, host)
		}),
	}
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
	for range r.IntN(10) {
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
	for seed := range *recoverySeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 0))
				c := newSecuredCluster(t)
				faults, setUp := c.topicFaults(r)
				var cl *client.Client
				playFaults(t, r, faults, func() {
					cl = c.Client(c.appOpts())
					_ = cl.Refresh(t.Context())
				})
				value := setUp()
				// A sync in flight may still fail, after it has read another interval.
				synctest.Wait()
				time.Sleep(cl.Status().Interval + recoverySlack)

				status := cl.Status()
				require.NoError(t, status.Err)
				require.NoError(t, status.PollErr)
				polled, _ := status.Override(dynconfig.FetchMinBytes)
				require.Equal(t, value, polled.Value)
				reports := c.Reports("app")
				require.Len(t, reports, 1)
				require.Empty(t, reports[0].PollProblem)
			})
		})
	}
}

// topicFaults sets up the cluster and returns its faults. setUp creates any missing topic, stores a new
// override and returns its value.
func (c *securedCluster) topicFaults(r *rand.Rand) (faults []*toggledFault, setUp func() string) {
	var errorCode *kfake.FaultHandle
	setErrorCode := func(on bool) {
		if errorCode != nil {
			errorCode.Remove()
			errorCode = nil
		}
		if on {
			key := []kmsg.Key{kmsg.Metadata, kmsg.Fetch, kmsg.Produce}[r.IntN(3)]
			err := []*kerr.Error{kerr.UnknownServerError, kerr.NotLeaderForPartition, kerr.InvalidRequest}[r.IntN(3)]
			errorCode = c.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: -1})
		}
	}
	interval := minute
	changes := 1
	setUp = func() string {
		defer setErrorCode(errorCode != nil) // the operator is spared this fault
		setErrorCode(false)
		var err error
		c.Admin, err = admin.New(c.ops)
		require.NoError(c.T, err)
		c.Setup(admin.Setup{Interval: interval})
		changes++
		value := strconv.Itoa(changes)
		c.Alter(admin.Alteration{Entity: dynconfig.User("app"), Set: map[string]string{dynconfig.FetchMinBytes: value}})
		return value
	}
	setUp()
	faults = []*toggledFault{
		{name: "wrong password", set: c.wrongPassword.Store},
		{name: "error code", set: setErrorCode},
		{name: "other interval", set: func(bool) {
			interval = []time.Duration{10 * time.Second, minute, 10 * minute}[r.IntN(3)]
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
		faults = append(faults, &toggledFault{name: "down " + addr, set: func(on bool) { c.downBrokers.Store(addr, on) }})
	}
	return faults, setUp
}

func TestClientRecoversFromRandomFaultsOnTheRPCsWithinOneInterval(t *testing.T) {
	codes := []*kerr.Error{kerr.UnknownServerError, kerr.ClusterAuthorizationFailed, kerr.RequestTimedOut}
	for seed := range *recoverySeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 1))
				c := newReferenceCluster(t)
				faults := []*toggledFault{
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
					faults = append(faults, &toggledFault{name: "down " + addr, set: func(on bool) { c.net.Refuse(addr, on) }})
				}
				var cl *client.Client
				playFaults(t, r, faults, func() {
					cl = c.newClient([]kgo.Opt{kgo.MetadataMaxAge(minute)})
					_ = cl.Refresh(t.Context())
				})
				c.SetClientConfigs(dynconfig.User("ANONYMOUS"), wire.Op{Key: dynconfig.FetchMinBytes, Value: "2"})
				if len(c.Pushes()) > 0 {
					require.Equal(t, minute, cl.Status().Interval)
				}
				time.Sleep(cl.Status().Interval + recoverySlack)

				require.NoError(t, cl.Status().Err)
				polled, _ := cl.Status().Override(dynconfig.FetchMinBytes)
				require.Equal(t, "2", polled.Value)
				require.NotEmpty(t, c.Pushes())
			})
		})
	}
}
