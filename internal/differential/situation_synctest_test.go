//go:build synctests

package differential_test

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// groupKind is how the clients consume. All clients also produce.
type groupKind string

const (
	noGroup     groupKind = "no group"
	cooperative groupKind = "cooperative-sticky"
	sticky      groupKind = "sticky"
	ranged      groupKind = "range"
	roundRobin  groupKind = "roundrobin"
	serverSide  groupKind = "ServerSideBalancer"
	share       groupKind = "share group"
)

var groupKinds = []groupKind{noGroup, cooperative, sticky, ranged, roundRobin, serverSide, share}

// situation is a generated test case: a cluster, its clients and the steps to run.
type situation struct {
	kind            groupKind
	version         string // the brokers' Kafka version
	transport       string // topics, RPCs or none
	mechanism       string // the SASL mechanism, or empty
	reauthenticates bool   // SASL sessions last 4 seconds
	staticMembers   bool
	onePartition    bool // in each topic
	useTLS          bool
	configs         []config
	steps           []step
}

// config holds the options of a client.
type config struct {
	id            string
	clone         bool           // created from the first client's Opts, if that client is running
	producer      string         // plain, idempotent or transactional
	configured    map[string]int // the values in the client's options, by key
	revokeSecs    int            // how long OnPartitionsRevoked takes
	maxBytes      int32
	rack          string
	readCommitted bool
}

// excessiveSessionTimeout is a session timeout that the coordinator refuses.
const excessiveSessionTimeout = 1_700_000

// Except for acks, the two tables share no values, so a value in a request shows which table it came from.
var (
	configuredValues = map[string][]int{
		dynconfig.Acks:              {-1, -1, 1, 0},
		dynconfig.SessionTimeout:    {25_000, 45_000},
		dynconfig.HeartbeatInterval: {3000, 4100, 4700},
		dynconfig.FetchMinBytes:     {1, 100_000},
		dynconfig.FetchMaxWait:      {4000, 5000},
	}
	overrideValues = map[string][]int{
		dynconfig.Acks:              {-1, 1, 0},
		dynconfig.SessionTimeout:    {15_000, 30_000, 40_000, excessiveSessionTimeout},
		dynconfig.HeartbeatInterval: {1000, 2000, 14_000},
		dynconfig.FetchMinBytes:     {2, 50_000},
		dynconfig.FetchMaxWait:      {0, 3000, 6000, 14_000},
	}
)

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func newSituation(seed uint64) *situation {
	r := rand.New(rand.NewPCG(seed, 0))
	s := &situation{
		kind:          groupKinds[seed%uint64(len(groupKinds))],
		version:       pick(r, "2.8", "3.5", "3.9", "4.2", "4.2"),
		transport:     pick(r, "topics", "topics", "topics", "topics", "RPCs", "RPCs", "none"),
		mechanism:     pick(r, "", "", "", "PLAIN", "PLAIN", "PLAIN", "PLAIN", "SCRAM-SHA-256"),
		staticMembers: r.IntN(3) == 0,
	}
	if s.kind == share {
		s.version = "4.2"
	}
	for i, id := range []string{"a", "b", "c"} {
		c := config{
			id:            id,
			clone:         i > 0 && r.IntN(2) == 0,
			configured:    map[string]int{},
			producer:      pick(r, "plain", "plain", "idempotent", "transactional"),
			revokeSecs:    pick(r, 0, 0, 2, 7),
			maxBytes:      pick[int32](r, 1<<20, 50<<20),
			rack:          pick(r, "", "east"),
			readCommitted: r.IntN(2) == 0,
		}
		if c.clone { // no option undoes DisableIdempotentWrite or TransactionalID
			c.producer = s.configs[0].producer
		}
		if s.kind == noGroup { // these clients may switch clusters, which invalidates a producer ID
			c.producer = "plain"
		}
		for _, key := range dynconfig.Keys() {
			c.configured[key] = pick(r, configuredValues[key]...)
		}
		if c.producer != "plain" {
			c.configured[dynconfig.Acks] = -1
		}
		s.configs = append(s.configs, c)
	}
	s.steps = newSteps(r, s)
	s.useTLS = r.IntN(8) == 0
	return s
}

// isClassicGroup reports whether the clients are configured for a classic group. With ServerSideBalancer,
// they fall back to a classic group on old brokers, but apply no group overrides.
func (s *situation) isClassicGroup() bool {
	return s.kind != noGroup && s.kind != share && (s.kind != serverSide || s.version < "4.0")
}

func (s *situation) users() []string {
	if s.mechanism == "" {
		return []string{"ANONYMOUS"}
	}
	return []string{"blue", "green"}
}

func (s *situation) describeStep(m mode, i int) string {
	return fmt.Sprintf("%s, step %d (%s)", m, i, s.steps[i].name)
}

func (s *situation) String() string {
	lines := []string{fmt.Sprintf("%s, Kafka %s, transport %s, SASL %q, static %t, TLS %t", s.kind, s.version, s.transport, s.mechanism, s.staticMembers, s.useTLS)}
	for _, c := range s.configs {
		lines = append(lines, fmt.Sprintf("%+v", c))
	}
	for i, st := range s.steps {
		lines = append(lines, fmt.Sprint(i, ": ", st.name))
	}
	return strings.Join(lines, "\n")
}
