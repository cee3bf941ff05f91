package group

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// stableMember has joined with the configured timeout of 45. Its heartbeats are so rare that kgo is never overdue.
func stableMember() *Member {
	m := NewMember(false, time.Hour)
	m.join("", 1, 1)
	return m
}

// join plays a successful join.
func (m *Member) join(memberID string, metadata uint64, generation int32) {
	m.JoinStarted()
	m.JoinSent(45, memberID, metadata, SinceKafka35)
	m.JoinAnswered(true, generation)
	m.HeartbeatSent("localhost:9092")
	m.Synced()
}

// outlook is what a member reports, and what it will do next.
type outlook struct {
	reported, shortest int32
	refused            []int64
	rejoins            bool
	nextUpdate         int32
}

func (m *Member) outlook() outlook {
	return outlook{
		reported:   m.Status().SessionTimeout,
		shortest:   m.Status().Shortest,
		refused:    m.Limits(pushconfig.Limits{}).RefusedSessionMillis,
		rejoins:    !m.RejoinDue(time.Now()).IsZero(),
		nextUpdate: m.ClaimUpdate(),
	}
}

func TestAnUpdateSettlesTheTimeoutOnlyIfNothingOvertookIt(t *testing.T) {
	later := time.Now().Add(time.Hour)
	rollBack := func(m *Member) { m.SetOverrides(nil, later) }
	for name, tt := range map[string]struct {
		meanwhile func(*Member) // while the update from 45 to 20 is in flight
		err       error
		want      outlook
	}{
		"accepted":                 {nil, nil, outlook{reported: 20, shortest: 20}},
		"not supported":            {nil, kerr.InconsistentGroupProtocol, outlook{reported: 45, shortest: 45, rejoins: true}},
		"refused":                  {nil, kerr.InvalidSessionTimeout, outlook{reported: 45, shortest: 45, refused: []int64{20}, rejoins: true, nextUpdate: 30}},
		"lost":                     {nil, io.EOF, outlook{reported: 45, shortest: 20, rejoins: true}},
		"accepted after a removal": {rollBack, nil, outlook{reported: 20, shortest: 20, rejoins: true, nextUpdate: 45}},
		"refused after a removal":  {rollBack, kerr.InvalidSessionTimeout, outlook{reported: 45, shortest: 45}},
		"lost during a rebalance":  {func(m *Member) { m.join("m", 2, 2) }, io.EOF, outlook{reported: 20, shortest: 20}},
	} {
		m := stableMember()
		m.SetOverrides([]int32{20, 30}, later)
		require.EqualValues(t, 20, m.ClaimUpdate(), name)
		require.Zero(t, m.RejoinDue(later), "%s: the rejoin waits for the update", name)
		if tt.meanwhile != nil {
			tt.meanwhile(m)
		}
		m.FinishUpdate(tt.err)
		assert.Equal(t, tt.want, m.outlook(), name)
	}
}

func TestATimeoutInAnUpdateAndAJoinIsPendingUntilOneOfThemIsAcceptedOrRefused(t *testing.T) {
	type event struct {
		name    string
		happen  func(m *Member, metadata uint64)
		decides bool // the coordinator has accepted or refused the timeout
	}
	update := func(name string, err error, decides bool) event {
		return event{"update " + name, func(m *Member, _ uint64) { m.FinishUpdate(err) }, decides}
	}
	lostUpdate, unsupportedUpdate := update("lost", io.EOF, false), update("not supported", kerr.InconsistentGroupProtocol, false)
	// A join whose answer is lost is simply followed by another.
	sent := event{"join sent", func(m *Member, metadata uint64) { m.JoinStarted(); m.JoinSent(45, "m", metadata, SinceKafka35) }, false}
	failed := event{"join failed", func(m *Member, _ uint64) { m.JoinAnswered(false, -1) }, false}
	accepted := event{"join accepted", func(m *Member, _ uint64) { m.JoinAnswered(true, 2) }, true}
	refused := event{"join refused", func(m *Member, _ uint64) {
		m.JoinAnswered(false, -1)
		if m.enforced.sent != 45 { // otherwise, the update was refused before this join, which carries no override
			m.JoinRefused()
		}
	}, true}
	synced := event{"synced", func(m *Member, _ uint64) { m.HeartbeatSent("localhost:9092"); m.Synced() }, false}

	play := func(timeout int32, metadata uint64, events []event, want pushconfig.State) {
		m := stableMember()
		m.SetOverrides([]int32{timeout}, time.Now().Add(time.Hour))
		require.Equal(t, timeout, m.ClaimUpdate())
		var history []string
		wantNow := pushconfig.Pending
		for _, e := range events {
			e.happen(m, metadata)
			history = append(history, e.name)
			if e.decides {
				wantNow = want
			}
			name := fmt.Sprintf("timeout %d, metadata %d: %q", timeout, metadata, history)
			assert.Equal(t, wantNow, m.stateOf(timeout), name)
			if e.name != sent.name || !slices.Contains(history, lostUpdate.name) { // see enforced.joinSent
				assert.Equal(t, wantNow == pushconfig.Applied, m.Status().SessionTimeout == timeout, name)
			}
		}
	}
	for want, outcomes := range map[pushconfig.State]struct {
		updates  []event
		lastJoin []event
	}{
		pushconfig.Applied: {[]event{update("accepted", nil, true), lostUpdate, unsupportedUpdate}, []event{sent, accepted, synced}},
		pushconfig.Refused: {[]event{update("refused", kerr.InvalidSessionTimeout, true), lostUpdate, unsupportedUpdate}, []event{sent, refused, sent, accepted, synced}},
	} {
		for _, earlierJoins := range [][]event{nil, {sent}, {sent, failed}} {
			joins := slices.Concat(earlierJoins, outcomes.lastJoin)
			for _, answer := range outcomes.updates {
				for at := range len(joins) + 1 {
					events := slices.Insert(slices.Clone(joins), at, answer)
					for _, metadata := range []uint64{1, 2} { // as in the previous join, or new
						play(20, metadata, events, want)
						play(90, metadata, events, want)
					}
				}
			}
		}
	}
}

// stateOf returns the state that the client shows for an override with that timeout.
func (m *Member) stateOf(timeout int32) pushconfig.State {
	switch {
	case slices.Contains(m.Limits(pushconfig.Limits{}).RefusedSessionMillis, int64(timeout)):
		return pushconfig.Refused
	case m.Status().SessionTimeout == timeout:
		return pushconfig.Applied
	}
	return pushconfig.Pending
}

func TestARefusalDoesNotRuleOutTheTimeoutOfAnotherLostJoin(t *testing.T) {
	m := stableMember()
	for _, timeout := range []int32{20, 90, 20} {
		m.SetOverrides([]int32{timeout}, time.Now())
		m.JoinSent(45, "m", 2, SinceKafka35)
	}
	m.JoinAnswered(false, -1)
	m.JoinRefused()
	assert.EqualValues(t, 90, m.Status().SessionTimeout)
}

func TestTheTimeoutOfAFirstJoinCountsBeforeItsAnswer(t *testing.T) {
	m := NewMember(false, time.Hour)
	m.SetOverrides([]int32{20}, time.Now())
	m.JoinStarted()
	m.JoinSent(45, "", 1, SinceKafka35)
	assert.Equal(t, pushconfig.Applied, m.stateOf(20))
}

func TestALostUpdateIsRepeatedAfterEachPollUnlessARejoinFollows(t *testing.T) {
	m := stableMember()
	m.SetOverrides([]int32{90}, time.Now().Add(time.Hour))
	require.EqualValues(t, 90, m.ClaimUpdate())
	m.FinishUpdate(io.EOF)
	m.Polled(false)
	require.Equal(t, outlook{reported: 45, shortest: 45, rejoins: true}, m.outlook())

	m.join("m", 1, 1) // the coordinator may ignore it
	for range 3 {
		require.EqualValues(t, 90, m.ClaimUpdate())
		m.FinishUpdate(io.EOF)
		require.Equal(t, outlook{reported: 90, shortest: 45}, m.outlook())
		m.Polled(false)
	}
	require.EqualValues(t, 90, m.ClaimUpdate())
	m.FinishUpdate(nil)
	m.Polled(false)
	assert.Equal(t, outlook{reported: 90, shortest: 90}, m.outlook())
}

func TestALostJoinResponseCostsARejoinOnlyIfTheTimeoutChangedMeanwhile(t *testing.T) {
	for name, tt := range map[string]struct {
		retriedWith int32
		want        outlook
	}{
		"the same timeout": {20, outlook{reported: 20, shortest: 20}},
		"another timeout":  {90, outlook{reported: 20, shortest: 20, rejoins: true, nextUpdate: 90}},
	} {
		m := stableMember()
		m.SetOverrides([]int32{20}, time.Now())
		m.JoinSent(45, "m", 2, SinceKafka35)
		m.SetOverrides([]int32{tt.retriedWith}, time.Now().Add(time.Hour))
		m.join("m", 2, 2)
		assert.Equal(t, tt.want, m.outlook(), name)
	}
}

// This test takes real time, because a clock that stands still hides a second reading of it.
func TestAnAddedHeartbeatForcesNoRejoinRightAfterOneOfKgo(t *testing.T) {
	for range 1000 {
		m := stableMember()
		require.False(t, m.AddedHeartbeatAnswered(m.AddedHeartbeatSent(), 0, true))
	}
}

func TestAMemberRejoinsWithATimeoutThatOnlyThePreviousClusterRefused(t *testing.T) {
	due := time.Now().Add(time.Hour)
	m := NewMember(false, time.Hour)
	m.SetOverrides([]int32{20}, due)
	m.JoinSent(45, "", 1, SinceKafka35)
	m.JoinRefused()
	m.join("", 1, 1) // on the new cluster, before the client notices the move
	require.Equal(t, outlook{reported: 45, shortest: 45, refused: []int64{20}}, m.outlook())

	m.ForgetRefusals(due)
	m.ForgetRefusals(due.Add(time.Hour)) // without a refusal, a move postpones no rejoin
	assert.Equal(t, due, m.RejoinDue(time.Now()))
	assert.Equal(t, outlook{reported: 45, shortest: 45, rejoins: true, nextUpdate: 20}, m.outlook())
}

func TestAMemberForgetsThatThePreviousClusterRejectedItsJoins(t *testing.T) {
	m := stableMember()
	require.True(t, m.JoinDelivered(kerr.PolicyViolation.Code))
	m.ForgetRefusals(time.Now())
	rejected, _ := m.Rejection()
	assert.Nil(t, rejected)
}
