package agent

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func firstReport(a *Agent) *pushconfig.Report {
	r, _, _ := a.state.nextReport(a.state.describe(), "")
	return r
}

func TestAFailedSelfTestIsAPollProblemOnlyIfTheClientAcceptsOverrides(t *testing.T) {
	selfTestErr := errors.New("panic: hunter2")
	cl, err := kgo.NewClient()
	require.NoError(t, err)
	defer cl.Close()

	a := New(cl, &Options{AcceptedKeys: dynconfig.Keys()}, nil, selfTestErr, func() {})
	require.ErrorIs(t, a.Status().PollErr, selfTestErr, "before any sync")
	got, healthy := firstReport(a), firstReport(newAgent(t))
	assert.Contains(t, got.PollProblem, "franz-go")
	assert.NotContains(t, got.PollProblem, "hunter2")
	assert.Equal(t, healthy.Accepts, got.Accepts)
	assert.Equal(t, healthy.Limits, got.Limits)

	reporter := New(cl, new(Options), nil, selfTestErr, func() {})
	require.NoError(t, reporter.Status().PollErr)
	assert.Empty(t, firstReport(reporter).PollProblem)
	assert.Zero(t, firstReport(reporter).Limits)
}
