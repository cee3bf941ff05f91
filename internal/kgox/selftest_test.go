package kgox

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestKgoPassesTheSelfTest(t *testing.T) {
	require.NoError(t, SelfTest())
}

func TestCheckRemembersItsResult(t *testing.T) {
	require.NoError(t, Check())
	require.Zero(t, testing.AllocsPerRun(1000, func() { _ = Check() }))
}

// A process pays for the self-test once. The budget is 5 ms.
func BenchmarkSelfTest(b *testing.B) {
	for b.Loop() {
		require.NoError(b, SelfTest())
	}
}
