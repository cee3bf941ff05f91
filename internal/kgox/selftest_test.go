package kgox

import (
	"errors"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestKgoPassesTheSelfTest(t *testing.T) {
	require.NoError(t, SelfTest())
}

func TestCheckRemembersItsResult(t *testing.T) {
	require.NoError(t, Check())
	require.Zero(t, testing.AllocsPerRun(1000, func() { _ = Check() }))
}

func TestCheckRepeatsATimeoutOnceAndNeverCachesIt(t *testing.T) {
	violation := errors.New("an assumption failed")
	for name, tc := range map[string]struct{ results, want []error }{
		"one timeout":    {[]error{errTimedOut, nil}, []error{nil, nil}},
		"two timeouts":   {[]error{errTimedOut, errTimedOut, nil}, []error{errTimedOut, nil, nil}},
		"real violation": {[]error{violation}, []error{violation, violation}},
	} {
		var cache resultCache
		runs := 0
		test := func() error {
			runs++
			return tc.results[runs-1]
		}
		for _, want := range tc.want {
			require.ErrorIs(t, cache.check(test), want, name)
		}
		require.Len(t, tc.results, runs, name)
	}
}

func TestCheckFieldsFindsARenamedOrRetypedField(t *testing.T) {
	type config[C any] struct {
		dialFn       DialFunc
		retryTimeout RetryTimeoutFunc
		compressor   C
	}
	type client[C any] struct{ cfg C }
	good := config[kgo.Compressor]{dialFn: nil, retryTimeout: nil, compressor: nil}
	require.NoError(t, checkFields(reflect.TypeOf(client[config[kgo.Compressor]]{cfg: good})))
	require.ErrorContains(t, checkFields(reflect.TypeFor[client[config[*kgo.Compressor]]]()), "compressor")
	require.ErrorContains(t, checkFields(reflect.TypeFor[client[struct{ Dial DialFunc }]]()), "dialFn")
	require.ErrorContains(t, checkFields(reflect.TypeFor[client[*config[kgo.Compressor]]]()), "cfg")
}

// Each process runs the self-test once. It should take at most 5 ms.
func BenchmarkSelfTest(b *testing.B) {
	for b.Loop() {
		require.NoError(b, SelfTest())
	}
}
