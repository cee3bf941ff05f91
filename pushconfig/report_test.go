package pushconfig

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/sensitive"
)

// goldenReport returns the encoded report of a group consumer. Clients and readers of all versions share
// this format, so -update never rewrites the file.
func goldenReport(tb testing.TB) []byte {
	tb.Helper()
	b, err := os.ReadFile("testdata/report.golden")
	require.NoError(tb, err)
	return b
}

func TestTheFormatOfReportsDoesNotChange(t *testing.T) {
	record := goldenReport(t)
	r, err := ParseReport(record)
	require.NoError(t, err)
	assert.Equal(t, &Report{
		Version:        1,
		Cluster:        "MkU3OEVBNTcwNTJENDM2Qk",
		Instance:       "5cc0a3d0-2ad6-4d1c-8a1c-0f3e8a7e3f10",
		User:           "orders",
		ClientID:       "orders-worker",
		Group:          "orders",
		Member:         "worker-7-1b7c2d54-6f0e-4a0e-9f6b-6a2d0c1e9b3f",
		Host:           "orders-worker-6c9f7d8b5-x2k4q",
		Kind:           Consumer,
		Software:       "kgo/v1.22.4",
		Application:    "example.com/orders v1.4.2",
		Since:          time.Date(2026, 12, 17, 10, 30, 0, 0, time.UTC),
		IntervalMillis: 300_000,
		Configs:        r.Configs,
		Accepts:        []string{"acks", "fetch.max.wait.ms", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms"},
		Limits: Limits{
			MinAcks:                 "1",
			MinSessionTimeoutMillis: 6000,
			MaxSessionTimeoutMillis: 1_800_000,
			MaxFetchWaitMillis:      10_000,
			RefusedSessionMillis:    []int64{3_600_000},
		},
		Overrides: []Override{{
			Key:     "session.timeout.ms",
			Value:   "30000",
			State:   Pending,
			InForce: "45000",
			Own:     "45000",
			Reason:  "it is applied with the next rebalance of the group",
		}},
	}, r)
	assert.Len(t, r.Configs, 27)
	assert.Equal(t, sensitive.Entry{Key: "allow.auto.create.topics", Value: "false", Type: sensitive.Boolean, IsDefault: true}, r.Configs[0].Entry())

	again, err := json.Marshal(r)
	require.NoError(t, err)
	assert.Equal(t, string(record), string(again))
}

func TestLimitsFromClientOptionsKeepTheirJSONNames(t *testing.T) {
	b, err := json.Marshal(Limits{MaxHeartbeatMillis: 3000, NoGroup: true, Transactional: true})
	require.NoError(t, err)
	assert.Equal(t, `{"maxHeartbeatMs":3000,"noGroup":true,"transactional":true}`, string(b))
}

func TestConfigReturnsTheValueOfAKey(t *testing.T) {
	r, err := ParseReport(goldenReport(t))
	require.NoError(t, err)
	value, ok := r.Config("fetch.max.wait.ms")
	assert.True(t, ok)
	assert.Equal(t, "1000", value)
	_, ok = r.Config("acks")
	assert.False(t, ok)
}

func TestParseReportDropsSensitiveEntries(t *testing.T) {
	r, err := ParseReport([]byte(`{"version":1,"configs":[{},
		{"key":"sasl.jaas.config","value":"hunter2","type":8},
		{"key":"client.id","value":"orders","type":1},
		{"key":"orders.proxy","value":"http://alice:hunter2@proxy","type":1}]}`))
	require.NoError(t, err)
	require.Len(t, r.Configs, 1)
	assert.Equal(t, "client.id", r.Configs[0].Entry().Key)
}

func TestAStoredReportLosesOnlyTheEntryThatANewerFilterWithholds(t *testing.T) {
	want, err := ParseReport(goldenReport(t))
	require.NoError(t, err)
	for _, value := range []string{
		"depot:Lk9!,3x@db.example.org", "depot/x@//db/orders", "header=Bearer 0123456789abcdef", `user=app\npsk=x`,
	} {
		entry := fmt.Sprintf(`"configs":[{"key":"a.setting","value":%q,"type":1},`, value)
		stored := strings.Replace(string(goldenReport(t)), `"configs":[`, entry, 1)
		require.Contains(t, stored, "a.setting")
		got, err := ParseReport([]byte(stored))
		require.NoError(t, err, value)
		assert.Equal(t, want, got, value)
	}
}

func TestParseReportIgnoresFieldsThatItDoesNotKnow(t *testing.T) {
	r, err := ParseReport([]byte(`{"version":1,"clientId":"orders","later":{"configs":[1]}}`))
	require.NoError(t, err)
	assert.Equal(t, &Report{Version: 1, ClientID: "orders"}, r)
}

func TestParseReportRejectsInvalidReports(t *testing.T) {
	const (
		invalid      = "kcfg: the report is not valid JSON, or a field has the wrong type"
		tooManyItems = "kcfg: the report lists more than 1000 items"
	)
	many := func(item string) string { return "[" + strings.Repeat(item+",", 20_000) + item + "]" }
	for name, c := range map[string]struct{ record, want string }{
		"nothing":              {"", invalid},
		"a tombstone":          {"null", "kcfg: the report has version 0: only 1 is supported"},
		"a later version":      {`{"version":2}`, "kcfg: the report has version 2: only 1 is supported"},
		"garbage":              {strings.Repeat("\x00\xffhunter2", 7000), invalid},
		"a megabyte":           {strings.Repeat("{", 1<<20), "kcfg: the report has 1048576 bytes: the limit is 65536"},
		"deep nesting":         {strings.Repeat("[", MaxReport), invalid},
		"a cut record":         {string(goldenReport(t)[:1000]), invalid},
		"two records":          {`{"version":1}{"version":1}`, invalid},
		"a list":               {"[]", invalid},
		"a number as a string": {`{"version":"1"}`, invalid},
		"a huge number":        {`{"version":1,"intervalMs":1e99}`, invalid},
		"an unknown kind":      {`{"version":1,"kind":"hunter2"}`, invalid},
		"no time":              {`{"version":1,"since":"hunter2"}`, invalid},
		"configs of numbers":   {`{"version":1,"configs":[1]}`, invalid},
		"many configs":         {`{"version":1,"configs":` + many("{}") + "}", tooManyItems},
		"many overrides":       {`{"version":1,"overrides":` + many("{}") + "}", tooManyItems},
		"many keys":            {`{"version":1,"accepts":` + many(`""`) + "}", tooManyItems},
		"many limits":          {`{"version":1,"limits":{"refusedSessionMs":` + many("1") + "}}", tooManyItems},
	} {
		r, err := ParseReport([]byte(c.record))
		assert.EqualError(t, err, c.want, name)
		assert.Nil(t, r, name)
	}
}

func TestParseReportAcceptsAThousandListItems(t *testing.T) {
	r, err := ParseReport([]byte(`{"version":1,"accepts":[` + strings.Repeat(`"a",`, 999) + `"a"]}`))
	require.NoError(t, err)
	assert.Len(t, r.Accepts, 1000)
}

func TestParseReportCountsPendingTimesAsListItems(t *testing.T) {
	record := func(keys int) []byte {
		return []byte(`{"version":1,"pendingMs":{"acks":0},"accepts":[` + strings.Repeat(`"a",`, keys-1) + `"a"]}`)
	}
	r, err := ParseReport(record(999))
	require.NoError(t, err)
	assert.Equal(t, map[string]int64{"acks": 0}, r.PendingMillis)
	_, err = ParseReport(record(1000))
	assert.EqualError(t, err, "kcfg: the report lists more than 1000 items")
}

// reparsed returns what a reader gets for a report that a client has written.
func reparsed(t *testing.T, r Report) *Report {
	t.Helper()
	r.Version = ReportVersion
	record, err := json.Marshal(r)
	require.NoError(t, err)
	parsed, err := ParseReport(record)
	require.NoError(t, err)
	return parsed
}

func TestParseReportDropsAnApplicationNameThatIsTooLongOrSensitive(t *testing.T) {
	longest := strings.Repeat("a", MaxApplicationName)
	for name, want := range map[string]string{
		"com.example.Orders":         "com.example.Orders",
		"key-service:eu":             "key-service:eu",
		longest:                      longest,
		longest + "a":                "",
		"orders password=hunter2":    "",
		"http://alice:hunter2@proxy": "",
	} {
		assert.Equal(t, want, reparsed(t, Report{ApplicationName: name}).ApplicationName, name)
		assert.Equal(t, want, reparsed(t, Report{MainClass: name}).MainClass, name)
	}
}

func TestParseReportKeepsAShortReasonOnlyForAMissingName(t *testing.T) {
	x := func(n int) string { return strings.Repeat("x", n) }
	reasons := Withheld{ClientID: "a", Group: "b", User: "c", Host: "d"}
	for name, c := range map[string]struct {
		report Report
		want   Withheld
	}{
		"no names":             {Report{Withheld: reasons}, reasons},
		"a client ID":          {Report{ClientID: "orders", Withheld: reasons}, Withheld{Group: "b", User: "c", Host: "d"}},
		"a group":              {Report{Group: "orders", Withheld: reasons}, Withheld{ClientID: "a", User: "c", Host: "d"}},
		"a user":               {Report{User: "alice", Withheld: reasons}, Withheld{ClientID: "a", Group: "b", Host: "d"}},
		"a host":               {Report{Host: "pod-7", Withheld: reasons}, Withheld{ClientID: "a", Group: "b", User: "c"}},
		"the longest reason":   {Report{Withheld: Withheld{User: x(128)}}, Withheld{User: x(128)}},
		"a longer reason":      {Report{Withheld: Withheld{User: x(129)}}, Withheld{User: x(125) + "..."}},
		"a cut in a character": {Report{Withheld: Withheld{User: x(124) + "\u00e9xyz"}}, Withheld{User: x(124) + "..."}},
	} {
		assert.Equal(t, c.want, reparsed(t, c.report).Withheld, name)
	}
}

// FuzzParseReport checks that a parsed report can be encoded, and that parsing and encoding it again gives
// the same bytes.
func FuzzParseReport(f *testing.F) {
	f.Add(goldenReport(f))
	f.Add([]byte(`{"version":1,"pendingMs":{"acks":240000,"":-1,"a":null}}`))
	f.Add([]byte(`{"version":1,"limits":{"refusedSessionMs":[]}}`))
	f.Add([]byte(`{"version":1,"kind":"","since":"2026-12-17T10:30:00.5+01:00","configs":[{},{"key":"a","value":"<\ud800"}]}`))
	f.Add([]byte(`{"VERSION":1,"configs":null,"Configs":[{"key":"ssl.x"}],"limits":{},"overrides":[{}],"accepts":[null]}`))
	f.Fuzz(func(t *testing.T, record []byte) {
		r, err := ParseReport(record)
		if err != nil {
			return
		}
		for _, c := range r.Configs {
			require.NotEmpty(t, c.Entry().Key)
		}
		if len(r.Limits.RefusedSessionMillis) == 0 {
			r.Limits.RefusedSessionMillis = nil // an empty list would be written as "limits":{}, but only once
		}
		written, err := json.Marshal(r)
		require.NoError(t, err)
		if len(written) > MaxReport { // the encoder's output can be longer than the input was
			return
		}
		r, err = ParseReport(written)
		require.NoError(t, err)
		again, err := json.Marshal(r)
		require.NoError(t, err)
		require.True(t, bytes.Equal(written, again), "%s\n%s", written, again)
	})
}

func TestEffectivePrefersTheValueInRequests(t *testing.T) {
	configs, _ := sensitive.Filter(
		sensitive.Entry{Key: "acks", Value: "all", Type: sensitive.String},
		sensitive.Entry{Key: "linger.ms", Value: "5", Type: sensitive.Long},
	)
	r := &Report{Configs: configs, Overrides: []Override{
		{Key: "acks", Value: "0", State: Refused, InForce: "1", Own: "all"},
		{Key: "fetch.min.bytes", Value: "2", State: NotApplicable},
	}}
	for key, want := range map[string]string{"acks": "1", "linger.ms": "5", "fetch.min.bytes": ""} {
		got, ok := r.Effective(key)
		assert.Equal(t, want, got, key)
		assert.Equal(t, want != "", ok, key)
	}
}

func TestParseReportTruncatesThePollProblem(t *testing.T) {
	r, err := ParseReport([]byte(`{"version":1,"pollProblem":"` + strings.Repeat("x", 5000) + `"}`))
	require.NoError(t, err)
	assert.Len(t, r.PollProblem, 512)
}

func TestParseReportConvertsTheStartTimeToUTC(t *testing.T) {
	for since, want := range map[string]string{
		"9999-12-31T23:00:00-24:00":   "9999-12-31T23:59:59Z",
		"2030-01-02T08:34:05.5+05:30": "2030-01-02T03:04:05.5Z",
		"9999-12-31T23:00:00-08:00":   "9999-12-31T23:00:00-08:00", // JSON cannot encode these two in UTC
		"0000-01-01T00:00:00+01:00":   "0000-01-01T00:00:00+01:00",
	} {
		r, err := ParseReport([]byte(`{"version":1,"since":"` + since + `"}`))
		require.NoError(t, err)
		got, err := r.Since.MarshalText()
		require.NoError(t, err)
		assert.Equal(t, want, string(got))
	}
}

func TestParseReportTruncatesTheProblemOfAnOverride(t *testing.T) {
	r, err := ParseReport([]byte(`{"version":1,"overrides":[{"problem":"` + strings.Repeat("X", 5000) + `"}]}`))
	require.NoError(t, err)
	assert.Len(t, r.Overrides[0].Problem, 128)
}

func TestParseReportLimitsTheRejectedTopics(t *testing.T) {
	const token = "AKIAIOSFODNN7EXAMPLE"
	longest := strings.Repeat("a", 249) // Kafka's limit for a topic name
	for topics, want := range map[string]map[string][]string{
		`{"acks":["a","b","c","d"]}`:                             {"acks": {"a", "b", "c"}},
		`{"acks":["` + token + `","b"]}`:                         {"acks": {"b"}},
		`{"acks":["a"],"fetch.min.bytes":["b"]}`:                 {"acks": {"a"}, "fetch.min.bytes": {"b"}},
		`{"acks":["` + longest + `"]}`:                           {"acks": {longest}},
		`{"acks":["` + longest + `a"]}`:                          nil,
		`{"compression.type":["no-problem"],"other":["no-key"]}`: nil,
	} {
		r, err := ParseReport([]byte(`{"version":1,"overrides":[{"key":"acks","problem":"E"},{"key":"fetch.min.bytes","problem":"E"},{"key":"compression.type"}],"rejectedTopics":` + topics + `}`))
		require.NoError(t, err)
		assert.Equal(t, want, r.RejectedTopics, topics)
	}
}
