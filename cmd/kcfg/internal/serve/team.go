package serve

import (
	"reflect"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// team has the clients and overrides of one pair of topics.
type team struct {
	prefix   string
	admin    *admin.Client
	follower *admin.Follower

	at        time.Time     // of the last complete reading
	problem   *problem      // why there was none since
	ahead     time.Duration // the brokers' clock, of ours
	skipped   int
	clients   []*fleet.Client
	overrides admin.Overrides
	outdated  bool // the overrides changed after the clients were evaluated
	history   []historyRow
	events    []dynconfig.Event
	scope     fleet.Scope
	advice    advice

	loss         *loss
	hadTopic     bool // an overrides topic was read
	hadOverrides bool // the topic or the clients had overrides before a loss

	expected   int       // clients before the last failed read
	expectedBy time.Time // when those that still run have reported again
}

// command returns how one begins for the team's topics.
func (t *team) command(verb string) string {
	if t.prefix != "" {
		verb += " --topics-prefix " + output.Shell(t.prefix)
	}
	return "kcfg " + verb + " "
}

// update takes over what was read. With an error it keeps what is missing.
func (t *team) update(r admin.Reports, o admin.Overrides, err error, set *rules.Set, now time.Time) {
	if err != nil {
		t.expectClients(now)
	}
	if t.problem = t.problem.after(err, "its topics", now); err == nil {
		t.at = now
	} else if o.Header.Version == 0 {
		o = t.overrides
	}
	now = now.Add(t.ahead)
	t.outdated = t.outdated || !reflect.DeepEqual(t.overrides, o)
	t.overrides = o
	t.scope = *fleet.NewScope(t.prefix, o, t.events, now)
	if err != nil && len(r.Clients) == 0 {
		return
	}
	known := make(map[string]*fleet.Client, len(t.clients))
	for _, c := range t.clients {
		known[c.Instance] = c
	}
	t.skipped, t.clients = r.Skipped, make([]*fleet.Client, len(r.Clients))
	for i := range r.Clients {
		c := &r.Clients[i]
		was := known[c.Instance]
		if was == nil || t.outdated || was.Silent != c.Silent || !was.At.Equal(c.At) {
			was = t.evaluate(c, set)
		}
		t.clients[i] = was
	}
	t.outdated = false
	t.refreshAdvice(r.Clients, set, now)
}

// expectClients records a failed read. Reports expire during an outage and vanish with their topic,
// so the next successful read can lack clients that still run.
func (t *team) expectClients(now time.Time) {
	const longestRetry = 90 * time.Minute // of a client that found no topics
	if now.After(t.expectedBy) {
		t.expected = 0
	}
	t.expected = max(t.expected, len(t.clients))
	t.expectedBy = now.Add(max(longestRetry, t.overrides.Header.Interval()))
}

// incomplete reports whether the team's clients are unfit as a baseline for later comparisons.
func (t *team) incomplete() bool {
	recovering := len(t.clients) < t.expected && t.at.Before(t.expectedBy)
	return t.at.IsZero() || t.problem != nil || t.loss != nil || recovering
}

// evaluate returns the client of a report, with its names truncated for display.
func (t *team) evaluate(r *admin.ClientReport, set *rules.Set) *fleet.Client {
	c := t.scope.Client(r, set)
	for _, name := range []*string{&c.ClientID, &c.User, &c.Group, &c.Host, &c.Software, &c.Application} {
		if len(*name) > maxName {
			*name = cut(*name, maxName)
			c.Identity = fleet.NameOf(&c.Report)
		}
	}
	return c
}
