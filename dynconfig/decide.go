package dynconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Decision describes which overrides a client should apply.
type Decision struct {
	// Values holds the values that replace the client's configured values, in the form that Parse
	// returns.
	Values map[string]int32
	// States lists the state of each override, sorted by key. Here, Applied means that the client
	// should apply the override.
	States []pushconfig.Override
	// Next is when a trial expires and the decision must be made again. It is zero if no trial
	// expires.
	Next time.Time
}

// Decide evaluates overrides for the client that r describes, and ignores overrides for other
// entities. Pass the brokers' time as now, or the zero time if it is unknown.
func Decide(r *pushconfig.Report, all []Override, now time.Time) Decision {
	d := Decision{Values: make(map[string]int32)}
	choices := make(map[string]*choice)
	user := User(r.User)
	for _, e := range []Entity{user.Client(r.ClientID), user} {
		for i := range all {
			if o := &all[i]; o.Entity == e && r.User != "" {
				c := choices[o.Key]
				if c == nil {
					c = &choice{key: o.Key, r: r}
					choices[o.Key] = c
				}
				c.add(o, now)
				if t := o.Trial; t.Running(now) && !t.Until.IsZero() && (d.Next.IsZero() || t.Until.Before(d.Next)) {
					d.Next = t.Until
				}
			}
		}
	}
	for key, c := range choices {
		if len(c.values) == 0 {
			delete(choices, key)
			continue
		}
		c.settle()
	}
	settlePair(r, choices[SessionTimeout], choices[HeartbeatInterval])
	for _, c := range choices {
		d.States = append(d.States, c.state())
		if v := c.value(); v != nil {
			d.Values[c.key], _ = Parse(c.key, *v)
		}
	}
	d.limitPartitionBytes()
	slices.SortFunc(d.States, func(a, b pushconfig.Override) int { return strings.Compare(a.Key, b.Key) })
	return d
}

// limitPartitionBytes lowers the partition limit to the limit of the whole fetch, as kgo does with
// its options.
func (d *Decision) limitPartitionBytes() {
	limit, ok := d.Values[FetchMaxBytes]
	if !ok || d.Values[MaxPartitionFetchBytes] <= limit {
		return
	}
	d.Values[MaxPartitionFetchBytes] = limit
	for i := range d.States {
		if s := &d.States[i]; s.Key == MaxPartitionFetchBytes {
			s.InForce = Text(s.Key, limit)
			s.Reason = cmp.Or(s.Reason, "limited by the override of "+FetchMaxBytes)
		}
	}
}

// choice is the choice of a value for one key.
type choice struct {
	key    string
	r      *pushconfig.Report
	entity string    // what the first value is set for
	values []*string // the best first, nil for the client's own
	at     int       // the one in force; the client's own behind the last

	refused *refusal // of the first value
}

// refusal is why a client does not use a value.
type refusal struct {
	state  pushconfig.State
	reason string
}

func refuse(format string, args ...any) *refusal {
	return &refusal{pushconfig.Refused, fmt.Sprintf(format, args...)}
}

func notApplicable(format string, args ...any) *refusal {
	return &refusal{pushconfig.NotApplicable, fmt.Sprintf(format, args...)}
}

func (c *choice) add(o *Override, now time.Time) {
	s := o.Setting
	name := c.r.Instance
	if ofGroup(c.key) {
		name = c.r.Group
	}
	if s.Trial.Running(now) && s.Trial.Covers(name) {
		c.values = append(c.values, s.Trial.Value)
	}
	if s.Standing != nil {
		c.values = append(c.values, s.Standing)
		if s.Fallback != nil {
			c.values = append(c.values, s.Fallback)
		}
	}
	if len(c.values) > 0 && c.entity == "" {
		c.entity = "user"
		if _, one := o.Entity.ClientID(); one {
			c.entity = "client-id"
		}
	}
}

// value returns the value in force, nil for the client's own.
func (c *choice) value() *string {
	if c == nil || c.at >= len(c.values) {
		return nil
	}
	return c.values[c.at]
}

// settle goes on to the first value that the client can use.
func (c *choice) settle() {
	for v := c.value(); v != nil; v = c.value() {
		why := judge(c.r, c.key, *v)
		if why == nil {
			return
		}
		c.skip(why)
	}
}

// skip leaves the value in force for the next one.
func (c *choice) skip(why *refusal) {
	if c.refused == nil {
		c.refused = why
	}
	c.at++
}

func (c *choice) state() pushconfig.Override {
	own, _ := c.r.Config(c.key)
	s := pushconfig.Override{Key: c.key, Entity: c.entity, Own: own, InForce: own, State: pushconfig.Applied}
	if c.values[0] != nil {
		s.Value = *c.values[0]
	}
	if v := c.value(); v != nil {
		s.InForce = *v
	}
	if c.refused != nil {
		s.State, s.Reason = c.refused.state, c.refused.reason
	}
	return s
}

// settlePair keeps the heartbeat interval below the session timeout. Where it is not,
// both overrides are left for the next one.
func settlePair(r *pushconfig.Report, session, heartbeat *choice) {
	for session.value() != nil || heartbeat.value() != nil {
		s, h := number(r, SessionTimeout, session), number(r, HeartbeatInterval, heartbeat)
		if h < s {
			return
		}
		why := refuse("%s=%d is not below %s=%d; override both keys", HeartbeatInterval, h, SessionTimeout, s)
		for _, c := range []*choice{session, heartbeat} {
			if c.value() != nil {
				c.skip(why)
				c.settle()
			}
		}
	}
}

// number returns the value of a key that is in force.
func number(r *pushconfig.Report, key string, c *choice) int32 {
	own, _ := r.Config(key)
	if v := c.value(); v != nil {
		own = *v
	}
	n, _ := Parse(key, own)
	return n
}
