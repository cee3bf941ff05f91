package dynconfig_test

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	now    = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	alice  = dynconfig.User("alice")
	orders = alice.Client("orders")
)

// reportOf returns what a real client of alice with the client ID orders reports.
func reportOf(t *testing.T, kopts []kgo.Opt, opts ...client.Option) *pushconfig.Report {
	t.Helper()
	c := kcfgtest.New(t)
	cl, err := client.New(c.Opts(append(kopts, kgo.ClientID("orders"))...), append(opts, client.Principal("alice"))...)
	require.NoError(t, err)
	defer cl.Close()
	return c.Report(cl.Client)
}

// memberReport returns the report of a classic group member that also produces, without idempotence.
func memberReport(t *testing.T, kopts []kgo.Opt, opts ...client.Option) *pushconfig.Report {
	t.Helper()
	kopts = append([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.DisableIdempotentWrite()}, kopts...)
	return reportOf(t, kopts, append([]client.Option{client.WithKind(pushconfig.Producer), client.MinAcks(client.LeaderAck)}, opts...)...)
}

// reportWithoutLimits returns the report of a default consumer in format 1, which has no limit for the
// heartbeat interval.
func reportWithoutLimits(t *testing.T) *pushconfig.Report {
	t.Helper()
	b, err := os.ReadFile("testdata/report_without_limits.json")
	require.NoError(t, err)
	r, err := pushconfig.ParseReport(b)
	require.NoError(t, err)
	return r
}

// edited returns a copy of r, modified by change.
func edited(r *pushconfig.Report, change func(*pushconfig.Report)) *pushconfig.Report {
	clone := *r
	change(&clone)
	return &clone
}

// permanent returns an override with a permanent value and, optionally, the previous permanent value.
func permanent(e dynconfig.Entity, key, value string, fallback ...string) dynconfig.Override {
	o := dynconfig.Override{Entity: e, Key: key, Setting: dynconfig.Setting{Standing: &value}}
	if len(fallback) > 0 {
		o.Fallback = &fallback[0]
	}
	return o
}

func withTrial(o dynconfig.Override, t dynconfig.Trial) dynconfig.Override {
	o.Trial = &t
	return o
}

// customCompressor is a compressor of the application, whose codec kcfg cannot know.
type customCompressor struct{ kgo.Compressor }

func formatValues(d dynconfig.Decision) string {
	var out []string
	for _, key := range dynconfig.AllKeys() {
		if n, ok := d.Values[key]; ok {
			out = append(out, key+"="+dynconfig.Text(key, n))
		}
	}
	return strings.Join(out, " ")
}

func TestDecideSelectsTheEffectiveValues(t *testing.T) {
	one, all := "1", "all"
	configured := (*string)(nil)
	member := memberReport(t, nil)
	slowHeartbeats := memberReport(t, []kgo.Opt{kgo.HeartbeatInterval(10 * time.Second)})
	idempotent := reportOf(t, nil)
	transactional := reportOf(t, []kgo.Opt{kgo.ConsumerGroup("g"), kgo.TransactionalID("t")})
	share := reportOf(t, []kgo.Opt{kgo.ShareGroup("g"), kgo.DisableIdempotentWrite()}, client.WithKind(pushconfig.Producer), client.MinAcks(client.LeaderAck))
	acceptAll := client.AcceptOverrides(dynconfig.AllKeys()...)
	optedIn := memberReport(t, nil, acceptAll)
	snappy, err := kgo.DefaultCompressor(kgo.SnappyCompression())
	require.NoError(t, err)
	custom := []kgo.Opt{kgo.WithCompressor(customCompressor{snappy})}
	allowList := []client.Option{client.AcceptOverrides("compression.type"), client.PushOnlyKeys("group.protocol")}
	unlisted := memberReport(t, custom, allowList...)
	unlistedKIP848 := memberReport(t, []kgo.Opt{kgo.ServerSideBalancer()}, allowList...)
	const secret = "postgres://alice:wonder@db/orders"
	for name, tc := range map[string]struct {
		report    *pushconfig.Report
		overrides []dynconfig.Override
		want      string
		reason    string // a substring of the last state that has a reason
	}{
		"none":                    {nil, nil, "", ""},
		"a user override":         {nil, []dynconfig.Override{permanent(alice, "acks", "1")}, "acks=1", ""},
		"the client ID wins":      {nil, []dynconfig.Override{permanent(alice, "acks", "all"), permanent(orders, "acks", "1")}, "acks=1", ""},
		"key by key":              {nil, []dynconfig.Override{permanent(alice, "fetch.min.bytes", "7"), permanent(orders, "acks", "1")}, "acks=1 fetch.min.bytes=7", ""},
		"other entities":          {nil, []dynconfig.Override{permanent(dynconfig.User("bob"), "acks", "1"), permanent(alice.Client("x"), "acks", "1"), permanent(alice.Client(""), "acks", "1")}, "", ""},
		"the user is not known":   {edited(member, func(r *pushconfig.Report) { r.User = "" }), []dynconfig.Override{permanent(dynconfig.User(""), "acks", "1")}, "", ""},
		"removed":                 {nil, []dynconfig.Override{{Entity: alice, Key: "acks", Before: dynconfig.Setting{Standing: &one}}}, "", ""},
		"a key that is unknown":   {nil, []dynconfig.Override{permanent(alice, "linger.ms", "5"), permanent(alice, "acks", "1")}, "acks=1", "does not support this key"},
		"not a number":            {nil, []dynconfig.Override{permanent(alice, "fetch.min.bytes", "many")}, "", "fetch.min.bytes=many: it must be a number"},
		"a fetch wait of 0":       {nil, []dynconfig.Override{permanent(alice, "fetch.max.wait.ms", "0")}, "", "refused: fetch.max.wait.ms=0 would make the client fetch in a busy loop"},
		"refused, previous value": {nil, []dynconfig.Override{permanent(alice, "acks", "2", "1")}, "acks=1", "acks=2"},
		"refused, user's value":   {nil, []dynconfig.Override{permanent(alice, "acks", "1"), permanent(orders, "acks", "0")}, "acks=1", "client.MinAcks(client.NoAck)"},
		"acks=0, allowed":         {memberReport(t, nil, client.MinAcks(client.NoAck)), []dynconfig.Override{permanent(alice, "acks", "0")}, "acks=0", ""},
		"acks, idempotent":        {idempotent, []dynconfig.Override{permanent(alice, "acks", "1")}, "", "kgo.DisableIdempotentWrite"},
		"acks=all, idempotent":    {idempotent, []dynconfig.Override{permanent(alice, "acks", "-1")}, "acks=all", ""},
		"acks, created with 0":    {memberReport(t, []kgo.Opt{kgo.RequiredAcks(kgo.NoAck())}, client.MinAcks(client.NoAck)), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "created with acks=0"},
		"acks, transactional":     {transactional, []dynconfig.Override{permanent(alice, "acks", "1")}, "", "transactions"},
		"acks, withheld txn ID":   {reportOf(t, []kgo.Opt{kgo.TransactionalID(secret)}), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "not applicable: transactions need acks=all"},
		"acks, older transactional": {edited(transactional, func(r *pushconfig.Report) { r.Limits.Transactional = false }),
			[]dynconfig.Override{permanent(alice, "acks", "1")}, "", "not applicable: transactions need acks=all"},
		"acks, consumer":  {reportOf(t, []kgo.Opt{kgo.ConsumerGroup("g")}), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "it does not produce"},
		"a KIP-848 group": {memberReport(t, []kgo.Opt{kgo.ServerSideBalancer()}), []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "not applicable: the client has no session.timeout.ms: the brokers control it"},
		"in no group": {reportOf(t, []kgo.Opt{kgo.ConsumeTopics("orders")}),
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "9000"), permanent(alice, "heartbeat.interval.ms", "1000"), permanent(alice, "fetch.min.bytes", "7")},
			"fetch.min.bytes=7", "not applicable: the client has no session.timeout.ms: it is not in a consumer group"},
		"in a share group": {share,
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "not applicable: the client has no session.timeout.ms: the brokers control it"},
		"the fetches of a share group": {share,
			[]dynconfig.Override{permanent(alice, "acks", "1"), permanent(alice, "fetch.min.bytes", "7"), permanent(alice, "fetch.max.wait.ms", "100")}, "acks=1", "not applicable: fetch overrides are not supported"},
		"in a group whose name is withheld": {memberReport(t, []kgo.Opt{kgo.ConsumerGroup(secret)}), []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "session.timeout.ms=9000", ""},
		"a session, transactional": {transactional,
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "9000"), permanent(alice, "heartbeat.interval.ms", "1000")}, "heartbeat.interval.ms=1000", "not applicable: a transactional client must keep"},
		"session and heartbeat": {slowHeartbeats, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000"), permanent(alice, "heartbeat.interval.ms", "4000")}, "heartbeat.interval.ms=4000 session.timeout.ms=12000", ""},
		"heartbeat equals session": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000"), permanent(alice, "heartbeat.interval.ms", "12000")}, "",
			"heartbeat.interval.ms=12000 is not below session.timeout.ms=12000; shorten the interval or raise the timeout"},
		"heartbeat above configured session": {reportWithoutLimits(t), []dynconfig.Override{permanent(alice, "heartbeat.interval.ms", "50000")}, "", "is not below session.timeout.ms=45000"},
		"session below configured heartbeat": {slowHeartbeats, []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "the minimum is 10001"},
		"an invalid heartbeat keeps the session": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "20000"), permanent(alice, "heartbeat.interval.ms", "15000", "2000")},
			"heartbeat.interval.ms=2000 session.timeout.ms=12000", "is not below"},
		"an invalid trial keeps the session": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "20000"), withTrial(permanent(alice, "heartbeat.interval.ms", "2000"), dynconfig.Trial{Value: new("15000")})},
			"heartbeat.interval.ms=2000 session.timeout.ms=12000", "is not below"},
		"an invalid session keeps the heartbeat": {reportWithoutLimits(t), []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "20000"), permanent(alice, "heartbeat.interval.ms", "15000")},
			"heartbeat.interval.ms=15000 session.timeout.ms=20000", "is not below"},
		"an invalid pair without a valid one": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "20000"), permanent(alice, "heartbeat.interval.ms", "15000", "5000")},
			"session.timeout.ms=20000", "is not below"},
		"the fallback of an invalid pair is refused too": {nil, []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "5999"), permanent(alice, "heartbeat.interval.ms", "15000")},
			"", "is not below"},
		"a client without limits refuses that pair as a whole": {reportWithoutLimits(t), []dynconfig.Override{permanent(alice, "session.timeout.ms", "12000", "5999"), permanent(alice, "heartbeat.interval.ms", "15000")},
			"", "is not below"},
		"a refused session forms no valid pair": {reportWithoutLimits(t),
			[]dynconfig.Override{permanent(orders, "session.timeout.ms", "12000", "3600000"), permanent(alice, "session.timeout.ms", "14000"), permanent(alice, "heartbeat.interval.ms", "15000")},
			"session.timeout.ms=14000", "is not below"},
		"a refused session does not split the next invalid pair": {nil,
			[]dynconfig.Override{permanent(orders, "session.timeout.ms", "12000", "5999"), permanent(alice, "session.timeout.ms", "9000"), permanent(alice, "heartbeat.interval.ms", "15000", "9500")},
			"", "is not below"},
		"the fallback of a long heartbeat is too short": {reportWithoutLimits(t), []dynconfig.Override{permanent(alice, "heartbeat.interval.ms", "50000", "99")}, "", "is not below"},
		"session below a heartbeat that is no limit": {edited(slowHeartbeats, func(r *pushconfig.Report) { r.Limits.MaxHeartbeatMillis = 0 }),
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "refused: heartbeat.interval.ms=10000 is not below session.timeout.ms=9000; override both keys"},
		"heartbeat above a trial of the configured session": {reportWithoutLimits(t),
			[]dynconfig.Override{withTrial(permanent(alice, "session.timeout.ms", "60000"), dynconfig.Trial{Value: configured}), permanent(alice, "heartbeat.interval.ms", "50000")},
			"", "is not below session.timeout.ms=45000; override both keys"},
		"a session the brokers refuse": {edited(member, func(r *pushconfig.Report) { r.Limits.RefusedSessionMillis = []int64{7000} }),
			[]dynconfig.Override{permanent(alice, "session.timeout.ms", "7000")}, "", "group.min.session.timeout.ms"},
		"a key that is not accepted": {memberReport(t, nil, client.AcceptOverrides("acks")), []dynconfig.Override{permanent(alice, "fetch.min.bytes", "2")}, "", "client.AlsoAcceptOverrides"},
		"a report-only client":       {memberReport(t, nil, client.AcceptOverrides()), []dynconfig.Override{permanent(alice, "acks", "1")}, "", "client.New"},

		"a codec":                    {optedIn, []dynconfig.Override{permanent(alice, "compression.type", "zstd")}, "compression.type=zstd", ""},
		"no codec":                   {optedIn, []dynconfig.Override{permanent(alice, "compression.type", "none")}, "", "refused: uncompressed batches may exceed"},
		"no codec, as configured":    {memberReport(t, []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression())}, acceptAll), []dynconfig.Override{permanent(alice, "compression.type", "none")}, "compression.type=none", ""},
		"a codec, streaming":         {memberReport(t, []kgo.Opt{kgo.StreamingCompression()}, acceptAll), []dynconfig.Override{permanent(alice, "compression.type", "zstd")}, "", "not applicable: the client uses kgo.StreamingCompression"},
		"a codec, custom compressor": {memberReport(t, custom), []dynconfig.Override{permanent(alice, "compression.type", "zstd")}, "", "not applicable: the client has no compression.type: it uses a custom compressor"},
		"a codec, consumer":          {reportWithoutLimits(t), []dynconfig.Override{permanent(alice, "compression.type", "zstd")}, "", "not applicable: the client has no compression.type: it does not produce"},
		"a fetch size, producer":     {idempotent, []dynconfig.Override{permanent(alice, "fetch.min.bytes", "7")}, "", "not applicable: the client has no fetch.min.bytes: it does not consume"},
		"a report without configs":   {edited(member, func(r *pushconfig.Report) { r.Configs = nil }), []dynconfig.Override{permanent(alice, "fetch.min.bytes", "7")}, "", "the key is missing from its report"},

		"unlisted and not accepted":      {unlisted, []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "refused: the application does not accept this key"},
		"unlisted, accepted and missing": {unlisted, []dynconfig.Override{permanent(alice, "compression.type", "zstd")}, "", "it uses a custom compressor"},
		"unlisted, producer":             {reportOf(t, nil, allowList...), []dynconfig.Override{permanent(alice, "fetch.min.bytes", "7")}, "", "it does not consume"},
		"unlisted, KIP-848 session":      {unlistedKIP848, []dynconfig.Override{permanent(alice, "session.timeout.ms", "9000")}, "", "the brokers control it"},
		"unlisted, KIP-848 fetch size":   {unlistedKIP848, []dynconfig.Override{permanent(alice, "fetch.min.bytes", "7")}, "", "refused: the application does not accept this key"},

		"a trial wins":                               {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "all"), dynconfig.Trial{Value: &one})}, "acks=1", ""},
		"a trial that ended":                         {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "all"), dynconfig.Trial{Value: &one, Until: now})}, "acks=all", ""},
		"a trial of the configured value":            {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "1"), dynconfig.Trial{Value: configured})}, "", ""},
		"a refused trial":                            {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "1"), dynconfig.Trial{Value: new("0")})}, "acks=1", "acks=0"},
		"a trial of the user loses to the client ID": {nil, []dynconfig.Override{withTrial(permanent(alice, "acks", "1"), dynconfig.Trial{Value: &one}), permanent(orders, "acks", all)}, "acks=all", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.report == nil {
				tc.report = member
			}
			d := dynconfig.Decide(tc.report, tc.overrides, now)
			assert.Equal(t, tc.want, formatValues(d))
			reason := ""
			for _, s := range d.States {
				if s.Reason != "" {
					reason = string(s.State) + ": " + s.Reason
					assert.NotEqual(t, pushconfig.Applied, s.State)
				}
			}
			assert.Contains(t, reason, tc.reason)
			assert.Equal(t, tc.reason == "", reason == "", reason)
		})
	}
}

func TestAnInvalidPairIsDiscardedAsAWhole(t *testing.T) {
	const (
		invalid   = "refused: heartbeat.interval.ms=20000 is not below session.timeout.ms=10000"
		tooLong   = "not applicable: the client sends a heartbeat every 3000 ms"
		notListed = "refused: the application does not accept this key"
	)
	member := memberReport(t, nil)
	for name, tc := range map[string]struct {
		report                       *pushconfig.Report
		session, heartbeat           string // the value for the client ID and, optionally, for the user
		want                         string
		sessionState, heartbeatState string // a prefix of the state and reason
	}{
		"a default member":                  {member, "10000", "20000", "", invalid, invalid},
		"a client without limits":           {reportWithoutLimits(t), "10000", "20000", "", invalid, invalid},
		"the next interval is valid":        {member, "10000 30000", "20000 1000", "heartbeat.interval.ms=1000 session.timeout.ms=10000", "applied", invalid},
		"the next pair is invalid too":      {member, "10000 9000", "20000 9000", "", invalid, invalid},
		"the next timeout is invalid":       {member, "5000 10000", "20000", "", "refused: session.timeout.ms=5000 is outside", invalid},
		"a valid pair above the limit":      {member, "10000", "9999", "session.timeout.ms=10000", "applied", tooLong},
		"a valid pair hides an invalid one": {member, "10000", "9999 20000", "session.timeout.ms=10000", "applied", tooLong},
		"the timeout is out of range":       {member, "5000", "20000", "", "refused: session.timeout.ms=5000 is outside", tooLong},
		"only the timeout is accepted":      {memberReport(t, nil, client.AcceptOverrides("session.timeout.ms")), "10000", "20000", "session.timeout.ms=10000", "applied", notListed},
		"only the interval is accepted":     {memberReport(t, nil, client.AcceptOverrides("heartbeat.interval.ms")), "10000", "20000", "", notListed, tooLong},
		"a transactional member":            {reportOf(t, []kgo.Opt{kgo.ConsumerGroup("g"), kgo.TransactionalID("t")}), "10000", "20000", "", "not applicable: a transactional", tooLong},
		"a producer":                        {reportOf(t, nil), "10000", "20000", "", "not applicable: the client has no", "not applicable: the client has no"},
	} {
		var all []dynconfig.Override
		for key, values := range map[string]string{"session.timeout.ms": tc.session, "heartbeat.interval.ms": tc.heartbeat} {
			for i, value := range strings.Fields(values) {
				all = append(all, permanent([]dynconfig.Entity{orders, alice}[i], key, value))
			}
		}
		d := dynconfig.Decide(tc.report, all, now)
		assert.Equal(t, tc.want, formatValues(d), name)
		for i, want := range []string{tc.heartbeatState, tc.sessionState} {
			assert.Regexp(t, "^"+want, string(d.States[i].State)+": "+d.States[i].Reason, name)
		}
	}
}

func TestAnInvalidPairThatOneChangeSetIsSkippedTogether(t *testing.T) {
	const keepsBoth, keepsInterval = "heartbeat.interval.ms=2000 session.timeout.ms=120000", "heartbeat.interval.ms=2000 session.timeout.ms=6000"
	earlier := now.Add(-time.Millisecond)
	member := memberReport(t, nil)
	for name, tc := range map[string]struct {
		sessionAt, heartbeatAt time.Time
		want                   string
	}{
		"one change":            {now, now, keepsBoth},
		"the interval is newer": {earlier, now, keepsInterval},
		"the timeout is newer":  {now, earlier, keepsInterval},
		"no stored times":       {want: keepsInterval},
	} {
		session, heartbeat := permanent(alice, "session.timeout.ms", "6000", "120000"), permanent(alice, "heartbeat.interval.ms", "20000", "2000")
		session.At, heartbeat.At = tc.sessionAt, tc.heartbeatAt
		assert.Equal(t, tc.want, formatValues(dynconfig.Decide(member, []dynconfig.Override{session, heartbeat}, now)), name)

		session.Setting = dynconfig.Setting{Standing: session.Fallback, Trial: &dynconfig.Trial{Value: session.Standing, Until: now.Add(time.Hour)}}
		session.StandingOrigin = &dynconfig.Origin{At: now.Add(-time.Hour)}
		assert.Equal(t, tc.want, formatValues(dynconfig.Decide(member, []dynconfig.Override{session, heartbeat}, now)), name+", in a trial")
	}
}

func TestAValueIsUsedUpToItsLimit(t *testing.T) {
	member := memberReport(t, nil)
	bounded := memberReport(t, nil, client.SessionTimeoutBounds(time.Second, 9*time.Second), client.MinAcks(client.AllISRAcks))
	optedIn := memberReport(t, []kgo.Opt{kgo.FetchMaxBytes(2000), kgo.FetchMaxPartitionBytes(1000)}, client.AcceptOverrides(dynconfig.AllKeys()...))
	for name, tc := range map[string]struct {
		report             *pushconfig.Report
		key, value, beyond string // value is at the limit, and beyond is just past it
		wantState          string // a substring of the state and reason for beyond
	}{
		"the weakest acks of the application":            {member, "acks", "1", "0", "refused: acks=0 is not allowed by this client; create it with client.MinAcks(client.NoAck)"},
		"the weakest acks are all":                       {bounded, "acks", "all", "1", "refused: acks=1 is not allowed by this client; create it with client.MinAcks(client.LeaderAck)"},
		"the shortest session of the application":        {member, "session.timeout.ms", "6000", "5999", "refused: session.timeout.ms=5999 is outside this client's allowed range, 6000 to"},
		"the longest session of the application":         {bounded, "session.timeout.ms", "9000", "9001", "refused: session.timeout.ms=9001 is outside this client's allowed range, 1000 to 9000"},
		"a session above the client's heartbeats":        {bounded, "session.timeout.ms", "3001", "3000", "refused: session.timeout.ms=3000 is too short for this client's heartbeat interval; the minimum is 3001"},
		"the configured heartbeat interval":              {member, "heartbeat.interval.ms", "3000", "3001", "not applicable: the client sends a heartbeat every 3000 ms"},
		"a client without limits sends fewer heartbeats": {reportWithoutLimits(t), "heartbeat.interval.ms", "44999", "45000", "refused: heartbeat.interval.ms=45000 is not below session.timeout.ms=45000; override both keys"},
		"ten heartbeats a second":                        {member, "heartbeat.interval.ms", "100", "99", "refused: heartbeat.interval.ms=99 is too short; the minimum is 100"},
		"kgo's shortest wait":                            {member, "fetch.max.wait.ms", "10", "9", "refused: fetch.max.wait.ms=9 would make the client fetch in a busy loop; the minimum is 10"},
		"the longest fetch wait":                         {member, "fetch.max.wait.ms", "10000", "10001", "refused: fetch.max.wait.ms=10001 is more than"},
		"the configured fetch size":                      {optedIn, "fetch.max.bytes", "2000", "2001", "refused: fetch.max.bytes=2001 is above the configured value"},
		"the configured partition size":                  {optedIn, "max.partition.fetch.bytes", "1000", "1001", "refused: max.partition.fetch.bytes=1001 is above the configured value"},
	} {
		r := tc.report
		d := dynconfig.Decide(r, []dynconfig.Override{permanent(alice, tc.key, tc.value)}, now)
		assert.Equal(t, tc.key+"="+tc.value, formatValues(d), name)
		assert.Equal(t, pushconfig.Applied, d.States[0].State, name)
		d = dynconfig.Decide(r, []dynconfig.Override{permanent(alice, tc.key, tc.beyond)}, now)
		assert.Empty(t, d.Values, name)
		assert.Contains(t, string(d.States[0].State)+": "+d.States[0].Reason, tc.wantState, name)
	}
}

func TestThePartitionLimitNeverExceedsAnOverriddenFetchLimit(t *testing.T) {
	r := memberReport(t, nil, client.AcceptOverrides(dynconfig.AllKeys()...))
	for name, tc := range map[string]struct{ value, effective, reason string }{
		"below":                       {"999", "999", "^$"},
		"equal":                       {"1000", "1000", "^$"},
		"above":                       {"1001", "1000", "^limited by the override of fetch.max.bytes$"},
		"refused, the fallback above": {"2000000", "1000", "is above the configured value"},
	} {
		d := dynconfig.Decide(r, []dynconfig.Override{permanent(alice, "fetch.max.bytes", "1000"), permanent(alice, "max.partition.fetch.bytes", tc.value, "5000")}, now)
		assert.Equal(t, "fetch.max.bytes=1000 max.partition.fetch.bytes="+tc.effective, formatValues(d), name)
		require.Len(t, d.States, 2, name)
		assert.Empty(t, d.States[0].Reason, name)
		assert.Equal(t, tc.effective, d.States[1].InForce, name)
		assert.Regexp(t, tc.reason, d.States[1].Reason, name)
	}
}

func TestTheAdviceForAKIP848GroupIsSafeToPasteIntoAShell(t *testing.T) {
	r := memberReport(t, []kgo.Opt{kgo.ServerSideBalancer()})
	longest := strings.Repeat("g", 255)
	for name, tc := range map[string]struct{ group, value, wantGroup, wantValue string }{
		"a plain name":          {"Orders_eu-1.v2", "9000", "Orders_eu-1.v2", "9000"},
		"a withheld name":       {"", "9000", "GROUP", "9000"},
		"a name to quote":       {"orders; date", "9000", "GROUP", "9000"},
		"the longest name":      {longest, "9000", longest, "9000"},
		"a longer name":         {longest + "g", "9000", "GROUP", "9000"},
		"a non-canonical value": {"orders", "+09000", "orders", "9000"},
		"an invalid value":      {"orders", "9000; date", "orders", "MILLISECONDS"},
	} {
		r.Group = tc.group
		d := dynconfig.Decide(r, []dynconfig.Override{permanent(alice, "session.timeout.ms", tc.value)}, now)
		assert.Contains(t, d.States[0].Reason, `run "kcfg alter --group `+tc.wantGroup+" --set consumer.session.timeout.ms="+tc.wantValue+`"`, name)
	}
}

func TestStatesListTheOverrideEffectiveAndConfiguredValues(t *testing.T) {
	d := dynconfig.Decide(memberReport(t, nil), []dynconfig.Override{
		permanent(alice, "acks", "0", "1"), {Entity: orders, Key: "acks"}, // removed
		permanent(alice, "fetch.min.bytes", "5"), permanent(orders, "fetch.min.bytes", "9"),
	}, now)
	assert.Equal(t, []pushconfig.Override{
		{Key: "acks", Entity: "user", Value: "0", State: pushconfig.Refused, InForce: "1", Own: "all", Reason: "acks=0 is not allowed by this client; create it with client.MinAcks(client.NoAck)"},
		{Key: "fetch.min.bytes", Entity: "client-id", Value: "9", State: pushconfig.Applied, InForce: "9", Own: "1"},
	}, d.States)
}

func TestADecisionIsValidUntilTheNextTrialEnds(t *testing.T) {
	one := "1"
	until := func(d time.Duration) dynconfig.Trial { return dynconfig.Trial{Value: &one, Until: now.Add(d)} }
	all := []dynconfig.Override{
		withTrial(permanent(alice, "acks", "all"), until(time.Hour)),
		withTrial(permanent(alice, "fetch.min.bytes", "2"), until(time.Minute)),
		withTrial(permanent(alice, "fetch.max.wait.ms", "20"), until(-time.Minute)),
		withTrial(permanent(dynconfig.User("bob"), "acks", "all"), until(time.Second)),
		withTrial(dynconfig.Override{Entity: alice, Key: "session.timeout.ms"}, dynconfig.Trial{Until: now.Add(time.Hour)}),
		withTrial(dynconfig.Override{Entity: alice, Key: "heartbeat.interval.ms"}, dynconfig.Trial{}),
	}
	member := memberReport(t, nil)
	d := dynconfig.Decide(member, all, now)
	assert.Equal(t, now.Add(time.Minute), d.Next)
	assert.Equal(t, "acks=1 fetch.max.wait.ms=20 fetch.min.bytes=1", formatValues(d))
	d = dynconfig.Decide(member, all, d.Next)
	assert.Equal(t, "acks=1 fetch.max.wait.ms=20 fetch.min.bytes=2", formatValues(d))
	d = dynconfig.Decide(member, all, now.Add(time.Hour))
	assert.Zero(t, d.Next)
	assert.Equal(t, "acks=all fetch.max.wait.ms=20 fetch.min.bytes=2", formatValues(d))

	d = dynconfig.Decide(member, all, time.Time{})
	assert.Equal(t, "acks=all fetch.max.wait.ms=20 fetch.min.bytes=2", formatValues(d), "without a clock no trial with an end runs")
}

func TestATrialThatIsConfirmedJustBeforeItsEndStays(t *testing.T) {
	end := now.Add(time.Millisecond)
	running := withTrial(permanent(alice, "acks", "all"), dynconfig.Trial{Value: new("1"), Until: end})
	member := memberReport(t, nil)
	d := dynconfig.Decide(member, []dynconfig.Override{running}, now)
	assert.Equal(t, "acks=1", formatValues(d))
	assert.Equal(t, end, d.Next)
	confirmed := permanent(alice, "acks", "1", "all")
	confirmed.Before = running.Setting
	for _, at := range []time.Time{now, end} {
		d = dynconfig.Decide(member, []dynconfig.Override{confirmed}, at)
		assert.Equal(t, "acks=1", formatValues(d))
		assert.Zero(t, d.Next)
	}
}

func TestAHigherPercentageKeepsTheClientsOfALowerOne(t *testing.T) {
	covered := make(map[int]int)
	for i := range 1000 {
		name := "client-" + strconv.Itoa(i)
		wasCovered := false
		for percent := 1; percent <= 100; percent++ {
			isCovered := (&dynconfig.Trial{Percent: percent}).Covers(name)
			require.True(t, isCovered || !wasCovered)
			wasCovered = isCovered
			if isCovered {
				covered[percent]++
			}
		}
		require.True(t, (&dynconfig.Trial{}).Covers(name), "0 percent means all clients")
	}
	assert.InDelta(t, 100, covered[10], 30)
	assert.InDelta(t, 500, covered[50], 50)
	assert.Equal(t, 1000, covered[100])
	assert.False(t, (&dynconfig.Trial{Percent: 88}).Covers("orders"), "the name hashes to 88")
	assert.True(t, (&dynconfig.Trial{Percent: 89}).Covers("orders"))
}

func TestAllMembersOfAGroupHaveTheSameSessionTimeout(t *testing.T) {
	all := []dynconfig.Override{withTrial(dynconfig.Override{Entity: alice, Key: "session.timeout.ms"}, dynconfig.Trial{Value: new("9000"), Percent: 50})}
	groups := make(map[string]int)
	r := memberReport(t, nil)
	for g := range 50 {
		r.Group = "group-" + strconv.Itoa(g)
		want := formatValues(dynconfig.Decide(r, all, now))
		groups[want]++
		for i := range 5 {
			r.Instance = strconv.Itoa(i)
			require.Equal(t, want, formatValues(dynconfig.Decide(r, all, now)))
		}
	}
	assert.Len(t, groups, 2, "half of the groups have the trial")
}

func TestATrialOfAFetchSettingCanIncludePartOfAGroup(t *testing.T) {
	o := withTrial(dynconfig.Override{Entity: alice, Key: "fetch.min.bytes"}, dynconfig.Trial{Value: new("7"), Percent: 50})
	included := 0
	for i := range 100 {
		if o.InTrial(&pushconfig.Report{Group: "g", Instance: strconv.Itoa(i)}, now) {
			included++
		}
	}
	assert.InDelta(t, 50, included, 20)
}
