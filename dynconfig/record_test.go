package dynconfig_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
)

const cluster = "MkU3OEVBNTcwNTJENDM2Qg"

// Clusters store these records, so their format must not change.
func TestRecordsMatchTheStoredFormat(t *testing.T) {
	at := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	o := dynconfig.Override{
		Entity: dynconfig.User(`CN=orders, O="A/B"`).Client("orders"), Key: "acks",
		Setting: dynconfig.Setting{Standing: new("all"), Fallback: new("1"), Trial: &dynconfig.Trial{Value: new("1"), Percent: 10, Until: at.Add(time.Hour)}},
		Before:  dynconfig.Setting{Standing: new("1")}, By: "bob", Reason: "latency <5 ms", At: at,
	}
	key, value := o.Encode(cluster)
	assert.Equal(t, `[1,"CN=orders, O=\"A/B\"","orders","acks"]`, string(key))
	assert.Equal(t, `{"version":1,"cluster":"MkU3OEVBNTcwNTJENDM2Qg","standing":"all","fallback":"1","trial":{"value":"1","percent":10,"until":"2026-12-01T10:00:00Z"},`+
		`"before":{"standing":"1"},"by":"bob","reason":"latency <5 ms","at":"2026-12-01T09:00:00Z"}`, string(value))
	_, got, err := dynconfig.ParseRecord(cluster, key, value, nil)
	require.NoError(t, err)
	assert.Equal(t, &o, got)

	removed := dynconfig.Override{Entity: dynconfig.User("alice"), Key: "acks"}
	key, value = removed.Encode(cluster)
	assert.Equal(t, `[1,"alice",null,"acks"]`, string(key))
	assert.Equal(t, `{"version":1,"cluster":"MkU3OEVBNTcwNTJENDM2Qg"}`, string(value))

	h := dynconfig.Header{Version: 1, Cluster: cluster, TopicID: "f3pzwKSyQvGbV2ULJRDXlA", Name: "prod-eu", IntervalMillis: 300_000}
	key, value = h.Encode()
	assert.Equal(t, `[1]`, string(key))
	assert.Equal(t, `{"version":1,"cluster":"MkU3OEVBNTcwNTJENDM2Qg","topicId":"f3pzwKSyQvGbV2ULJRDXlA","name":"prod-eu","intervalMs":300000}`, string(value))
	back, _, err := dynconfig.ParseRecord(cluster, key, value, nil)
	require.NoError(t, err)
	assert.Equal(t, &h, back)
}

// padded prepends spaces to value so that key and value together have size bytes.
func padded(key, value string, size int) string {
	return strings.Repeat(" ", size-len(key)-len(value)) + value
}

func TestRecordsAreReadUpToTheirLimits(t *testing.T) {
	const key, value = `[1,"alice",null,"acks"]`, `{"version":1,"cluster":"` + cluster + `","standing":"1"}`
	_, o, err := dynconfig.ParseRecord(cluster, []byte(key), []byte(padded(key, value, dynconfig.MaxRecord)), func(dynconfig.Entity, string) bool { return true })
	require.NoError(t, err)
	assert.Equal(t, "1", *o.Standing)
	for _, interval := range []time.Duration{dynconfig.MinInterval, dynconfig.MaxInterval} {
		key, value := (&dynconfig.Header{Version: 1, IntervalMillis: interval.Milliseconds()}).Encode()
		h, _, err := dynconfig.ParseRecord(cluster, key, value, nil)
		require.NoError(t, err)
		assert.Equal(t, interval, h.Interval())
	}
}

func TestParseRecordRejectsInvalidRecordsWithoutQuotingThem(t *testing.T) {
	const key, value = `[1,"alice",null,"acks"]`, `{"version":1,"cluster":"` + cluster + `","standing":"s3cret"}`
	for name, r := range map[string][2]string{
		"no key":              {"", value},
		"a non-JSON key":      {"alice", value},
		"another version":     {`[2,"alice",null,"acks"]`, value},
		"too few parts":       {`[1,"alice","acks"]`, value},
		"too many parts":      {`[1,"alice",null,"acks","x"]`, value},
		"no user":             {`[1,null,null,"acks"]`, value},
		"no config key":       {`[1,"alice",null,null]`, value},
		"a numeric client ID": {`[1,"alice",5,"acks"]`, value}, // must not target all clients of the user
		"a null value":        {key, "null"},
		"no value":            {key, ""},
		"a non-JSON value":    {key, "s3cret"},
		"a newer value":       {key, strings.Replace(value, ":1", ":2", 1)},
		"another cluster":     {key, strings.Replace(value, cluster, "x", 1)},
		"a numeric value":     {key, strings.Replace(value, `"s3cret"`, "5", 1)}, // must not remove the override
		"too large":           {key, padded(key, value, dynconfig.MaxRecord+1)},
		"a non-JSON header":   {"[1]", "s3cret"},
		"a newer header":      {"[1]", `{"version":2,"intervalMs":1000}`},
		"a wrong header":      {"[1]", `{"version":1,"intervalMs":1000,"suspended":"s3cret"}`},
		"a short interval":    {"[1]", `{"version":1,"intervalMs":999}`},
		"an overflow":         {"[1]", `{"version":1,"intervalMs":18446744074710}`},
		"a long interval":     {"[1]", `{"version":1,"intervalMs":86400001}`},
	} {
		h, o, err := dynconfig.ParseRecord(cluster, []byte(r[0]), []byte(r[1]), nil)
		require.Error(t, err, name)
		assert.NotContains(t, err.Error(), "s3cret", name)
		assert.Nil(t, h, name)
		assert.Nil(t, o, name)
	}
	_, o, err := dynconfig.ParseRecord(cluster, []byte(key), []byte("garbage"), func(dynconfig.Entity, string) bool { return false })
	require.NoError(t, err, "the value of a filtered record is not decoded")
	assert.Nil(t, o)
}

func FuzzParseRecord(f *testing.F) {
	o := dynconfig.Override{Entity: dynconfig.User("a").Client(""), Key: "acks", Setting: dynconfig.Setting{Standing: new("1")}}
	key, value := o.Encode(cluster)
	f.Add(key, value)
	f.Add([]byte("[1]"), []byte(`{"version":1}`))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		_, o, err := dynconfig.ParseRecord(cluster, key, value, nil)
		if err != nil || o == nil {
			return
		}
		k, v := o.Encode(cluster)
		if len(k)+len(v) > dynconfig.MaxRecord { // the encoder's output can be longer than the input was
			return
		}
		_, again, err := dynconfig.ParseRecord(cluster, k, v, nil)
		require.NoError(t, err)
		k2, v2 := again.Encode(cluster)
		require.True(t, bytes.Equal(k, k2) && bytes.Equal(v, v2))
	})
}

func TestParseRecordConvertsEveryTimeToUTC(t *testing.T) {
	records := func(at time.Time) (*dynconfig.Header, *dynconfig.Override) {
		setting := dynconfig.Setting{Trial: &dynconfig.Trial{Until: at}}
		origin := &dynconfig.Origin{At: at}
		return &dynconfig.Header{Version: 1, IntervalMillis: 1000, At: at}, &dynconfig.Override{
			Entity: dynconfig.User("a"), Key: "acks", Setting: setting, Before: setting, At: at, StandingOrigin: origin, TrialOrigin: origin,
		}
	}
	at := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	wantHeader, wantOverride := records(at)
	h, o := records(at.In(time.FixedZone("", -8*3600)))

	key, value := h.Encode()
	h, _, err := dynconfig.ParseRecord(cluster, key, value, nil)
	require.NoError(t, err)
	assert.Equal(t, wantHeader, h)
	key, value = o.Encode(cluster)
	_, o, err = dynconfig.ParseRecord(cluster, key, value, nil)
	require.NoError(t, err)
	assert.Equal(t, wantOverride, o)
}
