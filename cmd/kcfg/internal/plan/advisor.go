package plan

import (
	"cmp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Advisor suggests changes that pass the guards. A suggestion is the --set or --delete arguments
// of "kcfg alter", or "" if the guards reject every candidate. It is safe for concurrent use.
type Advisor struct {
	rules     *rules.Set
	now       time.Time
	clients   map[dynconfig.Entity][]*admin.ClientReport // nil if the cluster has no reports
	overrides index
	results   sync.Map // caches the verdict on each candidate
}

// verdict is the result of checking a candidate.
type verdict struct {
	allowed  bool
	unmasked []string // see Plan.UnmaskedRules
}

// candidate is a change to check. An empty value deletes the key.
type candidate struct {
	entity     dynconfig.Entity
	key, value string
	alsoDelete string // a second key to delete, or ""
}

// NewAdvisor indexes the cluster, so that each check evaluates only the clients of one entity.
func NewAdvisor(cluster *Cluster, set *rules.Set) *Advisor {
	a := &Advisor{rules: set, now: cluster.Now, overrides: newIndex(cluster.All)}
	if cluster.Clients != nil {
		a.clients = make(map[dynconfig.Entity][]*admin.ClientReport)
	}
	for i := range cluster.Clients {
		c := &cluster.Clients[i]
		for _, e := range fleet.EntitiesOf(&c.Report) {
			a.clients[e] = append(a.clients[e], c)
		}
	}
	return a
}

// Replace suggests a change for entity e that replaces an override that a client refused. It suggests the
// nearest value that the client can use, or else a return to the configured value.
func (a *Advisor) Replace(e dynconfig.Entity, c *pushconfig.Report, refused pushconfig.Override) string {
	var candidates []candidate
	for _, value := range usableValues(c, refused, a.now) {
		candidates = append(candidates, candidate{entity: e, key: refused.Key, value: value})
	}
	_, hasID := e.ClientID()
	if !hasID || a.stored(e, refused.Key) != (dynconfig.Setting{}) {
		candidates = append(candidates, deletions(e, refused.Key)...)
	} else if refused.Own != "" { // the override is inherited, and no allow-list hides the configured value
		candidates = append(candidates, candidate{entity: e, key: refused.Key, value: refused.Own})
	}
	return a.firstAllowed(candidates...)
}

// Remove suggests how to remove an override, or only its trial if it also has a permanent value.
func (a *Advisor) Remove(o dynconfig.Override) string {
	return a.firstAllowed(removals(o)...)
}

// Unmasked returns the rules of severity error that clients violate after the change that Remove suggests.
func (a *Advisor) Unmasked(o dynconfig.Override) []string {
	for _, c := range removals(o) {
		if v := a.cachedCheck(c); v.allowed {
			return v.unmasked
		}
	}
	return nil
}

func removals(o dynconfig.Override) []candidate {
	if o.Trial != nil && o.Standing != nil {
		return []candidate{{entity: o.Entity, key: o.Key, value: *o.Standing}}
	}
	return deletions(o.Entity, o.Key)
}

// deletions returns the ways to delete a key. A session timeout and a heartbeat interval that
// depend on each other can only be deleted together.
func deletions(e dynconfig.Entity, key string) []candidate {
	out := []candidate{{entity: e, key: key}}
	switch key {
	case dynconfig.SessionTimeout:
		out = append(out, candidate{entity: e, key: key, alsoDelete: dynconfig.HeartbeatInterval})
	case dynconfig.HeartbeatInterval:
		out = append(out, candidate{entity: e, key: key, alsoDelete: dynconfig.SessionTimeout})
	}
	return out
}

func (a *Advisor) firstAllowed(candidates ...candidate) string {
	if i := slices.IndexFunc(candidates, a.allows); i >= 0 {
		return candidates[i].arguments()
	}
	return ""
}

func (a *Advisor) allows(c candidate) bool { return a.cachedCheck(c).allowed }

func (a *Advisor) cachedCheck(c candidate) verdict {
	result, _ := a.results.Load(c)
	v, cached := result.(verdict)
	if !cached {
		v = a.check(c)
		a.results.Store(c, v)
	}
	return v
}

// check allows a candidate that passes every guard. A batch in which no client would use the value is
// not an objection as long as a client of another batch would.
func (a *Advisor) check(c candidate) (v verdict) {
	clients := a.clients[c.entity]
	if c.value != "" && a.clients != nil && len(clients) == 0 {
		return verdict{} // the unknown-target guard would object
	}
	changed := []dynconfig.Override{a.change(c.entity, c.key, c.value)}
	if c.alsoDelete != "" {
		changed = append(changed, a.change(c.entity, c.alsoDelete, ""))
	}
	cluster := Cluster{Now: a.now}
	someBatchUses, someBatchRefuses := false, false
	for batch := range slices.Chunk(clients, batchSize) {
		cluster.Clients = cluster.Clients[:0]
		cluster.All = cluster.All[:0]
		for _, client := range batch {
			cluster.Clients = append(cluster.Clients, *client)
			cluster.All = append(cluster.All, a.overrides.targeting(client)...) // New ignores duplicates
		}
		p := New(&cluster, changed)
		objections := p.Check(a.rules, a.now)
		if slices.ContainsFunc(objections, func(o Objection) bool { return o.Guard != refusedByAll }) {
			return verdict{}
		}
		v.unmasked = append(v.unmasked, p.UnmaskedRules(a.rules, a.now)...)
		if len(objections) > 0 {
			someBatchRefuses = true
		} else if len(p.Clients) > 0 {
			someBatchUses = true
		}
	}
	slices.Sort(v.unmasked)
	return verdict{someBatchUses || !someBatchRefuses, slices.Compact(v.unmasked)}
}

// batchSize bounds the memory of a check, and lets it stop at the first objection.
const batchSize = 100

// change returns the override that "kcfg alter" would store.
func (a *Advisor) change(e dynconfig.Entity, key, value string) dynconfig.Override {
	o := dynconfig.Override{Entity: e, Key: key, Before: a.stored(e, key)}
	if value != "" {
		o.Setting = o.Before.WithPermanent(value)
	}
	return o
}

func (a *Advisor) stored(e dynconfig.Entity, key string) dynconfig.Setting {
	for _, o := range a.overrides[e] {
		if o.Key == key {
			return o.Setting
		}
	}
	return dynconfig.Setting{}
}

func (c candidate) arguments() string {
	switch {
	case c.value != "":
		return "--set " + output.Shell(c.key+"="+c.value)
	case c.alsoDelete != "":
		return "--delete " + c.key + " --delete " + c.alsoDelete
	}
	return "--delete " + output.Shell(c.key)
}

// usableValues returns the values that a client would apply instead of a refused value, nearest first.
func usableValues(c *pushconfig.Report, o pushconfig.Override, now time.Time) (values []string) {
	for _, value := range nearestValues(c, o) {
		override := dynconfig.Override{Entity: dynconfig.User(c.User), Key: o.Key, Setting: dynconfig.Setting{Standing: &value}}
		got := dynconfig.Decide(c, []dynconfig.Override{override}, now).States
		if value != o.Own && got[0].State == pushconfig.Applied {
			values = append(values, value)
		}
	}
	return values
}

// nearestValues returns the values to try instead of a refused value, nearest first. A number is clamped to
// the client's limits. Those include a heartbeat interval of at least 100 ms and a fetch wait of at least
// 10 ms. A session must also last three heartbeats, or the late-heartbeat guard would object.
func nearestValues(c *pushconfig.Report, o pushconfig.Override) []string {
	text := func(n int64) string { return strconv.FormatInt(n, 10) }
	requested, _ := strconv.ParseInt(o.Value, 10, 64)
	limits := c.Limits
	switch o.Key {
	case dynconfig.Acks:
		return []string{"1", "all"}
	case dynconfig.SessionTimeout:
		heartbeat, _ := c.Config(dynconfig.HeartbeatInterval)
		heartbeatMillis, _ := strconv.ParseInt(heartbeat, 10, 64)
		maxSessionMillis := cmp.Or(limits.MaxSessionTimeoutMillis, requested)
		return []string{text(min(max(requested, 3*heartbeatMillis, limits.MinSessionTimeoutMillis), maxSessionMillis))}
	case dynconfig.HeartbeatInterval:
		session, _ := c.Config(dynconfig.SessionTimeout)
		sessionMillis, _ := strconv.ParseInt(session, 10, 64)
		return []string{text(max(100, min(requested, sessionMillis/3)))}
	case dynconfig.FetchMaxWait:
		return []string{text(max(10, min(requested, limits.MaxFetchWaitMillis)))}
	}
	return nil
}
