package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNumbersAreFormattedReadably(t *testing.T) {
	for in, want := range map[[2]string]string{
		{"session.timeout.ms", "45000"}: "45s", {"metadata.max.age.ms", "300000"}: "5m", {"x.ms", "5400000"}: "1h30m", {"x.ms", "3600000"}: "1h",
		{"linger.ms", "5"}: "", {"retries", "2147483647"}: "no limit", {"batch.size", "16384"}: "16 KiB", {"fetch.max.bytes", "52428800"}: "50 MiB",
		{"batch.size", "1000012"}: "976.6 KiB", {"acks", "all"}: "", {"retries", "5000"}: "",
	} {
		assert.Equal(t, want, formatWithUnit(in[0], in[1]), in)
	}
	assert.Equal(t, []string{"0", "999", "1,000", "1,234,567"}, []string{formatNumber(0), formatNumber(999), formatNumber(1000), formatNumber(int64(1234567))})
	assert.Equal(t, []string{"1 client", "0 clients"}, []string{formatCount(1, "client"), formatCount(0, "client")})
	for d, want := range map[time.Duration]string{
		-time.Hour: "in the future", time.Second: "just now", 5 * time.Minute: "5 min ago", 47 * time.Hour: "47 h ago", 72 * time.Hour: "3 days ago", time.Since(time.Time{}): "unknown",
	} {
		assert.Equal(t, want, formatAge(d))
	}
}

func TestALinkFindsTheClientsThatItCounts(t *testing.T) {
	values := map[string]string{
		"client.id": hostile[0], "acks": "1", "enable.idempotence": "false", "linger.ms": "5", "compression.type": "lz4",
	}
	r := newReport("1", hostile[0], pushconfig.Producer, values)
	r.User = hostile[2]
	c := evaluateReport(t, r)
	values["user"] = r.User
	for _, clean := range c.Effective {
		values[clean.Entry().Key] = clean.Entry().Value
	}
	other := evaluateReport(t, newReport("2", "other", pushconfig.Admin, nil))
	for key, value := range values {
		s, err := rules.ParseSearch(searchFor(key, value))
		require.NoError(t, err, searchFor(key, value))
		assert.True(t, s.Selects(c.Checked), searchFor(key, value))
		if key != "user" && pushconfig.KindsOf(key) == pushconfig.Producer {
			assert.False(t, s.Selects(other.Checked), searchFor(key, value))
		}
	}
}
