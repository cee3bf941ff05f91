package group

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestARejectionLastsUntilAJoinHasAnotherResult(t *testing.T) {
	for code, want := range map[int16]*kerr.Error{
		0:                                  nil,
		kerr.GroupAuthorizationFailed.Code: nil,
		kerr.InvalidSessionTimeout.Code:    kerr.InvalidSessionTimeout,
		kerr.PolicyViolation.Code:          kerr.PolicyViolation,
		kerr.MemberIDRequired.Code:         kerr.PolicyViolation,
		kerr.NotCoordinator.Code:           kerr.PolicyViolation,
	} {
		var r rejection
		r.received(kerr.PolicyViolation.Code)
		assert.Equal(t, want != kerr.PolicyViolation, r.received(code), code)
		assert.Equal(t, want, r.err, code)
	}
}

func TestARejectionCountsFromAnOverrideUntilAJoinWithoutOne(t *testing.T) {
	m := NewMember(false, time.Second)
	join := func(code int16) bool {
		m.JoinSent(45_000, "member", 0, 0)
		m.JoinDelivered(code)
		rejected, followsOverride := m.Rejection()
		return rejected != nil && followsOverride
	}
	rejected := kerr.PolicyViolation.Code
	assert.False(t, join(rejected), "it never had an override")

	m.SetOverrides([]int32{45_000}, time.Time{})
	assert.False(t, join(0))
	assert.True(t, join(rejected), "the override equals the configured value")

	m.SetOverrides([]int32{60_000}, time.Time{})
	m.JoinSent(45_000, "member", 0, 0)
	m.SetOverrides(nil, time.Time{})
	m.JoinDelivered(0)
	assert.True(t, join(rejected), "the last successful join had the override")
	m.Left()
	afterLeaving, _ := m.Rejection()
	assert.Nil(t, afterLeaving)

	assert.False(t, join(0))
	assert.False(t, join(rejected), "the configured value has worked since")
}
