//go:build synctests

package admin

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/internal/control"
)

func TestRetryWithoutADeadlineLasts30SecondsOnlyForAConflict(t *testing.T) {
	busy, other := fmt.Errorf("Produce: %w", control.ErrBusy), kerr.NotLeaderForPartition
	for name, tt := range map[string]struct {
		errs     []error // of the attempts; the last one repeats
		duration time.Duration
		attempts int
	}{
		"conflicts":                     {[]error{busy}, 0, 20}, // the pauses add up to 31.1 seconds
		"slow conflicts":                {[]error{busy}, 20 * time.Second, 6},
		"another error":                 {[]error{other}, 0, 6},
		"another error after conflicts": {[]error{busy, busy, other}, 0, 6},
		"conflicts after another error": {[]error{other, other, busy}, 0, 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			err := retry(t.Context(), func() error {
				time.Sleep(tt.duration)
				attempts++
				return tt.errs[min(attempts, len(tt.errs))-1]
			})
			require.ErrorIs(t, err, tt.errs[len(tt.errs)-1], name)
			require.NotErrorIs(t, err, context.DeadlineExceeded, name)
			assert.Equal(t, tt.attempts, attempts, name)
		})
	}
}

func TestRetryRepeatsAConflictUntilTheDeadline(t *testing.T) {
	for _, timeout := range []time.Duration{time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			start := time.Now()
			require.ErrorIs(t, retry(ctx, func() error { return control.ErrBusy }), context.DeadlineExceeded)
			assert.Equal(t, timeout, time.Since(start))
		})
	}
}
