package dynconfig_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestOriginsDefaultToTheLastChange(t *testing.T) {
	last := dynconfig.Origin{By: "alice", Reason: "latency", At: now}
	earlier := dynconfig.Origin{By: "bob", Reason: "durability", At: now.Add(-time.Hour)}
	both := dynconfig.Setting{Standing: new("all"), Trial: &dynconfig.Trial{Percent: 10}}
	var none dynconfig.Origin
	for name, tc := range map[string]struct {
		override         dynconfig.Override
		permanent, trial dynconfig.Origin
	}{
		"removed":                    {dynconfig.Override{}, none, none},
		"a permanent value":          {dynconfig.Override{Setting: dynconfig.Setting{Standing: both.Standing}}, last, none},
		"a trial":                    {dynconfig.Override{Setting: dynconfig.Setting{Trial: both.Trial}}, none, last},
		"an earlier permanent value": {dynconfig.Override{Setting: both, StandingOrigin: &earlier}, earlier, last},
		"an earlier trial":           {dynconfig.Override{Setting: both, TrialOrigin: &earlier}, last, earlier},
	} {
		o := tc.override
		o.By, o.Reason, o.At = last.By, last.Reason, last.At
		permanent, trial := o.Origins()
		assert.Equal(t, tc.permanent, permanent, name)
		assert.Equal(t, tc.trial, trial, name)
	}
}

func TestWithPermanentEndsTheTrialAndKeepsThePreviousValueAsFallback(t *testing.T) {
	type setting = dynconfig.Setting
	trial := &dynconfig.Trial{Value: new("7"), Percent: 10}
	for name, tc := range map[string]struct{ before, want setting }{
		"the first value": {setting{Trial: trial}, setting{Standing: new("5")}},
		"another value":   {setting{Standing: new("3"), Fallback: new("2"), Trial: trial}, setting{Standing: new("5"), Fallback: new("3")}},
		"the same value":  {setting{Standing: new("5"), Fallback: new("2"), Trial: trial}, setting{Standing: new("5"), Fallback: new("2")}},
	} {
		assert.Equal(t, tc.want, tc.before.WithPermanent("5"), name)
	}
}

func TestNormalReturnsTheCanonicalFormAndLeavesItsInputUnchanged(t *testing.T) {
	setting := func(value string, until time.Time) dynconfig.Setting {
		return dynconfig.Setting{Standing: new(value), Fallback: new(value), Trial: &dynconfig.Trial{Value: new(value), Percent: 10, Until: until}}
	}
	local := now.Add(999 * time.Millisecond).In(time.FixedZone("", -8*3600))
	in := setting("-1", local)
	got, err := in.Normal("acks")
	assert.NoError(t, err)
	assert.Equal(t, setting("all", now), got)
	assert.Equal(t, setting("-1", local), in)
}

func TestNormalRejectsInvalidValuesAndTrials(t *testing.T) {
	const invalidValue, invalidTrial = "acks=2: it must be all, 1 or 0", "a trial needs a key that can be overridden"
	trial := func(t dynconfig.Trial) dynconfig.Setting { return dynconfig.Setting{Trial: &t} }
	for name, tc := range map[string]struct {
		key     string
		setting dynconfig.Setting
		wantErr string
	}{
		"a removal":                   {"acks", dynconfig.Setting{}, ""},
		"a removal of an unknown key": {"linger.ms", dynconfig.Setting{}, ""},
		"an invalid permanent value":  {"acks", dynconfig.Setting{Standing: new("2")}, invalidValue},
		"an invalid fallback":         {"acks", dynconfig.Setting{Standing: new("1"), Fallback: new("2")}, invalidValue},
		"an invalid trial value":      {"acks", trial(dynconfig.Trial{Value: new("2"), Percent: 10}), invalidValue},
		"a trial of an unknown key":   {"linger.ms", trial(dynconfig.Trial{Percent: 10}), invalidTrial},
		"a negative percentage":       {"acks", trial(dynconfig.Trial{Percent: -1}), invalidTrial},
		"1 percent":                   {"acks", trial(dynconfig.Trial{Percent: 1}), ""},
		"99 percent":                  {"acks", trial(dynconfig.Trial{Percent: 99}), ""},
		"100 percent":                 {"acks", trial(dynconfig.Trial{Percent: 100}), invalidTrial},
		"all clients until a time":    {"acks", trial(dynconfig.Trial{Until: now}), ""},
		"all clients forever":         {"acks", trial(dynconfig.Trial{}), invalidTrial},
	} {
		got, err := tc.setting.Normal(tc.key)
		if tc.wantErr != "" {
			assert.ErrorContains(t, err, tc.wantErr, name)
			continue
		}
		assert.NoError(t, err, name)
		assert.Equal(t, tc.setting, got, name)
	}
}
