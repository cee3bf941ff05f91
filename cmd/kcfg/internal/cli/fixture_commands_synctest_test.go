//go:build synctests

package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// runResult is the exit code and the output of one run of kcfg.
type runResult struct {
	code     int
	out, err string
}

func (fx *fixture) run(args ...string) runResult {
	fx.Helper()
	return fx.runAs(anonymous, args...) // the output must not depend on who runs the tests
}

// runLine splits args at spaces and runs kcfg.
func (fx *fixture) runLine(args string) runResult { return fx.run(strings.Fields(args)...) }

// runAs runs kcfg as an OS user.
func (fx *fixture) runAs(osUser string, args ...string) runResult {
	fx.Helper()
	args = fx.withLastID(args)
	var out, err bytes.Buffer
	a := &app{errOut: &err, printer: output.Printer{Out: &out}, kopts: fx.clientOpts, osUser: osUser}
	code := a.run(fx.Context(), args)
	assert.Empty(fx, timeWithOffset.FindString(out.String()), "times are printed in UTC: %q", args)
	return runResult{code, out.String(), err.String()}
}

// timeWithOffset starts with a literal, which makes the search in a large output much quicker.
var timeWithOffset = regexp.MustCompile(`2\d{3}-\d\d-\d\dT\d\d:\d\d:[\d.]+[-+]\d\d:\d\d`)

// runInteractive runs kcfg as if on a terminal, with the operator's answers read from in.
func (fx *fixture) runInteractive(in io.Reader, args ...string) runResult {
	fx.Helper()
	args = fx.withLastID(args)
	var out, err bytes.Buffer
	a := &app{stdin: bufio.NewReader(in), errOut: &err, printer: output.Printer{Out: &out}, kopts: fx.clientOpts, osUser: anonymous}
	code := a.run(fx.Context(), args)
	return runResult{code, out.String(), err.String()}
}

// withLastID replaces LAST in "undo LAST" with the result of lastChangeID.
func (fx *fixture) withLastID(args []string) []string {
	if i := slices.Index(args, "LAST"); i >= 0 {
		return slices.Replace(slices.Clone(args), i, i+1, strconv.FormatInt(fx.lastChangeID(), 10))
	}
	return args
}

// mustRun runs kcfg, requires it to succeed without warnings, and returns its standard output.
func (fx *fixture) mustRun(args ...string) string {
	fx.Helper()
	r := fx.run(args...)
	require.Equal(fx, exitOK, r.code, "%s%s", r.out, r.err)
	require.Empty(fx, watchProgress.ReplaceAllString(r.err, ""))
	return r.out
}

// watchProgress matches the "still waiting" notices of --watch. mustRun ignores them, because the jitter of the
// clients' polls decides whether they appear.
var watchProgress = regexp.MustCompile(`(?m)^kcfg: still waiting after \w+: some clients have not applied.*\n`)

func (fx *fixture) mustRunLine(args string) string {
	fx.Helper()
	return fx.mustRun(strings.Fields(args)...)
}

// start runs kcfg in the background.
func (fx *fixture) start(line string) <-chan runResult {
	result := make(chan runResult, 1)
	go func() { result <- fx.runLine(line) }()
	return result
}

var argPattern = regexp.MustCompile(`"[^"]*"|[^ "]+`)

// splitArgs splits a command line as a shell does. It handles only double quotes, which is all that the
// examples use.
func splitArgs(line string) []string {
	all := argPattern.FindAllString(line, -1)
	for i, word := range all {
		all[i] = strings.Trim(word, `"`)
	}
	return all
}

var timestampPattern = regexp.MustCompile(`2000-01-01T[0-9:.]+Z`)

// runGolden runs kcfg and compares its output with a golden file.
func (fx *fixture) runGolden(name string, args ...string) {
	fx.Helper()
	fx.assertGolden(name, fx.mustRun(args...))
}

// assertGolden compares out with testdata/NAME.golden, ignoring timestamps. With -update, it first rewrites
// the file.
func (fx *fixture) assertGolden(name, out string) {
	fx.Helper()
	got := timestampPattern.ReplaceAllString(out, "2000-01-01T00:00:00Z")
	file := filepath.Join("testdata", name+".golden")
	if *update {
		require.NoError(fx, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(fx, err, "run the test with -update once")
	assert.Equal(fx, string(want), got)
}

// assertExit runs a command, and checks its exit status and a pattern in its standard error.
func (fx *fixture) assertExit(line string, code int, pattern string) runResult {
	fx.Helper()
	r := fx.runLine(line)
	assert.Equal(fx, code, r.code, "%s\n%s%s", line, r.out, r.err)
	assert.Regexp(fx, pattern, r.err, line)
	return r
}

// assertPrints checks the exit status of a command, and that its output matches a pattern.
func (fx *fixture) assertPrints(code int, line, pattern string) {
	fx.Helper()
	r := fx.runLine(line)
	assert.Equal(fx, code, r.code, "%s\n%s%s", line, r.out, r.err)
	assert.Regexp(fx, pattern, r.out+r.err, line)
}

func (fx *fixture) assertStatusSays(code int, pattern string) {
	fx.Helper()
	r := fx.run("status")
	assert.Equal(fx, code, r.code, r.out)
	assert.Regexp(fx, pattern, r.out)
}

// assertRefused checks that a command fails with the given exit code and message, both with and without
// --dry-run, and that it adds nothing to the history.
func (fx *fixture) assertRefused(args string, code int, message string) {
	fx.Helper()
	before := fx.mustRun("history")
	for _, args := range []string{args + " --dry-run", args} {
		r := fx.runLine(args)
		assert.Equal(fx, code, r.code, "%s: %s", args, r.err)
		assert.Contains(fx, r.err, message, args)
	}
	assert.Equal(fx, before, fx.mustRun("history"))
}

func (fx *fixture) assertTimesOut(line string) (message string) {
	fx.Helper()
	r := fx.runLine(line + " --timeout 2s")
	assert.Equal(fx, exitTimedOut, r.code, "%s: %s", line, r.err)
	assert.Contains(fx, r.err, "--timeout", line)
	assert.NotContains(fx, r.err, kgo.ErrClientClosed.Error(), line)
	return r.err
}

// blockedPlan returns the plan of a dry run that a guard must block.
func (fx *fixture) blockedPlan(args string) string {
	fx.Helper()
	r := fx.runLine(args + " --dry-run")
	assert.Equal(fx, exitFailed, r.code, args)
	assert.Contains(fx, r.err, guardBlocked, args)
	return r.out
}

// retryTime returns the time that a refused confirmation names.
func (fx *fixture) retryTime() time.Time {
	fx.Helper()
	r := fx.runLine(confirmYes)
	out := r.out + r.err
	require.Equal(fx, exitUnreliablePlan, r.code, out)
	assert.NotContains(fx, out, "--force")
	match := regexp.MustCompile(`too early.*try again at ([0-9T:-]+Z)`).FindStringSubmatch(out)
	require.NotNil(fx, match, out)
	at, err := time.Parse(time.RFC3339, match[1])
	require.NoError(fx, err)
	return at
}

// dryRunChange returns the change of key in the JSON of "kcfg alter --dry-run".
func (fx *fixture) dryRunChange(args, key string) map[string]any {
	fx.Helper()
	var p struct{ Changes []map[string]any }
	require.NoError(fx, json.Unmarshal([]byte(fx.mustRun(splitArgs("alter --dry-run -o json "+args)...)), &p))
	i := slices.IndexFunc(p.Changes, func(c map[string]any) bool { return c["key"] == key })
	require.NotEqual(fx, -1, i, args)
	return p.Changes[i]
}

// showConfigs makes the broker describe every resource with the given configs for a while.
func (fx *fixture) showConfigs(d time.Duration, configs ...describedConfig) {
	end := time.Now().Add(d)
	intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response {
		if time.Now().After(end) {
			return nil
		}
		resp := &kmsg.DescribeConfigsResponse{Version: req.Version}
		for _, r := range req.Resources {
			resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName, Configs: configs})
		}
		return resp
	})
}
