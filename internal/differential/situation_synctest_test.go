//go:build synctests

package differential_test

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// kind is how the clients consume. All of them also produce.
type kind string

const (
	noGroup     kind = "no group"
	cooperative kind = "cooperative-sticky"
	sticky      kind = "sticky"
	ranged      kind = "range"
	roundRobin  kind = "roundrobin"
	serverSide  kind = "ServerSideBalancer"
	share       kind = "share group"
)

var kinds = []kind{noGroup, cooperative, sticky, ranged, roundRobin, serverSide, share}

// situation is all that a seed decides.
type situation struct {
	kind      kind
	version   string // of the brokers
	transport string // topics, RPCs or none
	mechanism string // of SASL, empty for none
	static    bool
	useTLS    bool
	configs   []config
	steps     []step
}

// config holds the options of a client.
type config struct {
	id          string
	clone       bool           // made of the Opts of the first client, if that runs
	producer    string         // plain, idempotent or transactional
	own         map[string]int // by the key that overrides it
	revokeSecs  int
	maxBytes    int32
	rack        string
	readCommits bool
}

// tooLong is a session timeout that the coordinator refuses.
const tooLong = 1_700_000

// The two tables share only values of acks, so a value in a request shows where it comes from.
var (
	ownValues = map[string][]int{
		dynconfig.Acks:              {-1, -1, 1, 0},
		dynconfig.SessionTimeout:    {25_000, 45_000},
		dynconfig.HeartbeatInterval: {3000, 4100, 4700},
		dynconfig.FetchMinBytes:     {1, 100_000},
		dynconfig.FetchMaxWait:      {4000, 5000},
	}
	overrideValues = map[string][]int{
		dynconfig.Acks:              {-1, 1, 0},
		dynconfig.SessionTimeout:    {15_000, 30_000, 40_000, tooLong},
		dynconfig.HeartbeatInterval: {1000, 2000, 14_000},
		dynconfig.FetchMinBytes:     {2, 50_000},
		dynconfig.FetchMaxWait:      {0, 3000, 6000, 14_000},
	}
)

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func newSituation(seed uint64) *situation {
	r := rand.New(rand.NewPCG(seed, 0))
	s := &situation{
		kind:      kinds[seed%uint64(len(kinds))],
		version:   pick(r, "2.8", "3.5", "3.9", "4.2", "4.2"),
		transport: pick(r, "topics", "topics", "topics", "topics", "RPCs", "RPCs", "none"),
		mechanism: pick(r, "", "", "", "PLAIN", "PLAIN", "PLAIN", "PLAIN", "SCRAM-SHA-256"),
		static:    r.IntN(3) == 0,
	}
	if s.kind == share {
		s.version = "4.2"
	}
	for i, id := range []string{"a", "b", "c"} {
		c := config{
			id: id, clone: i > 0 && r.IntN(2) == 0, own: map[string]int{},
			producer:   pick(r, "plain", "plain", "idempotent", "transactional"),
			revokeSecs: pick(r, 0, 0, 2, 7), maxBytes: pick[int32](r, 1<<20, 50<<20),
			rack: pick(r, "", "east"), readCommits: r.IntN(2) == 0,
		}
		if c.clone { // no option takes DisableIdempotentWrite or TransactionalID back
			c.producer = s.configs[0].producer
		}
		if s.kind == noGroup { // a producer id is not valid in another cluster
			c.producer = "plain"
		}
		for _, key := range dynconfig.Keys() {
			c.own[key] = pick(r, ownValues[key]...)
		}
		if c.producer != "plain" {
			c.own[dynconfig.Acks] = -1
		}
		s.configs = append(s.configs, c)
	}
	s.steps = newSteps(r, s)
	s.useTLS = r.IntN(8) == 0
	return s
}

// classic reports whether the clients ask for a classic group. With ServerSideBalancer they get
// one from old brokers, but take no overrides for it.
func (s *situation) classic() bool {
	return s.kind != noGroup && s.kind != share && s.kind != serverSide
}

func (s *situation) users() []string {
	if s.mechanism == "" {
		return []string{"ANONYMOUS"}
	}
	return []string{"blue", "green"}
}

func (s *situation) where(m mode, i int) string {
	return fmt.Sprintf("%s, step %d (%s)", m, i, s.steps[i].name)
}

func (s *situation) String() string {
	lines := []string{fmt.Sprintf("%s, Kafka %s, transport %s, SASL %q, static %t, TLS %t", s.kind, s.version, s.transport, s.mechanism, s.static, s.useTLS)}
	for _, c := range s.configs {
		lines = append(lines, fmt.Sprintf("%+v", c))
	}
	for i, st := range s.steps {
		lines = append(lines, fmt.Sprint(i, ": ", st.name))
	}
	return strings.Join(lines, "\n")
}
