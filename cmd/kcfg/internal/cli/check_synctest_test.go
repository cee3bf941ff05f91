//go:build synctests

package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
		assert.Equal(t, covers+"0 of 1 applications (0 of 1 clients) violate a rule.\n", fx.mustRun("check", "orders"))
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
	table := "| rule | severity | requires | reason |\n| --- | --- | --- | --- |\n"
	for _, r := range set.Rules {
		condition := strings.ReplaceAll(strings.Join(strings.Fields(r.Require), " "), "|", `\|`)
		table += "| " + strings.Join([]string{r.Name, r.Severity, "`" + condition + "`", r.Why}, " | ") + " |\n"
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
