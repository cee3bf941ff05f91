package fleet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var stepTime = time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)

// canaryOf returns a trial of acks=all. If started is not 0, the canary is fixed at that minute after stepTime.
func canaryOf(percent, started int) dynconfig.Setting {
	t := &dynconfig.Trial{Value: new("all"), Percent: percent}
	if started != 0 {
		t.StartedBy = stepTime.Add(time.Duration(started) * time.Minute)
	}
	return dynconfig.Setting{Trial: t}
}

func TestStepOfNamesWhatAChangeDoesToATrial(t *testing.T) {
	type setting = dynconfig.Setting
	all, one := new("all"), new("1")
	expired := setting{Trial: &dynconfig.Trial{Value: all, Until: stepTime}}
	for name, tt := range map[string]struct {
		before, after setting
		want          Step
		audience      string
	}{
		"a permanent value":           {setting{}, setting{Standing: all}, StepSets, ""},
		"that after an expired trial": {expired, setting{Standing: all}, StepSets, ""},
		"a new canary":                {setting{}, canaryOf(60, -5), StepStarts, "a canary (started)"},
		"one after an expired trial":  {expired, canaryOf(60, -5), StepStarts, "a canary (started)"},
		"another value":               {setting{Trial: &dynconfig.Trial{Value: one, Percent: 90}}, canaryOf(60, 0), StepStarts, "a canary (started)"},
		"a higher percentage":         {canaryOf(60, -5), canaryOf(61, -6), StepWidens, "a canary (widened)"},
		"a refill":                    {canaryOf(60, -5), canaryOf(5, -1), StepWidens, "a canary (widened)"},
		"no longer fixed":             {canaryOf(60, -5), canaryOf(5, 0), StepWidens, "a canary (widened)"},
		"all clients":                 {canaryOf(60, -5), canaryOf(0, 0), StepWidens, ""},
		"a lower percentage":          {canaryOf(60, -5), canaryOf(59, -5), StepNarrows, "a canary (narrowed)"},
		"an earlier start":            {canaryOf(60, -5), canaryOf(60, -6), StepNarrows, "a canary (narrowed)"},
		"newly fixed":                 {canaryOf(60, 0), canaryOf(60, -5), StepNarrows, "a canary (narrowed)"},
		"the same clients":            {canaryOf(60, -5), canaryOf(60, -5), StepRepeats, "a canary"},
		"a confirmation":              {canaryOf(60, -5), setting{Standing: all}, StepConfirms, ""},
		"that of a removal":           {setting{Standing: one, Trial: &dynconfig.Trial{Percent: 5}}, setting{}, StepConfirms, ""},
		"a rollback":                  {canaryOf(60, -5), setting{}, StepEnds, ""},
		"another permanent value":     {canaryOf(60, -5), setting{Standing: one}, StepEnds, ""},
	} {
		change := dynconfig.Override{Before: tt.before, Setting: tt.after}
		assert.Equal(t, tt.want, StepOf(change, stepTime), name)
		assert.Equal(t, tt.audience, AudienceAfter(change, stepTime), name)
	}
}

func TestANarrowingReplacesAFixedCanaryButARefillDoesNot(t *testing.T) {
	o := dynconfig.Override{Entity: dynconfig.User("alice"), Key: dynconfig.Acks, Setting: canaryOf(60, -5)}
	replaces := func(next dynconfig.Setting) bool {
		stored := admin.Overrides{All: []dynconfig.Override{{Entity: o.Entity, Key: o.Key, Setting: next}}}
		return NewScope("", stored, nil, stepTime).Replaces(&Rollout{Override: o})
	}
	assert.True(t, replaces(canaryOf(60, -6)))
	assert.False(t, replaces(canaryOf(5, -1)))
}

func TestAFixedCanaryChangesNothingForALaterClient(t *testing.T) {
	o := dynconfig.Override{Entity: dynconfig.User("alice"), Key: dynconfig.Acks, Setting: canaryOf(99, -5), At: stepTime}
	scope := NewScope("", admin.Overrides{All: []dynconfig.Override{o}}, nil, stepTime)
	r := &pushconfig.Report{Instance: "a", Since: o.Trial.StartedBy, Limits: pushconfig.Limits{FixedCanary: true}}
	assert.Equal(t, stepTime, scope.changedAt(o.Target(), r))
	r.Since = r.Since.Add(time.Second)
	assert.Zero(t, scope.changedAt(o.Target(), r))
}
