package control

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// addHeaders lets l read one header for each interval. The first is written at start, and the others a minute apart.
func addHeaders(l *overridesLog, wanted func(dynconfig.Entity, string) bool, start time.Time, intervals ...time.Duration) {
	for i, interval := range intervals {
		r := &kgo.Record{Timestamp: start.Add(time.Duration(i) * time.Minute)}
		r.Key, r.Value = (&dynconfig.Header{Version: 1, IntervalMillis: interval.Milliseconds()}).Encode()
		l.addRecords([]*kgo.Record{r}, nil, wanted)
	}
}

func TestEachPastIntervalCountsForAnHourAndFourIntervals(t *testing.T) {
	const s, m = time.Second, time.Minute
	type period struct{ interval, until time.Duration }
	for name, test := range map[string]struct {
		intervals []time.Duration
		want      []period
	}{
		"unchanged":            {[]time.Duration{5 * m, 5 * m}, nil},
		"lengthened":           {[]time.Duration{5 * m, 30 * m}, nil},
		"shortened twice":      {[]time.Duration{30 * m, m, 30 * s}, []period{{30 * m, 181 * m}}},
		"the second outlasts":  {[]time.Duration{2 * m, 110 * s, 110 * s, 110 * s, 30 * s}, []period{{2 * m, 69 * m}, {110 * s, 71*m + 20*s}}},
		"lengthened between":   {[]time.Duration{30 * m, 30 * s, 2 * m, m}, []period{{30 * m, 181 * m}}},
		"the same one again":   {[]time.Duration{30 * m, m, 30 * m, m}, []period{{30 * m, 183 * m}}},
		"a longer one follows": {[]time.Duration{10 * m, m, 30 * m, m}, []period{{30 * m, 183 * m}}},
	} {
		var l overridesLog
		start := time.Unix(1e9, 0)
		addHeaders(&l, nil, start, test.intervals...)
		now := start.Add(time.Duration(len(test.intervals)) * m)
		for _, p := range test.want {
			assert.Equal(t, p.interval, l.longestOtherInterval(now), name)
			now = start.Add(p.until)
			assert.Equal(t, p.interval, l.longestOtherInterval(now.Add(-time.Millisecond)), name)
		}
		assert.Zero(t, l.longestOtherInterval(now), name)
	}
}

func TestPastIntervalsDoNotPileUp(t *testing.T) {
	var falling, alternating []time.Duration
	for i := range time.Duration(100) {
		falling = append(falling, time.Hour-i*time.Second)
		alternating = append(alternating, 30*time.Minute, time.Minute, time.Second)
	}
	var client, admin overridesLog
	addHeaders(&client, func(dynconfig.Entity, string) bool { return true }, time.Unix(1e9, 0), falling...)
	require.NotZero(t, client.shortenedAt)
	assert.Empty(t, client.pastIntervals)
	addHeaders(&admin, nil, time.Unix(1e9, 0), alternating...)
	assert.Len(t, admin.pastIntervals, 2)
}
