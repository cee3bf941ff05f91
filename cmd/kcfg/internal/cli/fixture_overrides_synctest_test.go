//go:build synctests

package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func (fx *fixture) storedOverrides() admin.Overrides {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	adm, err := admin.New(cl)
	require.NoError(fx, err)
	stored, err := adm.Overrides(fx.Context())
	require.NoError(fx, err)
	return stored
}

// storedValues describes the permanent values and trials of the cluster, sorted by key.
func (fx *fixture) storedValues() (values []string) {
	for _, o := range fx.storedOverrides().All {
		if o.Standing != nil {
			values = append(values, o.Key+"="+*o.Standing)
		}
		if o.Trial != nil {
			values = append(values, "trial of "+o.Key+"="+*o.Trial.Value)
		}
	}
	return values
}

// storedSetting returns alice's override, as in "5 9@50" for a permanent value and a trial.
func (fx *fixture) storedSetting() string {
	var parts []string
	for _, o := range fx.storedOverrides().All {
		if o.Standing != nil {
			parts = append(parts, *o.Standing)
		}
		if o.Trial != nil {
			parts = append(parts, fmt.Sprint(*o.Trial.Value, "@", o.Trial.Percent))
		}
	}
	return strings.Join(parts, " ")
}

func (fx *fixture) storedEntry() (e modelEntry) {
	for _, o := range fx.storedOverrides().All {
		e.value = *cmp.Or(o.Standing, new(""))
		if o.Trial.Running(time.Now()) {
			e.trial, e.percent = *o.Trial.Value, o.Trial.Percent
		}
	}
	return e
}

// lastChangeID returns the newest change of overrides that is no undo, and is not undone. If there is none, or the history
// cannot be read, it returns 0, which is the setup.
func (fx *fixture) lastChangeID() int64 {
	var listed struct {
		History []struct {
			ID      int64
			Undone  bool
			Undoes  *int64
			Changes []any
		}
	}
	_ = json.Unmarshal([]byte(fx.run("history", "-o", "json").out), &listed)
	for _, e := range listed.History {
		if !e.Undone && e.Undoes == nil && len(e.Changes) > 0 {
			return e.ID
		}
	}
	return 0
}

// changeID runs a command that must succeed, and returns the ID of its change.
func (fx *fixture) changeID(operator, line string) int64 {
	fx.Helper()
	r := fx.runAs(operator, splitArgs(line+" -o json")...)
	require.Equal(fx, exitOK, r.code, "%s: %s%s", line, r.out, r.err)
	var printed struct{ ID *int64 }
	require.NoError(fx, json.Unmarshal([]byte(r.out), &printed))
	require.NotNil(fx, printed.ID, line)
	return *printed.ID
}

// outliveTrials waits until running clients have shown that they survive the stored trials. Then it writes the given
// reports, as those of clients that have run all along.
func (fx *fixture) outliveTrials(reports ...pushconfig.Report) {
	stored := fx.storedOverrides()
	for _, o := range stored.All {
		if o.Trial != nil {
			interval := stored.Header.Interval()
			wait := 2*interval + min(interval, time.Minute) + time.Second // a poll, the observation, and a report
			if o.Key == "session.timeout.ms" {
				wait += interval + time.Minute // a rejoin
			}
			time.Sleep(time.Until(o.At.Add(wait)))
		}
	}
	for _, r := range reports {
		r.Since = time.Time{}
		fx.produceReports(r)
	}
}

func (fx *fixture) exportedYAML() string {
	return fx.mustRun("describe", "--entity-type", "overrides", "--output", "yaml")
}

// trialFile writes a file with a setting for the client ID "tried", in which %s is the end of its trial. The file also
// has an override for the client ID "slow", which keeps a watch running.
func (fx *fixture) trialFile(setting string, until time.Time) string {
	return fx.writeTempFile(fmt.Sprintf(`version: 1
cluster: kfake
overrides:
- {user: alice, clientId: tried, key: acks, `+setting+`}
- {user: alice, clientId: slow, key: acks, value: all}
`, formatTime(until)))
}

// mergeOf returns the command that applies a file of alice with some entries.
func (fx *fixture) mergeOf(entries ...string) string {
	return "apply -y --prune " + fx.writeTempFile(strings.Replace(emptyFileOfAlice, "[]", "["+strings.Join(entries, ", ")+"]", 1))
}

// pruneInfile applies the file of withRedundantOverrides without the entry of infile, whose override must then be gone.
func (fx *fixture) pruneInfile() {
	fx.Helper()
	entries := "[{user: alice, clientId: hotfix, key: fetch.min.bytes, value: 5}]"
	fx.mustRunLine("apply --prune " + fx.writeTempFile(strings.Replace(emptyFileOfAlice, "[]", entries, 1)) + unguarded)
	assert.NotContains(fx, fx.exportedYAML(), "infile")
}

func (fx *fixture) backup() string {
	return fx.runLine("describe --entity-type overrides -o yaml").out
}

func (fx *fixture) emptyBackupFor(prefix string) (path string) {
	return fx.writeTempFile(fmt.Sprintf("%stopicsPrefix: %q\n", emptyBackup, prefix))
}

// recreateOverridesTopic deletes the overrides topic, creates it again, and copies the first records back, as a tool
// that migrates topics does.
func (fx *fixture) recreateOverridesTopic(partitions int32, records int) {
	const topic = "_kcfg_dynamic_configs"
	cl, err := kgo.NewClient(append(fx.clientOpts, kgo.ConsumeTopics(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	require.NoError(fx, err)
	defer cl.Close()
	original := cl.PollFetches(fx.Context()).Records()
	cl.PurgeTopicsFromClient(topic)
	fx.dropTopic(topic)
	_, err = kadm.NewClient(cl).CreateTopic(fx.Context(), partitions, 1, nil, topic)
	require.NoError(fx, err)
	for _, r := range original[:records] {
		require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value}).FirstErr())
	}
}

// loseHourlyOverrides deletes the overrides topic when the report of a client with acks=all has the given age. It returns
// an export that lacks that override.
func (fx *fixture) loseHourlyOverrides(age time.Duration) (export string) {
	fx.mustRunLine("setup --interval 1h")
	fx.mustRunLine("alter --user bob --set acks=all --force unknown-target --yes")
	export = fx.writeTempFile(fx.mustRunLine("describe --entity-type overrides -o yaml"))
	hourly := producerReport("hourly", withAcksAll(""))
	hourly.IntervalMillis = time.Hour.Milliseconds()
	fx.produceReports(hourly)
	time.Sleep(age)
	fx.dropTopic("_kcfg_dynamic_configs")
	fx.produceReports(producerReport("restarted", nil))
	return export
}

// loseOverrideOfJob runs the job with a stored acks=all, and deletes the overrides topic half a day later. It returns the paths
// of exports without and with that override.
func (fx *fixture) loseOverrideOfJob(isSafe bool) (stale, current string) {
	export := func() string {
		return fx.writeTempFile(fx.mustRunLine("describe --entity-type overrides --output yaml"))
	}
	stale = export()
	fx.mustRunLine("alter --user alice --client-id job --set acks=all --yes" + forceTarget)
	current = export()
	fx.runNightlyJob(isSafe)
	fx.dropTopic("_kcfg_dynamic_configs")
	return stale, current
}
