package rules

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/expr-lang/expr/vm"
)

// Set is the content of a file of rules. It is safe for concurrent use.
type Set struct {
	Rules      []Rule
	Owners     []Owner
	Exceptions []Exception
}

// Rule is violated by the clients for which When is true and Require is false.
type Rule struct {
	Name, Severity string // the severity is error, warning or info
	When, Require  string
	Why, Source    string
	Fix            map[string]string // by library: kgo, java, librdkafka
	Keys           []string          // in Require

	when, require *condition
}

// Requires reports whether a key is in Require.
func (r *Rule) Requires(key string) bool { return slices.Contains(r.Keys, nameOf(key)) }

// Uses reports whether a key is in When or Require.
func (r *Rule) Uses(key string) bool {
	return r.Requires(key) || slices.Contains(r.when.names, nameOf(key))
}

// Uses reports whether a key is in a condition of a rule.
func (s *Set) Uses(key string) bool {
	return slices.ContainsFunc(s.Rules, func(r Rule) bool { return r.Uses(key) })
}

// Owner has the clients whose user, client id or group matches one of Clients.
type Owner struct {
	Name, Contact string
	Clients       []string // * is any text
}

// Exception excuses clients from a rule until the end of a day in UTC.
type Exception struct {
	Rule, Reason string
	Clients      []string // as in Owner
	Until        time.Time
}

// Verdict is what a rule says about a client.
type Verdict uint8

// The verdicts.
const (
	NoVerdict Verdict = iota // the rule does not apply, or the client does not tell a key that decides
	Satisfied                // the client does as the rule requires
	Violated                 // it does not
	Excused                  // it does not, and an exception allows that
)

// severities begin with the worst.
var severities = []string{"error", "warning", "info"}

// Evaluate returns the client with its owner and the verdicts. Exceptions that ended before now do
// not excuse it.
func (s *Set) Evaluate(c *Client, now time.Time) *Client {
	c = &Client{Verdicts: make([]Verdict, len(s.Rules)), values: maps.Clone(c.values), partial: c.partial, KeyPrefix: c.KeyPrefix}
	c.values["owner"], c.values["severity"] = "", ""
	if i := slices.IndexFunc(s.Owners, func(o Owner) bool { return c.matches(o.Clients) }); i >= 0 {
		c.Owner, c.values["owner"] = &s.Owners[i], s.Owners[i].Name
	}
	machine, worst, violations := vm.VM{MemoryBudget: memory}, len(severities), []string{}
	hardCoded := c.hardCodedKeys()
	for i := range s.Rules {
		r := &s.Rules[i]
		if r.when.of(c, &machine) != yes {
			continue
		}
		switch value := r.require.of(c, &machine); {
		case value == yes:
			c.Verdicts[i] = Satisfied
		case value == no && !r.requiresOnly(hardCoded):
			if e := s.exception(c, r.Name, now); e != nil {
				c.Verdicts[i], c.Excuses = Excused, append(c.Excuses, e)
				continue
			}
			c.Verdicts[i] = Violated
			violations = append(violations, r.Name)
			worst = min(worst, slices.Index(severities, r.Severity))
			c.values["severity"] = severities[worst]
		}
	}
	c.values["violations"] = violations
	return c
}

// exception returns the one that excuses a client from a rule, nil without one.
func (s *Set) exception(c *Client, rule string, now time.Time) *Exception {
	for i := range s.Exceptions {
		if e := &s.Exceptions[i]; e.Rule == rule && now.Before(e.Until.AddDate(0, 0, 1)) && c.matches(e.Clients) {
			return e
		}
	}
	return nil
}

// String says until when and why, as in: excused until 2027-06-30: a lost measurement does no harm.
func (e *Exception) String() string {
	return "excused until " + e.Until.Format(time.DateOnly) + ": " + e.Reason
}

func (c *Client) matches(patterns []string) bool {
	for _, name := range []string{"user", "client.id", "group.id"} {
		text, _ := c.values[name].(string)
		if text != "" && slices.ContainsFunc(patterns, func(p string) bool {
			return match(p, text) || name == "user" && strings.HasPrefix(p, "User:") && match(p, "User:"+text)
		}) {
			return true
		}
	}
	return false
}

// match reports whether a text matches a pattern, in which * is any text.
func match(pattern, text string) bool {
	start, rest, star := strings.Cut(pattern, "*")
	text, ok := strings.CutPrefix(text, start)
	for ok && star {
		var part string
		if part, rest, star = strings.Cut(rest, "*"); !star {
			return strings.HasSuffix(text, part)
		}
		_, text, ok = strings.Cut(text, part)
	}
	return ok && text == ""
}
