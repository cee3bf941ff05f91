//go:build synctests

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestCheckListsViolationsByApplication(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		payments := func(entries ...string) func(*pushconfig.Report) {
			return func(r *pushconfig.Report) {
				r.User = "bob"
				r.ClientID = "payments-gateway"
				r.Group = ""
				r.Kind = pushconfig.Producer
				r.Configs = configs(append(entries, "delivery.timeout.ms=120000", "retries=99")...)
			}
		}
		fx.produceReports(
			newReport("1", payments("acks=1", "enable.idempotence=false")),
			newReport("2", payments("acks", "enable.idempotence=false", "linger.ms=0")),
			newReport("3", func(r *pushconfig.Report) {
				r.ClientID = "a\x1b[2J"
				r.Configs = configs("session.timeout.ms=10000")
			}),
			newReport("4", nil),
		)
		for _, format := range append(output.Formats(), formatJUnit) {
			r := fx.run("check", "--rules", "testdata/rules.yaml", "-o", format)
			assert.Equal(t, exitViolation, r.code)
			assert.Equal(t, "kcfg: rules of severity error are violated by 1 application\n", r.err)
			assert.NotContains(t, r.out, "\x1b")
			fx.assertGolden("check."+format, r.out)
		}
		const covers = "The check covers the applications that have run since 1999-12-31T23:40:00Z.\n"
		verdict, _, _ := strings.Cut(fx.mustRun("check", "orders"), "Note: ")
		assert.Equal(t, covers+"0 of 1 applications (0 of 1 clients) violate a rule.\n", verdict)
		assert.Contains(t, fx.mustRun("check", "2"), "info: batches\n", "only errors fail")
	})
}

func TestCheckEvaluatesAPropertiesFile(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, format := range append(output.Formats(), formatJUnit) {
			r := fx.run("check", "--properties", "testdata/producer.properties", "-o", format)
			assert.Equal(t, exitViolation, r.code)
			assert.Contains(t, r.out, "acks=all")
			assert.NotContains(t, r.out+r.err, "hunter2")
			assert.NotContains(t, r.out, "owner ,", "a file's client has no owner")
		}
		file := filepath.Join(t.TempDir(), "file")
		check := func(content string, flags ...string) string {
			require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
			r := fx.run(append(flags, "check", "--properties", file)...)
			return r.out + r.err
		}
		assert.Contains(t, check("heartbeat.interval.ms=5000\nsession.timeout.ms=6000"), "warning: heartbeats-in-time")
		assert.Contains(t, check("\ndelivery.timeout.ms=9"), "line 2: delivery.timeout.ms=120000")
		assert.Contains(t, check("heartbeat.interval.ms=20000\nsession.timeout.ms=45000"), "line 1: heartbeat.interval.ms=")
		assert.Contains(t, check("session.timeout.ms=45000\nheartbeat.interval.ms=20000"), "line 2: heartbeat.interval.ms=")
		assert.Contains(t, check("session.timeout.ms=6000"), "  heartbeat.interval.ms=", "no line sets the key")
		assert.Contains(t, check("\nmessage.timeout.ms=9", "--software", "librdkafka/2.6.0"), "line 2: delivery.timeout.ms=")
		assert.Contains(t, check("\nacks=1", "--software", "kgo"), "line 2: kgo.RequiredAcks")
		assert.Contains(t, check("heartbeat.interval.ms=20000\nsession.timeout.ms=45000", "--software", "kgo"), "line 1: kgo.HeartbeatInterval")
		custom := filepath.Join(t.TempDir(), "rules.yaml")
		require.NoError(t, os.WriteFile(custom, []byte(`rules: [{name: r, require: "heartbeat.interval.ms * 9 < session.timeout.ms", fix: {java: "lower heartbeat.interval.ms."}}]`), 0o600))
		assert.Contains(t, check("heartbeat.interval.ms=20000\nsession.timeout.ms=45000", "--rules", custom), "line 1: lower heartbeat")
		require.NoError(t, os.WriteFile(custom, []byte(`rules: [{name: r, require: "heartbeat.interval.ms * 9 < session.timeout.ms", fix: {java: "lower heartbeat.interval.ms or raise session.timeout.ms"}}]`), 0o600))
		assert.Contains(t, check("session.timeout.ms=6000", "--rules", custom), "line 1: lower heartbeat")
		assert.Contains(t, check("message.timeout.ms=0", "--software", "librdkafka"), "0 of 1 applications", "0 means no limit")
		assert.Contains(t, check("bootstrap.servers=localhost:9092"), "nothing to check")
		assert.NotContains(t, check("application.id=shop\ngroup.protocol=streams"), "nothing to check")
		assert.Contains(t, check("\ufeffacks=1"), "warning: byte-order-mark")
		assert.Contains(t, check("acks=1\nlinger.ms=hunter2"), "file: line 2: linger.ms: must be a number")
		assert.Contains(t, check("client.id=rdkafka", "--kind", "producer"), "warning: clients-have-names")
	})
}

func TestCheckFailsIfARuleOfSeverityErrorHasNoVerdict(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		allowing := func(id string, entries ...string) func(*pushconfig.Report) {
			return func(r *pushconfig.Report) {
				r.ClientID, r.Group, r.Kind, r.Partial = id, "", pushconfig.Producer, true
				r.Configs = configs(entries...)
			}
		}
		fx.produceReports(
			newReport("1", allowing("short", "acks=all", "retries=99")),
			newReport("2", allowing("enough", "acks=all", "retries=99", "delivery.timeout.ms=120000")),
			newReport("3", func(r *pushconfig.Report) { r.Partial = true }),
		)
		for _, format := range append(output.Formats(), formatJUnit) {
			r := fx.run("check", "-o", format)
			assert.Equal(t, exitFailed, r.code)
			assert.Contains(t, r.out, "short: delivery-outlives-a-failover has no verdict without delivery.timeout.ms")
			assert.Contains(t, r.err, "allow-list")
		}
		file := filepath.Join(t.TempDir(), "rules.yaml")
		for until, want := range map[string]int{"2100-01-01": exitOK, "1999-01-01": exitFailed} {
			text := "exceptions: [{rule: delivery-outlives-a-failover, clients: [short], reason: reviewed, until: " + until + "}]"
			require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
			assert.Equal(t, want, fx.run("check", "--rules", file).code, until)
		}
	})
}

func TestCheckFailsForAFileThatIsWrong(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		file, own := filepath.Join(t.TempDir(), "a.properties"), filepath.Join(t.TempDir(), "rules.yaml")
		require.NoError(t, os.WriteFile(own, []byte(`rules: [{name: own, severity: error, require: 'config("team") != ""'}]`), 0o600))
		for _, tt := range []struct {
			text  string
			flags []string
			want  int
		}{
			{"acks=all\nlingr.ms=5", nil, exitUsage},
			{"acks=all\nlingr.ms=5\nack=1", []string{"--own-key", "lingr.ms", "--own-key", "ack"}, exitOK},
			{"acks=1\nlingr.ms=5", nil, exitViolation},
			{"group.id=a\nsession.timeout.ms=3000", nil, exitUsage},
			{"session.timeout.ms=3000", nil, exitOK},
			{"app.kafka.bootstrap.servers=h:9092\napp.kafka.streams.acks=1", nil, exitUsage},
			{"app.kafka.bootstrap.servers=h:9092\napp.kafka.streams.acks=1", []string{"--prefix", "app.kafka.streams."}, exitViolation},
			{"acks=all\nhttp.max.retries=3\nkafka.producer.compression=lz4", nil, exitOK},
			{"app.name=shop\ndebug=true\nkafka.acks=1", []string{"--software", "librdkafka"}, exitViolation},
			{"\ufeffacks=all", nil, exitUsage},
			{"\ufeffkafka.bootstrap.servers=h:9092", nil, exitUsage},
			{"\ufeff# a comment\nacks=all", nil, exitOK},
			{"application.id=shop\ngroup.protocol=streams", nil, exitOK},
			{"application.id=shop\nconsumer.fetch.min.bytes=1\nacks=1", nil, exitViolation},
			{"acks=all", []string{"--rules", own}, exitFailed},
			{"acks=all\nteam=a", []string{"--rules", own}, exitOK},
			{"acks=1\nteam=a", []string{"--rules", own}, exitViolation},
		} {
			require.NoError(t, os.WriteFile(file, []byte(tt.text), 0o600))
			for _, format := range []string{"table", formatJUnit} {
				r := fx.run(append([]string{"check", file, "-o", format}, tt.flags...)...)
				assert.Equal(t, tt.want, r.code, "%q: %s", tt.text, r.err)
				assert.Equal(t, tt.want != exitOK && format == formatJUnit, strings.Contains(r.out, "<error ") || strings.Contains(r.out, "<failure "), r.out)
			}
		}
	})
}

func TestRulesKeepsNamesThatLookLikeNumbers(t *testing.T) {
	file := filepath.Join(t.TempDir(), "rules.yaml")
	require.NoError(t, os.WriteFile(file, []byte("owners: [{name: true, clients: [0123, 1e3, 1.10, 2026-01-01]}]"), 0o600))
	require.NoError(t, os.WriteFile(file, []byte(mustRun(t, "rules", "--rules", file, "-o", "yaml")), 0o600))
	assert.JSONEq(t, `{"owners": [{"name": "true", "clients": ["0123", "1e3", "1.10", "2026-01-01"]}]}`, mustRun(t, "rules", "--rules", file, "-o", "json"))
}

func TestCheckNamesAMissingFile(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		assert.Contains(t, fx.run("check", "orders.log").err, "there is no file orders.log")
		assert.Contains(t, fx.run("check", "orders.cfg").err, "use --properties orders.cfg")
		assert.Contains(t, fx.run("check", "conf/a.conf", "--kind", "producer").err, "conf/a.conf")
		fx.produceReports(newReport("1", func(r *pushconfig.Report) { r.ClientID = "orders.log" }))
		assert.Contains(t, fx.run("check", "orders.log").out, "of 1 clients", "a client ID may look like a file")

		fx.clientOpts = append(fx.clientOpts, kgo.SeedBrokers("localhost:1")) // on the virtual network
		r := fx.run("check", "conf/missing.properties")
		assert.Equal(t, exitFailed, r.code)
		assert.Regexp(t, "there is no file conf/missing.properties.*unable to connect", r.err)
		assert.Regexp(t, "(?s)unable to connect.*use --properties app.log.1", fx.run("check", "app.log.1").err)
	})
}

func TestCheckFailsForAnIncompleteLog(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		file := filepath.Join(t.TempDir(), "app.log")
		for acks, want := range map[string]int{"-1": exitFailed, "0": exitViolation} {
			require.NoError(t, os.WriteFile(file, []byte("INFO ProducerConfig values: \n\tacks = "+acks), 0o600))
			for _, format := range append(output.Formats(), formatJUnit) {
				r := fx.run("check", file, "-o", format)
				assert.Equal(t, want, r.code)
				assert.Contains(t, r.err, "1 incomplete configuration block, the first at line 1")
			}
			assert.Regexp(t, `(?s)errors="1".*<error message="[^"]*1 incomplete`, fx.run("check", file, "-o", formatJUnit).out)
		}
	})
}

func TestCheckPrintsNoSecretFromADefaultClientID(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		file := filepath.Join(t.TempDir(), "app.log")
		require.NoError(t, os.WriteFile(file, []byte(`INFO ProducerConfig values:
	acks = 1
	client.id = app:1234@db-0b1f6f2e-93a1-4f0c-8f5e-1c9d8f1f7a10-StreamThread-1-producer
INFO ProducerConfig values:
	acks = 1
	client.id = producer-app:1234@db
`), 0o600))
		for _, format := range append(output.Formats(), formatJUnit) {
			r := fx.run("check", file, "-o", format)
			assert.Equal(t, exitViolation, r.code)
			assert.Contains(t, r.out, "(withheld)")
			assert.NotContains(t, r.out+r.err, "app:1234")
		}
	})
}

func TestCheckWarnsAboutAnEmptyRulesFile(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		file := filepath.Join(t.TempDir(), "rules.yaml")
		for text, empty := range map[string]bool{"": true, "# rules\n": true, "{}": true, "---\n": true, "owners: [{name: a, clients: [b]}]": false} {
			require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
			r := fx.run("check", "testdata/producer.properties", "--rules", file)
			assert.Equal(t, exitViolation, r.code)
			assert.Equal(t, empty, strings.Contains(r.err, "is empty; using the built-in rules"), r.err)
		}
	})
}

func TestRulesOutputIsAValidRulesFile(t *testing.T) {
	out := mustRun(t, "rules")
	assert.Equal(t, rules.BuiltIn(), out)
	file := filepath.Join(t.TempDir(), "rules.yaml")
	for _, format := range output.Formats() {
		require.NoError(t, os.WriteFile(file, []byte(mustRun(t, "rules", "-o", format)), 0o600))
		assert.Regexp(t, `rules.yaml is valid: \d\d rules, 0 owners, 0 exceptions`, mustRun(t, "rules", "--rules", file))
	}
}

func TestRulesDoesNotPanicOnASectionNameThatIsAnAlias(t *testing.T) {
	file := filepath.Join(t.TempDir(), "rules")
	text := "&exceptions owners: []\n*exceptions : [{rule: batches, clients: [a], reason: b, until: 2030-01-02}]"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	var out strings.Builder
	assert.Equal(t, exitUsage, Run(t.Context(), &out, &out, []string{"rules", "--rules", file}))
	assert.Contains(t, out.String(), `line 2: "owners" is set twice`)
}

func TestRulesReadsJSONEscapesAndPrintsTimesInUTC(t *testing.T) {
	file := filepath.Join(t.TempDir(), "rules")
	for _, text := range []string{
		`{"exceptions": [{"rule": "batches", "clients": ["a"], "reason": "\ud83d\ude80 a\/b", "until": "2030-01-02"}]}`,
		`exceptions: [{rule: batches, clients: [a], reason: "\U0001F680 a/b", until: 2030-01-02 05:00:00+05:00}]`,
		`exceptions: [{rule: batches, clients: [a], reason: "\U0001F680 a/b", until: 2030-01-02T05:00:00+05:00}]`,
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		assert.JSONEq(t, `{"exceptions": [{"rule": "batches", "clients": ["a"], "reason": "\ud83d\ude80 a/b", "until": "2030-01-02T00:00:00Z"}]}`,
			mustRun(t, "rules", "--rules", file, "-o", "json"), text)
	}
}

// Run the test with -update to regenerate the table in docs/rules.md.
func TestRulesDocMatchesTheBuiltInRules(t *testing.T) {
	const file, begin, end = "../../../../docs/rules.md", "<!-- rules -->\n", "<!-- /rules -->"
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	before, rest, _ := strings.Cut(string(page), begin)
	_, after, found := strings.Cut(rest, end)
	require.True(t, found)
	for _, example := range strings.Split(string(page), "```yaml\n")[1:] {
		text, _, _ := strings.Cut(example, "```")
		_, err := rules.Parse(file, text)
		require.NoError(t, err)
	}
	set, err := rules.Parse("", rules.BuiltIn())
	require.NoError(t, err)
	table := "| rule | severity | requires |\n| --- | --- | --- |\n"
	for _, r := range set.Rules {
		condition := strings.ReplaceAll(strings.Join(strings.Fields(r.Require), " "), "|", `\|`)
		table += "| " + strings.Join([]string{r.Name, r.Severity, "`" + condition + "`"}, " | ") + " |\n"
	}
	want := before + begin + table + end + after
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
		return
	}
	assert.Equal(t, strings.Split(want, "\n"), strings.Split(string(page), "\n"))
}

func TestIsFileRequiresAnExistingFileWithAFileLikeName(t *testing.T) {
	t.Chdir("testdata")
	for name, want := range map[string]bool{"-": true, "producer.properties": true, "./rules.yaml": true, "rules.yaml": false, "orders.log": false, "../testdata": false} {
		assert.Equal(t, want, isFile(name), name)
	}
}

func TestCheckTruncatesTablesAndKeepsJUnitNamesUnique(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for i := range maxRows + 2 {
			fx.produceReports(newReport(strconv.Itoa(i), func(r *pushconfig.Report) {
				r.User = r.Instance
				r.ClientID = "kgo"
			}))
		}
		assert.Contains(t, fx.mustRun("check"), "and 2 more")
		tests := regexp.MustCompile(`<testcase [^>]*`).FindAllString(fx.mustRun("check", "-o", formatJUnit), -1)
		assert.Greater(t, len(tests), maxRows)
		assert.Len(t, slices.Compact(slices.Sorted(slices.Values(tests))), len(tests))
	})
}

func TestCheckCountsSilentViolatorsAndStillFails(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("killed-1", nil), producerReport("killed-2", nil))
		assert.NotContains(fx, fx.run("check").out, "silent")
		time.Sleep(3 * time.Minute)
		fx.produceReports(producerReport("fixed", func(r *pushconfig.Report) {
			r.Configs = configs("acks", "delivery.timeout.ms=120000", "enable.idempotence=true", "retries=99")
		}))
		for format, want := range map[string]string{
			"table": `(?s)2 of 3 \(2 silent\).*--where "not silent"`,
			"junit": `\(2 silent\).*--where &#34;not silent&#34;`,
			"json":  `"silentClients": 2`,
		} {
			r := fx.run("check", "-o", format)
			assert.Equal(fx, exitViolation, r.code)
			assert.Regexp(fx, want, r.out)
		}
		assert.NotContains(fx, fx.mustRun("check", "--where", "not silent"), "silent")
	})
}

const (
	fixJob      = "alter --user alice --client-id job --set acks=all --yes"
	unfixJob    = "alter --user alice --client-id job --delete acks --yes"
	forceTarget = " --force unknown-target"
	unconfirmed = "no client has reported the change"
)

// jobReport returns the closed report of a producer of alice with acks=1. If modify is not nil, it edits the report.
func jobReport(instance string, modify func(*pushconfig.Report)) pushconfig.Report {
	return newReport(instance, func(r *pushconfig.Report) {
		r.ClientID, r.Group, r.Kind, r.Closed = "job", "", pushconfig.Producer, true
		r.Accepts, r.Limits, r.Configs = []string{"acks"}, pushconfig.Limits{MinAcks: "1"}, configs("client.id=job", "acks=1")
		if modify != nil {
			modify(r)
		}
	})
}

// withJob calls fn a second after the job has run.
func withJob(t *testing.T, modify func(*pushconfig.Report), fn func(*fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(jobReport("run-1", modify))
		time.Sleep(time.Second)
		fn(fx)
	})
}

func TestAJobIsCheckedFixedAndProtectedBetweenItsRuns(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		job := fx.newLeaderAckProducer()
		require.NoError(fx, job.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		job.Close()
		time.Sleep(time.Minute)

		fx.assertPrints(exitViolation, "check", `1 of 1 \(1 stopped, last run 2000-01-01T00:00:00Z\)`)
		fx.assertPrints(exitOK, "alter --client-id orders --set acks=all --yes --watch --max-clients 0", `orders +2000-01-01T00:00:00Z +acks +1 +all(?s:.*)`+unconfirmed)
		fx.assertPrints(exitOK, "check", "have run since 1999-12-31T23:56:00Z.\nIt includes the last run of orders")
		fx.assertPrints(exitFailed, "alter --client-id orders --delete acks --yes", "add --force violation\n")
		fx.assertPrints(exitOK, "undo LAST --yes --watch", unconfirmed)
		fx.assertPrints(exitViolation, "check", "durable-writes")
	}, kfake.ClusterID(t.Name())) // a process leaves one report a minute for each cluster ID
}

func TestCommandsListAStoppedServiceForFiveMinutes(t *testing.T) {
	withJob(t, func(r *pushconfig.Report) { r.Since = r.Since.Add(-25 * time.Hour) }, func(fx *fixture) {
		time.Sleep(4*time.Minute + 50*time.Second)
		fx.produceReports(newReport("service", nil))
		fx.assertPrints(exitOK, "clients", `job .* stopped(?s:.*)1 client, and 1 stopped`)
		fx.assertPrints(exitOK, "show job", `STATE +stopped`)
		fx.assertPrints(exitViolation, "check --output junit", `last run 2000-01-01T00:00:00Z`)
		fx.assertPrints(exitViolation, "check --output json", `"lastRun": "2000-01-01T00:00:00Z"`)
		assert.NotContains(fx, fx.mustRunLine("drift --from-defaults"), "job")
		var listed map[string][]struct{ Instance string }
		require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine("clients --output json")), &listed))
		assert.Equal(fx, map[string][]struct{ Instance string }{"clients": {{"service"}}, "stopped": {{"run-1"}}}, listed)

		time.Sleep(10 * time.Second)
		assert.NotContains(fx, fx.mustRun("clients")+fx.mustRun("check"), "job")
	})
}

func TestRemovingAcksAllNeedsAReportOfAProducer(t *testing.T) {
	isFixed := func(r *pushconfig.Report) { r.Configs = configs("acks") }
	for name, tt := range map[string]struct {
		job    func(*pushconfig.Report)
		target string
		guard  string
	}{
		"weak job":       {nil, "--client-id job", "violation"},
		"fixed job":      {isFixed, "--client-id job", ""},
		"other job":      {isFixed, "--client-id other", "unknown-target"},
		"consumer":       {func(r *pushconfig.Report) { r.Kind, r.Configs = pushconfig.Consumer, nil }, "--client-id job", "unknown-target"},
		"withheld ID":    {func(r *pushconfig.Report) { r.ClientID, r.Withheld.ClientID = "", "secret" }, "--client-id job", "unknown-target"},
		"user, weak job": {nil, "", "violation"},
		"user, fixed":    {isFixed, "", "unknown-target"},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, tt.job, func(fx *fixture) {
				alter := "alter --user alice --yes " + tt.target
				fx.mustRunLine(alter + " --set acks=all" + forceTarget)
				prune := "apply --prune --overwrite --yes " + fx.writeTempFile("{version: 1, cluster: kfake, users: [alice], overrides: []}")
				if tt.guard == "" {
					fx.mustRunLine(prune)
					return
				}
				for _, removal := range []string{alter + " --delete acks", alter + " --delete acks --for 1h", prune} {
					fx.assertRefused(removal, exitFailed, "add --force "+tt.guard+"\n")
				}
				fx.mustRunLine(prune + " --force " + tt.guard)
			})
		})
	}
}

func TestRemovingAcksAllOfAnUnknownJobIsFreeAsARollbackOrBelowTheUsersOverride(t *testing.T) {
	for _, steps := range [][]string{{"undo LAST --yes"}, {"suspend --yes", unfixJob}, {"alter --user alice --set acks=all --yes" + forceTarget, unfixJob}} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			for _, line := range append([]string{fixJob + forceTarget}, steps...) {
				fx.mustRunLine(line)
			}
		})
	}
}

func TestAViolationOfOneUserDoesNotExcuseThePruneOfAnother(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.mustRunLine("alter --user alice --set acks=all --yes")
		fx.mustRunLine("alter --user bob --set acks=all --yes" + forceTarget)
		file := fx.writeTempFile("{version: 1, cluster: kfake, users: [alice, bob], overrides: []}")
		fx.assertPrints(exitFailed, "apply --prune --overwrite --yes --force violation "+file, "unknown-target: a job of user bob")
	})
}

func TestATrialOfARemovalTakesTheUsersAcksAllFromAForgottenJob(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes" + forceTarget)
		fx.mustRunLine(fixJob + forceTarget)
		fx.assertRefused(unfixJob+" --for 1h", exitFailed, "add --force unknown-target\n")
		fx.mustRunLine(unfixJob)
		fx.assertRefused(unfixJob+" --for 1h", exitFailed, "add --force unknown-target\n")
		fx.mustRunLine(unfixJob + " --for 1h" + forceTarget)
		fx.mustRunLine(unfixJob) // it ends the trial
	})
}

func TestAForgottenJobIsNotTakenForAnUnrelatedClient(t *testing.T) {
	withJob(t, func(r *pushconfig.Report) { r.ClientID = "orders-api" }, func(fx *fixture) {
		fx.assertPrints(exitFailed, "alter --client-id job --delete acks --yes", "so --user is required\n")
		fx.assertPrints(exitFailed, "alter --user bob --client-id orders-api --set acks=all --yes", "did you mean user alice, client-id orders-api")
		fx.assertPrints(exitOK, fixJob+forceTarget, "matches user alice, client-id job\n")
		fx.assertPrints(exitFailed, "alter --client-id job --delete acks --yes", "it has an override; add --user alice\n")
	})
}

func TestAStoppedApplicationCountsForTheViolationAfterATrial(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.mustRunLine(fixJob)
		file := fx.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: alice, clientId: job, key: acks, trial: {value: all, until: 2000-01-02T00:00:00Z}}]}")
		fx.assertPrints(exitFailed, "apply --yes --overwrite "+file, "violation: for 1 client, from 2000-01-02")
	})
}

func TestAStoppedApplicationSuppliesTheUserOnlyWithoutARunningClient(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		const plan = "alter --client-id job --set acks=all --yes --dry-run"
		fx.assertPrints(exitOK, plan, "user alice")
		fx.produceReports(jobReport("service", func(r *pushconfig.Report) { r.User, r.Closed = "bob", false }))
		fx.assertPrints(exitOK, plan, "user bob")
	})
}

func TestAStoppedProducerLiftsRefusedByAll(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.produceReports(newReport("consumer", nil), newReport("other", func(r *pushconfig.Report) { r.User = "bob" }))
		fx.assertPrints(exitFailed, "alter --user bob --set acks=all --yes", "refused-by-all")
		fx.assertPrints(exitOK, "alter --user alice --set acks=all --yes --watch", unconfirmed)
	})
}

func TestAStoppedApplicationIsNoEvidenceForATrial(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.assertPrints(exitTimedOut, fixJob+" --for 1h --watch", "the change is stored, but the trial .* is untested")
		time.Sleep(2 * time.Minute)
		fx.produceReports(jobReport("run-2", func(r *pushconfig.Report) {
			r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "client-id", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}}
		}))
		fx.assertPrints(exitFailed, "confirm --client-id job --yes", "add --force untested-trial\n")
	})
}

func TestAnOverrideFixesWeakAcksBeforeTheFirstRecord(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{"producer": nil, "consumer": {kgo.ConsumeTopics("payments")}} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				start := func() {
					require.NoError(fx, fx.newLeaderAckProducer(opts...).Ping(fx.Context()))
					time.Sleep(5 * time.Second)
				}
				fx.mustRunLine("setup --interval 1m")
				start()
				assert.Contains(fx, fx.runLine("check").out, "error: durable-writes")
				assert.Regexp(fx, `acks +1 +all +applied`, fx.mustRunLine("alter --client-id orders --set acks=all -y"))
				fx.assertExit("check", exitViolation, "") // the client has yet to poll
				assert.Contains(fx, fx.mustRunLine("status --watch"), "1 idle")
				fx.mustRunLine("check")

				start()
				assert.Contains(fx, fx.mustRunLine("check"), "of 2 clients")
				fx.assertExit("alter --client-id orders --delete acks -y", exitFailed, "--force violation")
				fx.mustRunLine("undo LAST -y --watch")
				fx.assertExit("check", exitViolation, "")
			})
		})
	}
}

func TestAConsumerThatCannotRaiseItsAcksFailsTheCheckButNoRollout(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("a", func(r *pushconfig.Report) { r.Configs = configs("acks=1") }))
		assert.Regexp(fx, `orders +consumer +acks +1 +application`, fx.runLine("drift --from-defaults").out)
		assert.Regexp(fx, `acks +1 +1 +not applicable .*does not accept`, fx.mustRunLine("alter --user alice --set acks=all -y --force refused-by-all"))
		fx.mustRunLine("status")
		fx.assertExit("check", exitViolation, "")
	})
}

func TestWithheldNamesAreExplainedAndDoNotMerge(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for program, timeout := range map[string]string{"orders": "10000", "billing": "20000"} {
			fx.produceReports(newReport(program+"-1", func(r *pushconfig.Report) {
				r.ClientID = ""
				r.Group = ""
				r.Application = program + "@v1.0.0"
				r.Configs = configs("session.timeout.ms=" + timeout)
				r.Withheld = pushconfig.Withheld{ClientID: "a token", Group: "\x1b" + strings.Repeat("x", 500), Host: "ignored"}
			}))
		}
		for _, command := range []string{"clients", "show"} {
			out := fx.mustRun(command)
			assert.Contains(t, out, "withheld: a token")
			assert.Contains(t, out, `withheld: \x1b`+strings.Repeat("x", 124)+"...") // cut to 128 bytes, including ESC and "..."
			assert.NotContains(t, out, "ignored")
		}
		out := fx.run("check").out
		assert.Contains(t, out, "withheld (orders): a token")
		assert.Contains(t, out, "2 of 2 applications")
		assert.Equal(t, "No differences found.\n", fx.mustRun("drift"))
		assert.Contains(t, fx.mustRun("drift", "--from-defaults", "--by", "client-id"), "withheld (orders-1): a token")
	})
}

func TestUnlistedKeysCauseNoViolationAndNoDrift(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		report := func(partial bool, values ...string) {
			fx.produceReports(newReport("1", func(r *pushconfig.Report) {
				r.Kind = pushconfig.Producer
				r.Partial = partial
				r.Configs = configs(values...)
			}))
		}
		saved := filepath.Join(t.TempDir(), "saved.json")
		save := func() {
			require.NoError(t, os.WriteFile(saved, []byte(fx.mustRun("clients", "-o", "json")), 0o600))
		}
		drift := func() string { return fx.run("drift", "--against", saved).out }

		report(false, "acks=1", "enable.idempotence=false")
		save()
		report(false, "enable.idempotence=false")
		assert.Contains(t, drift(), "acks")
		assert.Contains(t, fx.run("check").out, "no-duplicates")

		report(true, "enable.idempotence=false")
		assert.NotContains(t, drift(), "acks")
		assert.Regexp(t, "^[^\n]*durable-writes has no verdict without acks", fx.run("check").out, "no-duplicates is not violated")
		assert.Contains(t, fx.mustRun("show"), "allow-list")

		save()
		report(false, "acks=1", "enable.idempotence=true")
		assert.NotContains(t, drift(), "acks")
		assert.Contains(t, drift(), "enable.idempotence false -> true")
	})
}
