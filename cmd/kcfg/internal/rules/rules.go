package rules

import (
	"slices"
	"strings"
	"time"

	"github.com/expr-lang/expr/vm"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Set is a parsed rules file. It is safe for concurrent use.
type Set struct {
	Rules      []Rule
	Owners     []Owner
	Exceptions []Exception
}

// Rule is a condition that client configurations should meet. A client violates the rule if When is true and
// Require is false.
type Rule struct {
	Name, Severity string // the severity is error, warning or info
	When, Require  string
	Why, Source    string
	Fix            map[string]string // by library: kgo, java, librdkafka
	Keys           []string          // the keys and attributes that Require uses

	when, require *condition
}

// Requires reports whether the Require condition uses a key.
func (r *Rule) Requires(key string) bool { return slices.Contains(r.Keys, valueName(key)) }

// Uses reports whether the When or Require condition uses a key.
func (r *Rule) Uses(key string) bool { return r.usesName(valueName(key)) }

// Uses reports whether any rule uses a key.
func (s *Set) Uses(key string) bool {
	return slices.ContainsFunc(s.Rules, func(r Rule) bool { return r.Uses(key) })
}

// Names returns the names of the rules.
func (s *Set) Names() []string {
	names := make([]string, len(s.Rules))
	for i := range s.Rules {
		names[i] = s.Rules[i].Name
	}
	return names
}

// Owner is responsible for the clients whose user, client ID or group matches a pattern in Clients.
type Owner struct {
	Name, Contact string
	Clients       []string // patterns in which * matches any text
}

// Exception excuses matching clients from a rule until the end of the day Until, in UTC.
type Exception struct {
	Rule, Reason string
	Clients      []string // patterns, as in Owner.Clients
	Until        time.Time
}

// Verdict is the result of evaluating a rule for a client.
type Verdict uint8

// The verdicts.
const (
	NoVerdict Verdict = iota // the rule does not apply, or depends on an unknown value
	Satisfied                // the client meets the requirement
	Violated                 // the client does not meet the requirement
	Excused                  // the client does not meet the requirement, but an exception allows that
)

// severities is ordered from most to least severe.
var severities = []string{"error", "warning", "info"}

// Evaluate fills in the owner and the verdicts of a new client, and returns that client. Exceptions that ended
// before now are ignored.
func (s *Set) Evaluate(c *Client, now time.Time) *Client {
	c.Verdicts = make([]Verdict, len(s.Rules))
	c.set = s
	c.evaluatedAt = now
	c.values["owner"] = ""
	c.values["severity"] = ""
	if c.Owner = s.findOwner(c); c.Owner != nil {
		c.values["owner"] = c.Owner.Name
	}
	machine := vm.VM{MemoryBudget: memoryBudget}
	worstSeverityIndex := len(severities)
	violations := []string{}
	hardCoded := c.hardCodedKeys()
	for i := range s.Rules {
		r := &s.Rules[i]
		switch value := r.eval(c, &machine); {
		case value == yes:
			c.Verdicts[i] = Satisfied
		case value == no && !r.requiresOnly(hardCoded):
			if e := s.findException(c, r.Name, now); e != nil {
				c.Verdicts[i] = Excused
				c.Excuses = append(c.Excuses, e)
				continue
			}
			c.Verdicts[i] = Violated
			violations = append(violations, r.Name)
			worstSeverityIndex = min(worstSeverityIndex, slices.Index(severities, r.Severity))
			c.values["severity"] = severities[worstSeverityIndex]
		}
	}
	c.values["violations"] = violations
	return c
}

// eval returns whether a client meets the requirement, or unknown unless the rule applies.
func (r *Rule) eval(c *Client, machine *vm.VM) truth {
	if r.when.eval(c, machine) != yes {
		return unknown
	}
	return r.require.eval(c, machine)
}

// findOwner returns the first owner that matches a client, or nil.
func (s *Set) findOwner(c *Client) *Owner {
	if i := slices.IndexFunc(s.Owners, func(o Owner) bool { return c.matchesAny(o.Clients) }); i >= 0 {
		return &s.Owners[i]
	}
	return nil
}

// MayApply reports whether any rule applies to the client, or could apply if its unknown values were known.
func (s *Set) MayApply(c *Client) bool {
	machine := vm.VM{MemoryBudget: memoryBudget}
	return slices.ContainsFunc(s.Rules, func(r Rule) bool { return r.when.eval(c, &machine) != no })
}

// findException returns the first exception that excuses a client from a rule, or nil.
func (s *Set) findException(c *Client, rule string, now time.Time) *Exception {
	for i := range s.Exceptions {
		if e := &s.Exceptions[i]; e.Rule == rule && now.Before(e.Until.AddDate(0, 0, 1)) && e.covers(c) {
			return e
		}
	}
	return nil
}

// covers reports whether the exception is for a client. A lone * also covers a client without any name, as in a file.
func (e *Exception) covers(c *Client) bool {
	return slices.Contains(e.Clients, "*") || c.matchesAny(e.Clients)
}

// String returns the end date and the reason, as in "excused until 2027-06-30: a lost measurement does no
// harm".
func (e *Exception) String() string {
	return "excused until " + e.Until.Format(time.DateOnly) + ": " + e.Reason
}

// matchesAny reports whether the client's user, client ID or group matches any of the patterns.
func (c *Client) matchesAny(patterns []string) bool {
	for _, name := range []string{"user", "client.id", "group.id"} {
		text := c.stringValue(name)
		if text != "" && slices.ContainsFunc(patterns, func(p string) bool {
			return matchGlob(p, text) || name == "user" && strings.HasPrefix(p, "User:") && matchGlob(p, "User:"+text)
		}) {
			return true
		}
	}
	return false
}

// matchGlob reports whether text matches a pattern in which * matches any text.
func matchGlob(pattern, text string) bool {
	start, rest, hasStar := strings.Cut(pattern, "*")
	text, ok := strings.CutPrefix(text, start)
	for ok && hasStar {
		var part string
		part, rest, hasStar = strings.Cut(rest, "*")
		if !hasStar {
			return strings.HasSuffix(text, part)
		}
		_, text, ok = strings.Cut(text, part)
	}
	return ok && text == ""
}

// Undecided is a rule of severity error that a client may violate, but that has no verdict.
type Undecided struct {
	Rule *Rule
	// Missing lists the names whose values a verdict needs. It is empty if a value could not be parsed.
	Missing []string
	Excuse  *Exception // nil if no exception covers the client
}

// Undecided returns the rules of severity error that an evaluated client may violate, depending on an unknown value.
//
// An unknown When counts only if the client may hide the value, because it is also how a rule selects the clients that
// have a certain key. Nor does a rule apply if it only misses keys that the client cannot have, such as the linger.ms of
// a consumer.
func (c *Client) Undecided() (all []Undecided) {
	machine := vm.VM{MemoryBudget: memoryBudget}
	for i, verdict := range c.Verdicts {
		r := &c.set.Rules[i]
		if verdict != NoVerdict || r.Severity != "error" || !r.when.mayBe(yes, c, &machine) {
			continue
		}
		var missing []string
		switch absent := c.unknownAmong(r.Keys); r.require.eval(c, &machine) {
		case yes:
			continue
		case no:
			if r.requiresOnly(c.hardCodedKeys()) {
				continue
			}
		case unknown:
			if missing = slices.DeleteFunc(slices.Clone(absent), c.cannotHave); len(absent) > 0 && len(missing) == 0 {
				continue
			}
		}
		if r.when.eval(c, &machine) == unknown {
			missing = append(missing, slices.DeleteFunc(c.unknownAmong(r.when.names), c.lacks)...)
		}
		slices.Sort(missing)
		all = append(all, Undecided{r, slices.Compact(missing), c.set.findException(c, r.Name, c.evaluatedAt)})
	}
	return all
}

func (c *Client) unknownAmong(names []string) (absent []string) {
	for _, name := range names {
		if c.value(name) == nil {
			absent = append(absent, name)
		}
	}
	return absent
}

// lacks reports whether the client has no value for an unknown name. Otherwise, it may have withheld the value, or left
// it out of its allow-list. No allow-list removes the client ID or the group.
func (c *Client) lacks(name string) bool {
	if slices.Contains(c.withheld, name) {
		return false
	}
	return !c.partial || c.cannotHave(name) || name == "client.id" || name == "group.id"
}

// cannotHave reports whether name is a Kafka key that has no effect on a client of this kind, or with this kind of group.
func (c *Client) cannotHave(name string) bool {
	if slices.Contains(ClassicGroupKeys, name) && (c.value("inGroup") == false || !IsClassic(c.stringValue("group.protocol"))) {
		return true
	}
	kinds := pushconfig.KindsOf(name)
	for attribute, kind := range kindAttributes {
		if kinds.Has(kind) && c.value(attribute) == true {
			return false
		}
	}
	return kinds != 0
}
