package rules

import (
	"maps"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Evaluator evaluates a series of reports. The instances of an application usually differ only in their hosts,
// so it passes the verdicts on from one instance to the next.
type Evaluator struct {
	set *Set
	now time.Time

	lastReport pushconfig.Report
	lastSilent bool
	last       *Client
}

// Evaluator returns an Evaluator that ignores the exceptions that ended before now.
func (s *Set) Evaluator(now time.Time) *Evaluator { return &Evaluator{set: s, now: now} }

// Evaluate is like [Set.Evaluate] for the result of [FromReport]. Its results share memory, so do not modify them.
func (e *Evaluator) Evaluate(r *pushconfig.Report, silent bool) *Client {
	if e.last != nil && silent == e.lastSilent && differOnlyInHost(r, &e.lastReport) && !e.set.usesHost() {
		return e.last.onHost(r.Host)
	}
	e.lastReport = *r
	e.lastSilent = silent
	e.last = e.set.evaluate(FromReport(r, silent), e.now)
	return e.last
}

func (s *Set) usesHost() bool {
	return slices.ContainsFunc(s.Rules, func(r Rule) bool { return r.usesName("host") })
}

// onHost returns a copy of an evaluated client with another host.
func (c *Client) onHost(host string) *Client {
	other := *c
	if c.values["host"] != nil { // otherwise it is withheld
		other.differences = slices.DeleteFunc(slices.Clone(c.differences), func(d namedValue) bool { return d.name == "host" })
		other.differences = append(other.differences, namedValue{"host", host})
	}
	return &other
}

// maxDifferences is enough for the names and override states in which the clients of one library differ.
const maxDifferences = 12

type namedValue struct {
	name  string
	value any
}

// ShareValues saves memory if an evaluated client resembles another, which may be nil. The client then keeps
// only the values that differ. Call it once, before the client is used concurrently.
func (c *Client) ShareValues(similar *Client) {
	if similar == nil || c.differences != nil || len(c.values) != len(similar.values) {
		return
	}
	differences := make([]namedValue, 0, maxDifferences)
	for name, value := range c.values {
		switch other, ok := similar.values[name]; {
		case ok && equalValues(value, other):
		case !ok || len(differences) == maxDifferences:
			return
		default:
			differences = append(differences, namedValue{name, value})
		}
	}
	c.values = similar.values
	c.differences = slices.Clone(differences)
}

func equalValues(x, y any) bool {
	if list, ok := x.([]string); ok {
		other, ok := y.([]string)
		return ok && slices.Equal(list, other)
	}
	return x == y
}

// value returns the value of a name, or nil if it is unknown.
func (c *Client) value(name string) any {
	for _, d := range c.differences {
		if d.name == name {
			return d.value
		}
	}
	return c.values[name]
}

// environment returns a map that has the client's values for at least the given names. It must not be modified.
func (c *Client) environment(names []string) map[string]any {
	if !slices.ContainsFunc(c.differences, func(d namedValue) bool { return slices.Contains(names, d.name) }) {
		return c.values
	}
	env := make(map[string]any, len(names))
	for _, name := range names {
		env[name] = c.value(name)
	}
	return env
}

func (c *Client) cloneValues() map[string]any {
	values := maps.Clone(c.values)
	for _, d := range c.differences {
		values[d.name] = d.value
	}
	return values
}
