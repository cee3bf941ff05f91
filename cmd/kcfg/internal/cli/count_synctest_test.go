//go:build synctests

package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// countingCommands has a function for each command that counts clients. The function prepares a cluster that has one
// override, and returns a command line that changes the client.
var countingCommands = map[string]func(*fixture) string{
	"alter": func(*fixture) string { return "alter --user alice --set heartbeat.interval.ms=1000" },
	"quota": func(*fixture) string { return "alter --user alice --set consumer_byte_rate=100000" },
	"quota and override": func(*fixture) string {
		return "alter --user alice --set consumer_byte_rate=100000 --set heartbeat.interval.ms=1000"
	},
	"apply":   func(fx *fixture) string { return "apply --prune " + fx.writeTempFile(emptyFileOfAlice) },
	"undo":    func(*fixture) string { return "undo 2" },
	"suspend": func(*fixture) string { return "suspend" },
	"confirm": func(fx *fixture) string { // a canary without the client, which therefore changes only now
		const canary = "{user: alice, key: heartbeat.interval.ms, value: 2000, trial: {value: 1000, percent: 1}}"
		fx.mustRunLine("apply --yes " + fx.writeTempFile(strings.Replace(emptyBackup, "[]", "["+canary+"]", 1)))
		return "confirm --force untested-trial"
	},
	"resume": func(fx *fixture) string {
		fx.mustRunLine("suspend --yes")
		return "resume"
	},
	"restore": func(fx *fixture) string {
		export := fx.mustRunLine("describe --entity-type overrides --output yaml")
		fx.dropTopic("_kcfg_dynamic_configs")
		return "restore " + fx.writeTempFile(export)
	},
}

func TestMaxClientsAsksForARetryOnlyIfOneCanHelp(t *testing.T) {
	const reports = "_kcfg_clients"
	failReports := func(key kmsg.Key, err *kerr.Error) func(*fixture) {
		return func(fx *fixture) {
			fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: reports, Err: err, Count: -1})
		}
	}
	failGroups := func(err *kerr.Error) func(*fixture) {
		return func(fx *fixture) { answerGroupDescribe(fx, kmsg.ConsumerGroupDescribe, err.Code) }
	}
	for name, tt := range map[string]struct {
		fault func(*fixture)
		want  int
	}{
		"no fault":            {func(*fixture) {}, exitOK},
		"group refused":       {failGroups(kerr.GroupAuthorizationFailed), exitNotAuthorized},
		"topic refused":       {failGroups(kerr.TopicAuthorizationFailed), exitNotAuthorized},
		"reports refused":     {failReports(kmsg.Fetch, kerr.TopicAuthorizationFailed), exitNotAuthorized},
		"reports missing":     {func(fx *fixture) { fx.dropTopic(reports) }, exitFailed},
		"reports invisible":   {failReports(kmsg.Metadata, kerr.TopicAuthorizationFailed), exitFailed},
		"group unavailable":   {failGroups(kerr.UnknownServerError), exitUnreliablePlan},
		"reports unavailable": {failReports(kmsg.ListOffsets, kerr.LeaderNotAvailable), exitUnreliablePlan},
	} {
		for command, prepare := range countingCommands {
			t.Run(name+"/"+command, func(t *testing.T) {
				withCluster(t, func(fx *fixture) {
					fx.mustRun("setup")
					fx.produceReports(newReport("one", func(r *pushconfig.Report) { r.IntervalMillis = 3_600_000 }))
					fx.mustRunLine(alterHeartbeat)
					line := prepare(fx)
					tt.fault(fx)
					before := fx.run("history")
					r := fx.runLine(line + " --yes --max-clients 5")
					require.Equal(fx, tt.want, r.code, r.err)
					if tt.want != exitOK {
						assert.Equal(fx, before, fx.run("history"))
					}
				})
			})
		}
	}
}

func TestRestoreOfBothLostTopicsAdvisesToRemoveMaxClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		line := countingCommands["restore"](fx) + " --yes"
		fx.dropTopic("_kcfg_clients")
		r := fx.runLine(line + " --max-clients 5")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "to proceed without a limit, remove --max-clients\n")
		assert.Equal(fx, exitOK, fx.runLine(line).code)
	})
}
