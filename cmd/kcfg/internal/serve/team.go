package serve

import (
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/grouping"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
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
	clients   []*clientView
	overrides admin.Overrides
	history   []historyRow
	set       map[dynconfig.Entity][]dynconfig.Override
}

// clientView is a client with what the rules say about it. It does not change.
type clientView struct {
	pushconfig.Report

	At         time.Time `json:"reported"`
	Silent     bool      `json:"silent"`
	Owner      string    `json:"owner"`
	Violations []string  `json:"violations"`

	name    grouping.Name
	judged  *rules.Client
	own     *rules.Client     // judged without its overrides
	inForce []sensitive.Clean // Report.Configs with the overrides
	team    *team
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
	if t.problem = t.problem.after(err, "its topics", now); err == nil {
		t.at = now
	} else if len(r.Clients) == 0 {
		return
	} else if o.Header.Version == 0 {
		o = t.overrides
	}
	now = now.Add(t.ahead)
	changed := !reflect.DeepEqual(t.overrides, o)
	if changed {
		t.overrides, t.set = o, make(map[dynconfig.Entity][]dynconfig.Override)
		for _, one := range o.All {
			if !o.Header.Suspended {
				t.set[one.Entity] = append(t.set[one.Entity], one)
			}
		}
	}
	known := make(map[string]*clientView, len(t.clients))
	for _, c := range t.clients {
		known[c.Instance] = c
	}
	t.skipped, t.clients = r.Skipped, make([]*clientView, len(r.Clients))
	for i := range r.Clients {
		c := &r.Clients[i]
		was := known[c.Instance]
		if was == nil || changed || was.Silent != c.Silent || !was.At.Equal(c.At) {
			was = t.view(c, set, now)
		}
		t.clients[i] = was
	}
}

func (t *team) view(r *admin.ClientReport, set *rules.Set, now time.Time) *clientView {
	c := &clientView{Report: r.Report, At: r.At, Silent: r.Silent, Violations: []string{}, inForce: r.Configs, team: t}
	for _, name := range []*string{&c.ClientID, &c.User, &c.Group, &c.Host, &c.Software, &c.Application} {
		*name = cut(*name, maxName)
	}
	c.name = grouping.NameOf(&c.Report)
	for _, clean := range r.Configs {
		e := clean.Entry()
		if usual := rules.Meaning(e.Key, e.Value); usual != e.Value {
			e.Value = usual
			c.inForce = replace(c.inForce, e)
		}
	}
	c.Overrides = slices.DeleteFunc(t.states(&c.Report, now), func(o pushconfig.Override) bool { return !slices.Contains(states, string(o.State)) })
	for _, o := range c.Overrides {
		if o.InForce != o.Own {
			c.inForce = replace(c.inForce, sensitive.Entry{Key: o.Key, Value: o.InForce})
		}
	}
	c.judged = set.Judge(rules.FromReport(&c.Report, c.Silent), now)
	if c.own = c.judged; len(c.Overrides) > 0 {
		alone := c.Report
		alone.Overrides = slices.Clone(c.Overrides) // a rule may ask for their states
		for i := range alone.Overrides {
			alone.Overrides[i].InForce = alone.Overrides[i].Own
		}
		c.own = set.Judge(rules.FromReport(&alone, c.Silent), now)
	}
	if c.judged.Owner != nil {
		c.Owner = c.judged.Owner.Name
	}
	for i, v := range c.judged.Verdicts {
		if v == rules.Violated {
			c.Violations = append(c.Violations, set.Rules[i].Name)
		}
	}
	return c
}

// replace returns configurations with another value for a key.
func replace(configs []sensitive.Clean, e sensitive.Entry) []sensitive.Clean {
	i := slices.IndexFunc(configs, func(c sensitive.Clean) bool { return c.Entry().Key == e.Key })
	if i < 0 {
		return configs
	}
	e.Type = configs[i].Entry().Type
	clean, _ := sensitive.Filter(e)
	return slices.Concat(configs[:i], clean, configs[i+1:])
}

// states returns the state of each override at a client. It is pending if the client has not
// looked since an operator changed it.
func (t *team) states(r *pushconfig.Report, now time.Time) []pushconfig.Override {
	user := dynconfig.User(r.User)
	set := slices.Concat(t.set[user], t.set[user.Client(r.ClientID)])
	if t.overrides.Header.Version == 0 || len(set)+len(r.Overrides) == 0 {
		return slices.Clone(r.Overrides) // what is set is not known
	}
	const notYet = "the client has not looked for overrides since it was changed"
	states := dynconfig.Decide(r, set, now).States
	for i := range states {
		want := &states[i]
		reported := find(r.Overrides, want.Key)
		switch {
		case reported != nil && reported.Value == want.Value:
			*want = *reported
		case want.State == pushconfig.Applied:
			want.State, want.Reason, want.InForce = pushconfig.Pending, notYet, want.Own
			if reported != nil {
				want.InForce = reported.InForce
			}
		}
	}
	for _, o := range r.Overrides {
		if find(states, o.Key) == nil && o.InForce != o.Own { // it was removed
			o.Value, o.State, o.Reason = "", pushconfig.Pending, notYet
			states = append(states, o)
		}
	}
	return states
}

func find(all []pushconfig.Override, key string) *pushconfig.Override {
	i := slices.IndexFunc(all, func(o pushconfig.Override) bool { return o.Key == key })
	if i < 0 {
		return nil
	}
	return &all[i]
}
