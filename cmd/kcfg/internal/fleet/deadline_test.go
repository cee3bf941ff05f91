package fleet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// situation is the input of NewScope and Scope.Client.
type situation struct {
	stored  admin.Overrides
	history []dynconfig.Event
	report  *admin.ClientReport
}

// pendingSituation returns an override of alice from changeTime, and a client that reports it as pending.
// The client's interval is one minute, and its fetch wait is five seconds.
func pendingSituation(key, value string) *situation {
	r := consumerReport("")
	r.Kind |= pushconfig.Producer
	r.Member = ""
	r.Configs = configsOf("acks=1 fetch.max.wait.ms=5000 fetch.min.bytes=1 heartbeat.interval.ms=3000 session.timeout.ms=45000")
	configured, _ := r.Config(key)
	r.Overrides = []pushconfig.Override{{Key: key, Entity: "user", Value: value, State: pushconfig.Pending, InForce: configured, Own: configured}}
	o := minBytes(alice, value)
	o.Key = key
	return &situation{report: r, stored: admin.Overrides{Header: dynconfig.Header{Version: 1}, All: []dynconfig.Override{o}}}
}

// stateAt returns the state of a key if the report was sent the given time after changeTime.
func (s *situation) stateAt(t *testing.T, key string, after time.Duration) KeyState {
	t.Helper()
	s.report.At = changeTime.Add(after)
	for _, k := range NewScope("", s.stored, s.history, s.report.At).Client(s.report, nil).Keys {
		if k.Key == key {
			return k
		}
	}
	require.FailNow(t, "the client has no state for "+key)
	return KeyState{}
}

func TestIdleStartsRightAfterItsDeadline(t *testing.T) {
	const usual = time.Minute + 10*time.Second
	hourLater := changeTime.Add(time.Hour)
	removal := func(e dynconfig.Entity, key string) func(*situation) {
		return func(s *situation) {
			s.history = []dynconfig.Event{{At: hourLater, Overrides: []dynconfig.Override{{Entity: e, Key: key}}}}
		}
	}
	for name, tt := range map[string]struct {
		key, value string
		edit       func(*situation)
		deadline   time.Duration
	}{
		"one interval and ten seconds": {"acks", "all", nil, usual},
		"a fetch key adds the wait":    {"fetch.min.bytes", "5", nil, usual + 5*time.Second},
		"the effective wait counts": {"fetch.min.bytes", "5", func(s *situation) {
			s.report.Overrides = append(s.report.Overrides, pushconfig.Override{Key: "fetch.max.wait.ms", State: pushconfig.Applied, InForce: "9000"})
		}, usual + 9*time.Second},
		"a group key adds the rejoin": {"session.timeout.ms", "60000", nil, usual + 2*time.Minute},
		"longer cluster interval":     {"acks", "all", func(s *situation) { s.stored.Header.IntervalMillis = 120_000 }, usual + time.Minute},
		"shorter cluster interval":    {"acks", "all", func(s *situation) { s.stored.Header.IntervalMillis = 1000 }, usual},
		"later start":                 {"acks", "all", func(s *situation) { s.report.Since = hourLater }, time.Hour + usual},
		"later resume":                {"acks", "all", func(s *situation) { s.stored.Header.At = hourLater }, time.Hour + usual},
		"inherited later":             {"acks", "all", removal(orders, "acks"), time.Hour + usual},
		"change of another client ID": {"acks", "all", removal(alice.Client("audit"), "acks"), usual},
		"change of another key":       {"acks", "all", removal(alice, "fetch.min.bytes"), usual},
		"change of the paired key":    {"session.timeout.ms", "60000", removal(alice, "heartbeat.interval.ms"), time.Hour + usual + 2*time.Minute},
		"end of a trial": {"acks", "all", func(s *situation) {
			s.stored.All[0].Trial = &dynconfig.Trial{Value: new("1"), Until: hourLater}
		}, time.Hour + usual},
		"a restore is not a change": {"acks", "all", func(s *situation) {
			s.report.Since = changeTime
			s.stored.All[0].At = hourLater
			s.history = []dynconfig.Event{{At: hourLater, Restored: true, Overrides: s.stored.All}}
		}, usual},
		"unknown overrides": {"acks", "all", func(s *situation) {
			s.report.Since = changeTime
			s.stored = admin.Overrides{}
		}, usual},
	} {
		t.Run(name, func(t *testing.T) {
			s := pendingSituation(tt.key, tt.value)
			if tt.edit != nil {
				tt.edit(s)
			}
			k := s.stateAt(t, tt.key, tt.deadline)
			assert.Equal(t, pushconfig.Pending, k.State)
			assert.Equal(t, k.Own, k.InForce)
			k = s.stateAt(t, tt.key, tt.deadline+time.Millisecond)
			assert.Equal(t, Idle, k.State)
			assert.Equal(t, tt.value, k.InForce, "an idle value counts as effective")
		})
	}
}

func TestIdleNeedsTheClientToHaveHadTheValueLongEnough(t *testing.T) {
	for name, tt := range map[string]struct {
		key, value       string
		interval, needed time.Duration
	}{
		"one interval":         {"acks", "all", time.Minute, time.Minute},
		"at least ten seconds": {"acks", "all", time.Second, 10 * time.Second},
		"at most four minutes": {"acks", "all", 30 * time.Minute, 4 * time.Minute},
		"a codec":              {"compression.type", "zstd", time.Minute, time.Minute},
		"a fetch key":          {"fetch.min.bytes", "5", time.Minute, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			s := pendingSituation(tt.key, tt.value)
			s.report.IntervalMillis = tt.interval.Milliseconds()
			s.report.PendingMillis = map[string]int64{tt.key: tt.needed.Milliseconds()}
			assert.Equal(t, Idle, s.stateAt(t, tt.key, time.Hour).State)
			assert.Equal(t, pushconfig.Pending, s.stateAt(t, tt.key, tt.interval).State, "the change must be old enough too")

			s.report.PendingMillis[tt.key]--
			assert.Equal(t, pushconfig.Pending, s.stateAt(t, tt.key, time.Hour).State)
			s.stored = admin.Overrides{}
			assert.Equal(t, pushconfig.Pending, s.stateAt(t, tt.key, time.Hour).State, "also if the overrides are unknown")
		})
	}
}

func TestIdleIgnoresThePendingTimeOfAGroupSetting(t *testing.T) {
	for key, value := range map[string]string{dynconfig.SessionTimeout: "60000", dynconfig.Acks: "all"} {
		s := pendingSituation(key, value)
		s.report.PendingMillis = map[string]int64{dynconfig.SessionTimeout: 0}
		assert.Equal(t, Idle, s.stateAt(t, key, time.Hour).State, key)
	}
}

func TestIdleExcludesAClientWhoseCoordinatorMayKeepTheOldTimeout(t *testing.T) {
	for name, edit := range map[string]func(*admin.ClientReport){
		"member":           func(r *admin.ClientReport) { r.Member = "m" },
		"withheld ID":      func(r *admin.ClientReport) { r.Withheld.ClientID = "a token" },
		"earlier override": func(r *admin.ClientReport) { r.Overrides[0].InForce = "50000" },
	} {
		s := pendingSituation(dynconfig.SessionTimeout, "60000")
		require.Equal(t, Idle, s.stateAt(t, dynconfig.SessionTimeout, time.Hour).State)
		edit(s.report)
		assert.Equal(t, pushconfig.Pending, s.stateAt(t, dynconfig.SessionTimeout, time.Hour).State, name)
	}
}

func TestIdleExcludesAProducerThatWaitsForTheBrokers(t *testing.T) {
	s := pendingSituation("acks", "all")
	require.Equal(t, Idle, s.stateAt(t, "acks", time.Hour).State)
	s.report.Overrides[0].InForce = "all"
	assert.Equal(t, pushconfig.Pending, s.stateAt(t, "acks", time.Hour).State)
}

func TestRefusalReplacesThePredictionOnceTheClientHasPolled(t *testing.T) {
	s := pendingSituation("acks", "all")
	s.report.Overrides[0].State = pushconfig.Refused
	k := s.stateAt(t, "acks", time.Minute)
	assert.Equal(t, pushconfig.Pending, k.State)
	assert.Equal(t, "all", k.Desired)
	assert.Equal(t, changeTime.Add(2*time.Minute), k.NextPoll)

	k = s.stateAt(t, "acks", time.Minute+time.Millisecond)
	assert.Equal(t, pushconfig.Refused, k.State)
	assert.Equal(t, "1", k.Desired)
	assert.Zero(t, k.NextPoll)

	s.report.PollProblem = "no Read ACL"
	k = s.stateAt(t, "acks", time.Hour)
	assert.Equal(t, pushconfig.Pending, k.State)
	assert.Contains(t, k.Reason, "no Read ACL")
	assert.Zero(t, k.NextPoll)
}

func TestTrialEndsExactlyAtItsDeadline(t *testing.T) {
	s := pendingSituation("fetch.min.bytes", "5")
	s.stored.All[0].Trial = &dynconfig.Trial{Value: new("9"), Until: changeTime.Add(time.Hour)}
	k := s.stateAt(t, "fetch.min.bytes", time.Hour-time.Millisecond)
	assert.True(t, k.InTrial)
	assert.Equal(t, "9", k.Desired)
	k = s.stateAt(t, "fetch.min.bytes", time.Hour)
	assert.False(t, k.InTrial)
	assert.Equal(t, "5", k.Desired)
}

func TestTrialSelectsByInstanceOrForAGroupKeyByGroup(t *testing.T) {
	trial := &dynconfig.Trial{Value: new("60000"), Percent: 50}
	names := make(map[bool]string) // by whether the trial covers them
	for _, name := range "abcdefghij" {
		names[trial.Covers(string(name))] = string(name)
	}
	require.Len(t, names, 2)
	for key, byGroup := range map[string]bool{"fetch.min.bytes": false, "session.timeout.ms": true, "heartbeat.interval.ms": true} {
		for _, covered := range []bool{false, true} {
			s := pendingSituation(key, "7000")
			s.stored.All[0].Trial = trial
			s.report.Group = names[covered]
			s.report.Instance = names[!covered]
			assert.Equal(t, covered == byGroup, s.stateAt(t, key, 0).InTrial, key)
		}
	}
}

func TestNeedsHistoryOnlyForStatesThatDependOnTime(t *testing.T) {
	for o, want := range map[pushconfig.Override]bool{
		{Key: "acks", State: pushconfig.Applied}:                  false,
		{Key: "acks", State: pushconfig.NotApplicable}:            false,
		{Key: "acks", State: pushconfig.Pending}:                  true,
		{Key: "acks", State: pushconfig.Refused}:                  true,
		{Key: "session.timeout.ms", State: pushconfig.Applied}:    true,
		{Key: "heartbeat.interval.ms", State: pushconfig.Applied}: true,
	} {
		reports := make([]admin.ClientReport, 2)
		reports[1].Overrides = []pushconfig.Override{o}
		assert.Equal(t, want, NeedsHistory(reports), o)
	}
}
