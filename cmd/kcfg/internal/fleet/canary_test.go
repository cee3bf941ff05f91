package fleet

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAChangeOfThePermanentValueIsNeverOutsideACanary(t *testing.T) {
	type setting = dynconfig.Setting
	one := setting{Standing: new("1")}
	assert.True(t, IsOutsideCanary(dynconfig.Override{OutsideCanary: true, Setting: one, Before: one}))
	assert.False(t, IsOutsideCanary(dynconfig.Override{Setting: one, Before: one}))
	assert.False(t, IsOutsideCanary(dynconfig.Override{OutsideCanary: true, Before: one}))
	assert.False(t, IsOutsideCanary(dynconfig.Override{OutsideCanary: true, Setting: setting{Standing: one.Standing, Fallback: new("0")}, Before: one}))
}

func TestAClientJoinsOrLeavesATrialOnlyWithItsValue(t *testing.T) {
	user := dynconfig.User("alice")
	change := dynconfig.Override{Entity: user, Key: dynconfig.Acks, Setting: dynconfig.Setting{Trial: &dynconfig.Trial{Value: new("all"), Percent: 10}}}
	for name, tt := range map[string]struct {
		state                   KeyState
		reportedValue, inEffect string // empty if the client reports no override
		want                    bool
	}{
		"in the trial":                {KeyState{Source: user, InTrial: true}, "", "", true},
		"in the trial of its ID":      {KeyState{Source: user.Client("orders"), InTrial: true}, "", "", false},
		"not applicable":              {KeyState{Source: user, InTrial: true, Override: pushconfig.Override{State: pushconfig.NotApplicable}}, "", "", false},
		"has not polled":              {KeyState{Source: user}, "", "", false},
		"has another value":           {KeyState{Source: user}, "1", "1", false},
		"is about to send the value":  {KeyState{Source: user}, "all", "1", true},
		"still sends the value":       {KeyState{Source: user}, "1", "all", true},
		"has it as a permanent value": {KeyState{Source: user, Override: pushconfig.Override{Value: "all"}}, "all", "all", false},
	} {
		tt.state.Key = dynconfig.Acks
		c := Client{Keys: []KeyState{tt.state}}
		if tt.reportedValue != "" {
			c.reported = []pushconfig.Override{{Key: dynconfig.Acks, State: pushconfig.Pending, Value: tt.reportedValue, InForce: tt.inEffect}}
		}
		assert.Equal(t, tt.want, c.JoinsOrLeaves(change), name)
	}
	assert.False(t, new(Client).JoinsOrLeaves(change))
}

func TestACanaryChangesAnOverrideOnlyForTheClientsThatItSelects(t *testing.T) {
	type setting = dynconfig.Setting
	canary := func(percent int) *dynconfig.Trial { return &dynconfig.Trial{Value: new("all"), Percent: percent} }
	var r pushconfig.Report // of a client that 60% selects, and 30% does not
	for i := 0; canary(30).Covers(r.Instance) || !canary(60).Covers(r.Instance); i++ {
		r.Instance = strconv.Itoa(i)
	}
	setAt := time.Unix(1e9, 0)
	now := setAt.Add(time.Hour)
	one := new("1")
	for name, tt := range map[string]struct {
		before, after setting
		counts        bool
	}{
		"a canary without it":    {setting{}, setting{Trial: canary(30)}, false},
		"its removal":            {setting{Trial: canary(30)}, setting{}, false},
		"after an expired trial": {setting{Trial: &dynconfig.Trial{Until: setAt}}, setting{Trial: canary(30)}, false},
		"widened":                {setting{Trial: canary(30)}, setting{Trial: canary(60)}, true},
		"narrowed":               {setting{Trial: canary(60)}, setting{Trial: canary(30)}, true},
		"with a permanent value": {setting{}, setting{Standing: one, Trial: canary(30)}, true},
	} {
		o := dynconfig.Override{Entity: dynconfig.User("alice"), Key: dynconfig.Acks, Setting: setting{Standing: one}}
		history := []dynconfig.Event{{At: setAt, Overrides: []dynconfig.Override{o}}}
		o.Before, o.Setting = tt.before, tt.after
		history = append(history, dynconfig.Event{At: now, Overrides: []dynconfig.Override{o}})
		want := setAt
		if tt.counts {
			want = now
		}
		assert.Equal(t, want, NewScope("", admin.Overrides{}, history, now).changedAt(o.Target(), &r), name)
	}
}
