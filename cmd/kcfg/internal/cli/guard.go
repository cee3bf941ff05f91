package cli

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The guards, as --force names them.
const (
	unknownTarget = "unknown-target"
	refusedByAll  = "refused-by-all"
	acksZero      = "acks-0"
	lateHeartbeat = "late-heartbeat"
	newViolation  = "violation"
)

func guards() []string {
	return []string{unknownTarget, refusedByAll, acksZero, lateHeartbeat, newViolation}
}

// objection is what a guard says against a plan.
type objection struct {
	Guard string `json:"guard"`
	Why   string `json:"why"`
}

// objections returns what the guards say about what clients would do.
func (p *plan) objections(set *rules.Set, now time.Time) (out []objection) {
	about := make(map[objection]int) // clients
	used, reason := make(map[string]bool), make(map[string]string)
	for _, c := range p.Changes {
		if c.Key == dynconfig.Acks && zeros(c.override.Setting) > zeros(c.override.Before) {
			out = append(out, objection{acksZero, "with acks=0 records are lost without an error when a leader moves"})
		}
	}
	if p.late > 0 {
		about[objection{lateHeartbeat, "heartbeat.interval.ms would be more than a third of session.timeout.ms, now or after a trial, and one late heartbeat could end a session"}] = p.late
	}
	judged := make(map[*admin.ClientReport]bool)
	for _, c := range p.Clients {
		used[c.Key] = used[c.Key] || p.kept[c.Key] || c.State == pushconfig.Applied
		reason[c.Key] = cmp.Or(reason[c.Key], c.Reason)
		if judged[c.then] || c.Value == "" { // its own value is the application's choice
			continue
		}
		judged[c.then] = true
		for _, r := range c.newErrors(set, now) {
			about[objection{newViolation, "it violates the rule " + r.Name + ". " + r.Why}]++
		}
	}
	for o, n := range about {
		out = append(out, objection{o.Guard, "at " + count(n, "client") + ", " + o.Why})
	}
	for key, isUsed := range used {
		if !isUsed {
			out = append(out, objection{refusedByAll, "no client would use " + key + ": " + reason[key]})
		}
	}
	slices.SortFunc(out, func(x, y objection) int { return cmp.Or(cmp.Compare(x.Guard, y.Guard), cmp.Compare(x.Why, y.Why)) })
	return slices.Compact(out)
}

// gets reports whether an override of an entity is for a client.
func gets(c *admin.ClientReport, e dynconfig.Entity) bool {
	id, one := e.ClientID()
	return c.User == e.User() && (!one || c.ClientID == id)
}

// zeros returns for how many percent of the clients acks=0 is set.
func zeros(s dynconfig.Setting) (percent int) {
	isZero := func(v *string) bool { return v != nil && *v == "0" }
	tried := 0
	if s.Trial != nil {
		tried = cmp.Or(s.Trial.Percent, 100)
		if isZero(s.Trial.Value) {
			percent = tried
		}
	}
	if isZero(s.Standing) {
		percent += 100 - tried
	}
	return percent
}

// late reports whether a client's heartbeats are more than a third of its session apart with
// overrides.
func late(c *admin.ClientReport, all []dynconfig.Override, now time.Time) bool {
	values := dynconfig.Decide(&c.Report, all, now).Values
	millis := func(key string) int {
		if v, ok := values[key]; ok {
			return int(v)
		}
		own, _ := c.Config(key)
		n, _ := strconv.Atoi(own)
		return n
	}
	session := millis(dynconfig.SessionTimeout)
	return session > 0 && 3*millis(dynconfig.HeartbeatInterval) > session
}

// newErrors returns the rules of severity error that the client violates only after the change.
func (c *plannedClient) newErrors(set *rules.Set, now time.Time) (out []*rules.Rule) {
	was, then := judgeAs(set, c.was, now), judgeAs(set, c.then, now)
	for i := range set.Rules {
		if r := &set.Rules[i]; r.Severity == "error" && then[i] == rules.Violated && was[i] != rules.Violated {
			out = append(out, r)
		}
	}
	return out
}

// uncovered is for plan.Uncovered. No guard stops this: the way back must always be open.
func (p *plan) uncovered(set *rules.Set, now time.Time) (names []string) {
	for _, c := range p.Clients {
		if c.Value != "" {
			continue
		}
		for _, r := range c.newErrors(set, now) {
			if r.Requires(c.Key) && !slices.Contains(names, r.Name) {
				names = append(names, r.Name)
			}
		}
	}
	return names
}

func judgeAs(set *rules.Set, c *admin.ClientReport, now time.Time) []rules.Verdict {
	return set.Judge(rules.FromReport(&c.Report, c.Silent), now).Verdicts
}

// unknown returns what a guard says if no client reports that an entity is for.
func unknown(e dynconfig.Entity, clients []admin.ClientReport) []objection {
	if clients == nil || slices.ContainsFunc(clients, func(c admin.ClientReport) bool { return gets(&c, e) }) {
		return nil
	}
	text := targetOf(e).text()
	return []objection{{unknownTarget, "no client that reports has " + text + nearest(text, clients, func(c *admin.ClientReport) string {
		like := dynconfig.User(c.User)
		if _, one := e.ClientID(); one {
			like = like.Client(c.ClientID)
		}
		return targetOf(like).text()
	})}}
}

// nearest returns a question for the names of clients that are most like a wrong one.
func nearest(wrong string, clients []admin.ClientReport, name func(*admin.ClientReport) string) string {
	names := make([]string, len(clients))
	for i := range clients {
		names[i] = name(&clients[i])
	}
	slices.SortFunc(names, func(x, y string) int { return cmp.Or(alike(wrong, y)-alike(wrong, x), cmp.Compare(x, y)) })
	if names = slices.Compact(names); len(names) == 0 {
		return ""
	}
	return ": did you mean " + strings.Join(names[:min(3, len(names))], " or ") + "?"
}

// alike returns how many letters two names share at their beginnings and ends.
func alike(a, b string) (n int) {
	least := min(len(a), len(b))
	for n < least && a[n] == b[n] {
		n++
	}
	for tail := 1; n < least && a[len(a)-tail] == b[len(b)-tail]; tail++ {
		n++
	}
	return n
}
