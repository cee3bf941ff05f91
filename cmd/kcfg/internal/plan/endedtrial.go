package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
)

// targetValue is a value for an entity and key. The value "" stands for a removal.
type targetValue struct {
	dynconfig.Target
	value string
}

// ofUser returns the same value for the entity's user. A removal means something else there, so it stays as it is.
func (t targetValue) ofUser() targetValue {
	if t.value != "" {
		t.Entity = dynconfig.User(t.Entity.User())
	}
	return t
}

// permanent returns the permanent value of a key for an entity, or else for its user, and whether a client ID has that value.
func (x index) permanent(e dynconfig.Entity, key string) (value string, isOfClientID bool) {
	for _, o := range slices.Concat(x[e], x[dynconfig.User(e.User())]) {
		if o.Key == key && o.Standing != nil {
			_, isOfClientID = o.Entity.ClientID()
			return *o.Standing, isOfClientID
		}
	}
	return "", false
}

// untriedValues returns the permanent values that the plan gives to clients, except by confirming a trial or rolling back. The
// removal of a client ID's override also gives it the user's value. after has all overrides after the plan.
func (p *Plan) untriedValues(cluster *Cluster) (values map[targetValue]bool, after index) {
	values = make(map[targetValue]bool)
	before, after := cluster.beforeAndAfter(p.changed)
	forward, _ := p.split(cluster)
	for _, o := range forward {
		old, _ := before.permanent(o.Entity, o.Key)
		value, _ := after.permanent(o.Entity, o.Key)
		if value != old && orEmpty(o.Standing) != orEmpty(o.Before.Standing) && !fleet.AdoptsTrialValue(o, cluster.Now) {
			values[targetValue{o.Target(), value}], values[targetValue{o.Target(), orEmpty(o.Standing)}] = true, true
		}
	}
	return values, after
}

// EndedTrials returns the earlier trials of the values that the plan makes permanent, each with the time at which it expired or
// was ended in Until. It goes back to a value's last confirmation, but no further than the reports do. history is newest first.
//
// The trial of a client ID also counts for a value of its user, and the other way round. Such a trial may still run.
func (p *Plan) EndedTrials(cluster *Cluster, history []dynconfig.Event) (trials []dynconfig.Override) {
	isSet, _ := p.untriedValues(cluster)
	entitiesOfUser := make(map[targetValue]int) // how many of a user's entities are in isSet
	for t := range isSet {
		entitiesOfUser[t.ofUser()]++
	}
	isConfirmed := make(map[targetValue]bool)
	later := make(map[dynconfig.Target]dynconfig.Override) // the record that has replaced the current one
	for i := range history {
		for _, o := range fleet.NetChanges(&history[i]) {
			next, t := later[o.Target()], targetValue{o.Target(), newValue(o.Setting)}
			later[t.Target] = o
			goesOn := next.Trial != nil && fleet.StepOf(next, next.At) != fleet.StepStarts
			sharesClients := isSet[t] || isSet[t.ofUser()] || entitiesOfUser[t] > 0
			if o.Trial != nil && !goesOn && !isConfirmed[t] && sharesClients {
				if ended := endedBy(o, cmp.Or(next.At, cluster.Now)); cluster.Now.Sub(ended.Trial.Until) < control.Memory {
					trials = append(trials, ended)
				}
			}
			if confirmed := (targetValue{o.Target(), orEmpty(o.Standing)}); fleet.AdoptsTrialValue(o, o.At) {
				isConfirmed[confirmed] = true
				if isSet[confirmed] {
					delete(isSet, confirmed)
					entitiesOfUser[confirmed.ofUser()]--
				}
			}
		}
	}
	return trials
}

// endedBy returns a copy of o whose trial ends at a time, unless it has expired before.
func endedBy(o dynconfig.Override, at time.Time) dynconfig.Override {
	if o.Trial = new(*o.Trial); o.Trial.Running(at) {
		o.Trial.Until = at
	}
	return o
}

// CheckEndedTrials objects to the EndedTrials that had lost clients by their end, and reports whether there is one. It sets
// p.MustWait if one may have. A trial does not count if the plan spares all the clients that it lost. The arguments are as for
// CheckSurvivors.
func (p *Plan) CheckEndedTrials(cluster *Cluster, trials []dynconfig.Override, ended []admin.ClientReport, history []dynconfig.Event, forced []string) bool {
	if len(trials) == 0 {
		return false
	}
	before := len(p.Findings)
	byEnd := make(map[int64][]dynconfig.Override) // the trials of one command share their end, and so one pass over the reports
	for _, o := range trials {
		byEnd[o.Trial.Until.UnixNano()] = append(byEnd[o.Trial.Until.UnixNano()], o)
	}
	reports, getsValue := LastReports(cluster.Clients, ended), p.recipients(cluster)
	for _, key := range slices.Sorted(maps.Keys(byEnd)) {
		trials, end := byEnd[key], time.Unix(0, key)
		then := cluster.justBefore(end, trials, reports, history)
		earlier := slices.DeleteFunc(slices.Clone(history), func(e dynconfig.Event) bool { return !e.At.Before(end) })
		commandToEnd := then.CommandsToEnd(earlier)
		for i, s := range then.survivalOf(trials, nil, earlier) {
			isHit := func(r *admin.ClientReport) bool { return getsValue(r, trials[i]) }
			l := s.loss(trials[i], commandToEnd)
			hitsLost := l.IsCertain && slices.ContainsFunc(s.lostClients, isHit)
			hitsSuspect := slices.ContainsFunc(slices.Concat(s.lostClients, s.followed()), isHit)
			switch {
			case hitsLost && end.Equal(cluster.Now): // it still runs
				p.Findings.Block(silentClient, l.Advice())
			case hitsLost:
				p.Findings.Block(silentClient, l.Text+". That trial ended at "+end.UTC().Format(time.RFC3339)+
					". Unless the value has stopped those clients, try it again, and confirm it while that trial runs")
			case l.Text != "" && hitsSuspect && !AcceptsLostClients(forced):
				p.MustWait = s.doubt(trials[i]) + ". Try again in two intervals, when that client has reported or is silent"
			}
		}
	}
	return len(p.Findings) > before
}

// recipients returns a function that reports whether the plan may give a client the value of a trial. A client ID's own value
// hides that of its user.
func (p *Plan) recipients(cluster *Cluster) func(*admin.ClientReport, dynconfig.Override) bool {
	isSet, after := p.untriedValues(cluster)
	changed := fleet.NewOverrideIndex(p.changed)
	return func(r *admin.ClientReport, trial dynconfig.Override) bool {
		id, _ := trial.Entity.ClientID() // the client may withhold its ID
		_, hasOwnValue := after.permanent(trial.Entity.Client(cmp.Or(id, r.ClientID)), trial.Key)
		return changed.ContainsFunc(&r.Report, func(o *dynconfig.Override) bool {
			_, hasID := o.Entity.ClientID()
			return o.Key == trial.Key && isSet[targetValue{o.Target(), newValue(trial.Setting)}] && (hasID || !hasOwnValue)
		})
	}
}

// justBefore returns the cluster as it was when some trials were about to end, with only their clients.
func (cluster *Cluster) justBefore(end time.Time, trials []dynconfig.Override, reports []*admin.ClientReport, history []dynconfig.Event) *Cluster {
	then := &Cluster{Overrides: cluster.Overrides, Now: end.Add(-time.Nanosecond)}
	then.All = slices.Clone(cluster.All) // of a target's entries, the last one counts
	for i := 0; i < len(history) && !history[i].At.Before(end); i++ {
		for _, o := range fleet.NetChanges(&history[i]) {
			o.Setting = o.Before
			then.All = append(then.All, o)
		}
	}
	then.All = append(then.All, trials...)
	tried, isAny := fleet.NewOverrideIndex(trials), func(*dynconfig.Override) bool { return true }
	for _, r := range reports {
		if r.Since.Before(end) && tried.ContainsFunc(&r.Report, isAny) {
			c := *r
			c.Closed, c.Silent = c.Closed && c.At.Before(end), c.Silent && c.At.Before(end)
			then.Clients = append(then.Clients, c)
		}
	}
	return then
}
