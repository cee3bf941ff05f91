//go:build synctests

package differential_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// restart is a group member that restarts under a session timeout override, far from its brokers.
type restart struct {
	setup     situation
	roundTrip time.Duration
	lookup    time.Duration // of a broker's name, at each dial
	timeout   int           // the override
}

func newRestart(seed uint64) restart {
	r := rand.New(rand.NewPCG(seed, 4))
	s := restart{
		setup: situation{
			kind:          pick(r, cooperative, ranged),
			version:       "4.2",
			transport:     pick(r, "topics", "topics", "RPCs"),
			mechanism:     pick(r, "", "PLAIN", "SCRAM-SHA-256"),
			staticMembers: r.IntN(4) > 0,
			useTLS:        r.IntN(2) == 0,
		},
		roundTrip: millis(pick(r, 20, 90, 160, 280, 600)), // 600 ms is by satellite
		timeout:   pick(r, 60_000, 90_000),
	}
	if r.IntN(3) == 0 { // the first name server is down
		s.roundTrip, s.lookup = 2*time.Millisecond, 5*time.Second
	}
	return s
}

// run returns what the brokers see from the subject's second start on.
func (s restart) run(t *testing.T, m mode) (o outcome) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &scenarioRun{run: newRun(t, &s.setup, m)}
		r.timeline.owned = map[string]int{}
		inCode := defaults()
		if m == bare {
			inCode[dynconfig.SessionTimeout] = s.timeout
		} else {
			r.replaceOverrides(nil, values{dynconfig.SessionTimeout: s.timeout})
		}
		time.Sleep(time.Minute)
		synctest.Wait() // the operator, who is close to the brokers, has disconnected
		r.net.Latency = s.roundTrip / 2
		r.link.set(linkState{dialTime: s.lookup + s.roundTrip})
		opts := append(r.memberOpts(subjectID, inCode), kgo.Dialer(r.dialer(&r.link)))
		start := func() *kgo.Client {
			if m == bare {
				return r.startBare(subjectID, opts)
			}
			cl, err := client.New(opts)
			require.NoError(t, err)
			r.poll(subjectID, cl.Client)
			return cl.Client
		}
		const settleTime = 3 * time.Minute // includes the wait before a rejoin
		r.startPeer("b")
		time.Sleep(time.Minute) // so that the peer is the leader, whose restart would rebalance the group
		first := start()
		time.Sleep(settleTime)
		first.Close()
		time.Sleep(10 * time.Second)
		r.describeGroup(new(r.recorder.finishStep()))
		start()
		time.Sleep(settleTime)
		o = r.recorder.finishStep()
		r.describeGroup(&o)
	})
	return o
}

func TestARestartOnASlowLinkBehavesLikeTheValueInCode(t *testing.T) {
	for seed := range seeds(3, upTo(10)...) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := newRestart(seed)
			where := fmt.Sprintf("%v, round trip %v, lookup %v", &s.setup, s.roundTrip, s.lookup)
			want, got := s.run(t, bare), s.run(t, overridden)
			timeouts := setting{subjectID, dynconfig.SessionTimeout}
			require.NotEmpty(t, want.settings[timeouts], where)
			assert.Equal(t, want.settings[timeouts], got.settings[timeouts], "%s: session timeouts in joins", where)
			assert.Equal(t, want.generations, got.generations, "%s: rebalances", where)
			assert.Equal(t, want.assignments, got.assignments, where)
		})
	}
}
