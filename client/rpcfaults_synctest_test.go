//go:build synctests

package client_test

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/internal/wire"
)

var (
	rpcSeeds = flag.Uint64("rpcs.seeds", 4, "the number of random sequences of faults on the RPCs")
	rpcFrom  = flag.Uint64("rpcs.from", 0, "the first seed")
)

// A seed fixes the faults and changes, but not the clients' jitter, so use -count to repeat a failure.
func TestBrokersAndClientsAgreeAfterFaultyRPCs(t *testing.T) {
	for i := range testenv.Seeds(*rpcSeeds) {
		seed := *rpcFrom + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newRPCScenario(t, rand.New(rand.NewPCG(seed, 0)))
				for range 4 {
					s.changeUnderFaults()
					s.ClearScript()
					s.produceFor(4 * minute) // a throttle, a poll, the wait before a rejoin, and a push
					s.requireAgreement()
				}
			})
		})
	}
}

// rpcScenario is a cluster of reference brokers with clients that both produce and are members of one group.
type rpcScenario struct {
	*referenceCluster
	r        *rand.Rand
	clients  []*client.Client // the index is the client ID
	lastAcks sync.Map         // by client ID, as a broker received it
}

func newRPCScenario(t *testing.T, r *rand.Rand) *rpcScenario {
	t.Helper()
	s := &rpcScenario{r: r}
	s.referenceCluster = newReferenceCluster(t, fakebroker.Topics(1, outputTopic), fakebroker.Observe(func(req fakebroker.Request) {
		if produce, ok := req.Body.(*kmsg.ProduceRequest); ok {
			s.lastAcks.Store(req.Context.ClientID, dynconfig.Text(dynconfig.Acks, acksOf(produce)))
		}
	}))
	for _, node := range r.Perm(3)[:r.IntN(3)] {
		t.Log("no RPCs on broker", node)
		s.SetSupport(fakebroker.Unsupported, int32(node))
	}
	for i := range 2 {
		s.clients = append(s.clients, s.newClient([]kgo.Opt{
			kgo.ClientID(strconv.Itoa(i)), kgo.MetadataMaxAge(minute), kgo.DisableClientMetrics(),
			kgo.DefaultProduceTopic(outputTopic), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()),
			kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches,
		}))
	}
	s.produceFor(minute)
	return s
}

func (s *rpcScenario) produceFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Second) {
		for _, cl := range s.clients {
			require.NoError(s.t, cl.ProduceSync(s.t.Context(), kgo.StringRecord("v")).FirstErr())
		}
	}
}

func (s *rpcScenario) stored(key string) string {
	return s.ClientConfigs()[dynconfig.User("ANONYMOUS")][key]
}

// changeUnderFaults changes some overrides, and usually changes them back. The faults change meanwhile.
func (s *rpcScenario) changeUnderFaults() {
	choices := map[string][]string{dynconfig.Acks: {"", "1", "all"}, sessionKey: {"", "30000", "90000"}}
	s.replaceFaults()
	for range 1 + s.r.IntN(2) {
		key := []string{dynconfig.Acks, sessionKey}[s.r.IntN(2)]
		previous := s.stored(key)
		others := slices.DeleteFunc(slices.Clone(choices[key]), func(v string) bool { return v == previous })
		s.change(key, others[s.r.IntN(len(others))])
		if s.r.IntN(3) > 0 {
			s.change(key, previous)
		}
	}
}

func (s *rpcScenario) change(key, value string) {
	s.t.Logf("%s: %s=%s", time.Now().Format(time.TimeOnly), key, value)
	s.SetClientConfigs(dynconfig.User("ANONYMOUS"), wire.Op{Key: key, Value: value, Remove: value == ""})
	s.produceFor(time.Duration(s.r.IntN(150)) * time.Second)
	if s.r.IntN(3) == 0 {
		s.replaceFaults()
	}
}

// replaceFaults picks a fault each for pushes, polls and JoinGroup requests, which include session updates.
func (s *rpcScenario) replaceFaults() {
	transport := []fakebroker.Fault{
		{Close: fakebroker.CloseOnReceipt}, {Close: fakebroker.CloseBeforeResponse}, {Delay: 5 * time.Second}, {Delay: 15 * time.Second},
	}
	rpc := slices.Concat(transport, []fakebroker.Fault{
		{Delay: -1}, {Body: []byte{0}}, {ThrottleMillis: 25_000}, {Code: kerr.ClusterAuthorizationFailed.Code},
		failAfterProcessing(kerr.RequestTimedOut), failAfterProcessing(kerr.UnknownServerError),
	})
	join := slices.Concat(transport, []fakebroker.Fault{{Code: kerr.NotCoordinator.Code}, {Code: kerr.CoordinatorLoadInProgress.Code}})
	script := func(key int16, faults []fakebroker.Fault, counts ...int) {
		f := faults[s.r.IntN(len(faults))]
		f.Keys = []int16{key}
		f.Count = counts[s.r.IntN(len(counts))]
		if s.r.IntN(4) == 0 {
			f.Nodes = []int32{s.r.Int32N(3)}
		}
		s.t.Logf("%s: %+v", time.Now().Format(time.TimeOnly), f)
		s.Script(f)
	}
	s.ClearScript()
	script(client.DefaultProtocol().PushConfigKey, rpc, 3, -1, -1)
	script(client.DefaultProtocol().DescribeClientConfigsKey, rpc, 1, 2, 4, -1)
	script(kmsg.JoinGroup.Int16(), join, 1, 3)
}

// failAfterProcessing returns a fault with which a broker handles a push or poll, and then answers with err.
func failAfterProcessing(err *kerr.Error) fakebroker.Fault {
	return fakebroker.Fault{Edit: func(_ kmsg.Request, resp kmsg.Response) {
		switch resp := resp.(type) {
		case *wire.PushConfigResponse:
			resp.ErrorCode = err.Code
		case *wire.DescribeClientConfigsResponse:
			resp.ErrorCode = err.Code
		}
	}}
}

// requireAgreement checks at the brokers that each client uses the stored overrides, and has last pushed their values.
func (s *rpcScenario) requireAgreement() {
	synctest.Wait()
	want := map[string]any{dynconfig.Acks: cmp.Or(s.stored(dynconfig.Acks), "1"), sessionKey: cmp.Or(s.stored(sessionKey), "45000")}
	for i, cl := range s.clients {
		id := strconv.Itoa(i)
		acks, _ := s.lastAcks.Load(id)
		member, _ := cl.GroupMetadata()
		timeout, _ := s.SessionTimeout("g", member)
		used := map[string]any{dynconfig.Acks: acks, sessionKey: fmt.Sprint(timeout.Milliseconds())}
		require.Equal(s.t, want, used, "the requests of client %s", id)

		pushed := make(map[string]any)
		for _, push := range s.Pushes() {
			for _, c := range push.Configs {
				if push.Context.ClientID == id && want[c.Key] != nil {
					pushed[c.Key] = c.Value
				}
			}
		}
		require.Equal(s.t, used, pushed, "the last push of client %s", id)
		require.NoError(s.t, cl.Status().Err)
	}
}
