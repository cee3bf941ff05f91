//go:build synctests

package cli

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const defaultGuardSeeds = 16

var (
	guardSeeds     = flag.Uint64("guards.seeds", defaultGuardSeeds, "the `number` of generated fleets with poll problems")
	guardSeedsFrom = flag.Uint64("guards.from", 1, "the first `seed` of -guards.seeds")
)

// generator creates clients of the user alice, and commands that change them.
type generator struct {
	*rand.Rand
	settings []string // few, so that most commands change an override that is stored; the first is the safest
}

func newGenerator(seed uint64) generator {
	settings := [][]string{
		{"acks=all", "acks=1"},
		{"compression.type=zstd", "compression.type=lz4", "compression.type=gzip"},
		{"acks=all", "acks=1", "acks=0", "fetch.min.bytes=2000000"},
		{"session.timeout.ms=60000", "session.timeout.ms=7000", "heartbeat.interval.ms=2000"},
	}
	return generator{rand.New(rand.NewPCG(seed, 0)), settings[seed%uint64(len(settings))]}
}

func (g generator) oneOf(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) report(instance int) pushconfig.Report {
	return newReport(fmt.Sprint(instance), func(r *pushconfig.Report) {
		r.ClientID = g.oneOf("orders", "billing")
		r.Group, r.Kind, r.Accepts = r.ClientID, pushconfig.Producer|pushconfig.Consumer, dynconfig.AllKeys()
		r.Limits.MinAcks = g.oneOf("0", "1")
		r.Configs = configs("client.id="+r.ClientID, "enable.idempotence=false", "acks="+g.oneOf("1", "all"),
			"compression.type="+g.oneOf("none", "lz4", "zstd"), "fetch.min.bytes", "max.partition.fetch.bytes=1048576",
			"heartbeat.interval.ms", "session.timeout.ms="+g.oneOf("10000", "45000"))
	})
}

// alter returns a command that sets or deletes an override.
func (g generator) alter() string {
	setting := g.oneOf(g.settings...)
	key, _, _ := strings.Cut(setting, "=")
	return "alter --user alice " + g.oneOf("", "", "--client-id orders ", "--client-id billing ") +
		g.oneOf("--set "+setting, "--set "+setting, "--set "+setting+" --for 1h", "--set "+setting+" --percent 60", "--delete "+key)
}

// command returns a dry run of any change. emptyFile is an overrides file without overrides.
func (g generator) command(emptyFile string) string {
	line := g.oneOf(g.alter(), g.alter(), g.alter(), g.oneOf("confirm", "apply --prune "+emptyFile, "undo LAST", "suspend"))
	return line + g.oneOf("", "", " --max-clients "+g.oneOf("0", "1", "3")) + " --dry-run --yes"
}

// store makes some changes, and returns the overrides before the first change and after each one.
func (g generator) store(fx *fixture) (versions [][]dynconfig.Override) {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	adm, err := admin.New(cl)
	require.NoError(fx, err)
	versions = append(versions, nil)
	for _, line := range []string{"alter --user alice --set " + g.settings[0], g.alter(), g.alter()} {
		fx.runLine(line + " --yes --force " + strings.Join(plan.Guards(), ",")) // a canary may select no client
		stored, err := adm.Overrides(fx.Context())
		require.NoError(fx, err)
		versions = append(versions, stored.All)
	}
	return versions
}

// checkPollProblems runs commands against a fleet in which every client has polled. It repeats those that are refused
// after some clients have lost their polls, and report the overrides of an earlier poll or none. It returns the errors.
func (g generator) checkPollProblems(fx *fixture) (refusals []string) {
	fx.mustRun("setup")
	emptyFile := fx.writeTempFile(fx.mustRunLine(exportOverrides))
	var reports []pushconfig.Report
	for i := range 1 + g.IntN(5) {
		reports = append(reports, g.report(i))
	}
	fx.produceReports(reports...)
	versions := g.store(fx)
	for i := range reports {
		reports[i].Overrides = dynconfig.Decide(&reports[i], versions[len(versions)-1], time.Now()).States
	}
	fx.produceReports(reports...)
	var refused []string
	for range 20 {
		line := g.command(emptyFile)
		// The guard against an untested trial follows the reported values, and an earlier poll may have had the trial.
		if r := fx.runLine(line); r.code != exitOK && !strings.Contains(r.out, "the value is untested") {
			refused = append(refused, line)
			refusals = append(refusals, r.err)
		}
	}

	for _, i := range g.Perm(len(reports))[g.IntN(2)*g.IntN(len(reports)):] {
		reports[i].PollProblem = "the request timed out"
		reports[i].Overrides = dynconfig.Decide(&reports[i], versions[g.IntN(2)*g.IntN(len(versions))], time.Now()).States
	}
	fx.produceReports(reports...)
	for _, line := range refused {
		r := fx.runLine(line)
		assert.NotEqual(fx, exitOK, r.code, "kcfg %s\n%s", line, r.out)
	}
	return refusals
}

func TestAPollProblemNeverTurnsARefusedChangeIntoAnAcceptedOne(t *testing.T) {
	var refusals []string
	for seed := *guardSeedsFrom; seed < *guardSeedsFrom+testenv.Seeds(*guardSeeds); seed++ {
		withCluster(t, func(fx *fixture) {
			fx.Logf("-guards.from=%d -guards.seeds=1", seed)
			refusals = append(refusals, newGenerator(seed).checkPollProblems(fx)...)
		})
	}
	if testenv.Seeds(*guardSeeds) >= defaultGuardSeeds {
		for _, cause := range []string{"violation", "weaker-compression", "late-heartbeat", "unlisted-user", "but --max-clients is"} {
			assert.Contains(t, strings.Join(refusals, ""), cause, "no generated command was refused with %q", cause)
		}
	}
}
