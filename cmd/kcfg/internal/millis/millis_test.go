package millis

import (
	"testing"

	"github.com/stretchr/testify/assert"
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
