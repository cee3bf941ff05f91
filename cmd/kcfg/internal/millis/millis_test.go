package millis

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseConvertsOnlyATimeOfAKeyInMilliseconds(t *testing.T) {
	for value, want := range map[string]string{"60s": "60000", "15m": "900000", "7d": "604800000", "1h30m": "5400000", "250ms": "250", "1s\t": "1000"} {
		assert.Equal(t, want, Parse("retention.ms", value))
		assert.Equal(t, value, Parse("retention.bytes", value))
	}
	for _, value := range []string{"-1", "0", "010", "9223372036854775807", "", "1.5h", "-1s", "1M", "1000y", "${env:MS}"} {
		assert.Equal(t, value, Parse("retention.ms", value))
	}
}

func TestShowExplainsValuesFromASecondToACentury(t *testing.T) {
	for value, want := range map[string]string{"1000": " (1s)", "86400": " (1m26s400ms)", "2592000000": " (30d)", "3153600000000": " (100y)"} {
		assert.Equal(t, value+want, Show("retention.ms", value))
		assert.Equal(t, value, Show("retention.bytes", value))
	}
	for _, value := range []string{"-1", "999", "3153600000001", "9223372036854775807", "[redacted]"} {
		assert.Equal(t, value, Show("retention.ms", value))
	}
}

func TestIsMistypedFindsATimeThatParseDoesNotAccept(t *testing.T) {
	for value, want := range map[string]bool{
		"7D": true, "6M": true, "7 days": true, "1.5h": true, ".5d": true, "-1s": true, "1e3": true, "1000y": true, "1,000": true,
		"7d": false, " 010 ": false, "-1": false, "+5": false, "": false, "${env:MS}": false, "DEBUG": false,
	} {
		assert.Equal(t, want, IsMistyped("retention.ms", Parse("retention.ms", value)), value)
		assert.False(t, IsMistyped("retention.bytes", value), value)
	}
}

func TestParseDurationAcceptsDaysBesideGosForms(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1d": 24 * time.Hour, "1.5d": 36 * time.Hour, "1d12h": 36 * time.Hour, "30m1d": 1470 * time.Minute, "1w1d": 192 * time.Hour,
		"-1d": -24 * time.Hour, "0d": 0, "1.5h": 90 * time.Minute, "250us": 250 * time.Microsecond,
	} {
		got, err := ParseDuration(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "d", ".d", "1", "1D", "1dd", "1day", "1ds", "1d1", "1.2.3d", "1 d", "110000d"} {
		_, err := ParseDuration(text)
		require.ErrorContains(t, err, "the units are", text)
	}
}

func FuzzParseDurationKeepsGosForms(f *testing.F) {
	f.Add("1h30.5m")
	f.Add("1.5d")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseDuration(text)
		if want, goErr := time.ParseDuration(text); goErr == nil {
			require.NoError(t, err)
			assert.Equal(t, want, got)
		}
	})
}
