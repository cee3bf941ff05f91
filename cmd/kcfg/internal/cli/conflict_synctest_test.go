//go:build synctests

package cli

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/kcfg-go/kcfg/internal/testenv"
)

func TestApplySkipsAnEntryThatConflictsWithAChangeByHand(t *testing.T) {
	for name, tt := range map[string]struct {
		steps      []string
		last, want string
	}{
		"an older pull request":    {[]string{"value: 3", setByHand + "7"}, "value: 5", "7"},
		"a rerun":                  {[]string{"value: 5", "value: 3", setByHand + "7"}, "value: 5", "7"},
		"a deleted entry":          {[]string{"value: 3", setByHand + "7"}, "", "7"},
		"a fix that no file has":   {[]string{setByHand + "7"}, "value: 5", "7"},
		"an edit beneath a trial":  {[]string{"value: 3", setByHand + "9 --percent 50"}, "value: 5", "3 9@50"},
		"an undo back to a hotfix": {[]string{"value: 3", setByHand + "7", setByHand + "9", undoStep}, "value: 9", "7"},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, tt.steps...)
				time.Sleep(time.Minute)
				for _, flags := range []string{" --dry-run", "", " --watch"} {
					r := fx.runLine(merge(tt.last) + flags)
					assert.Equal(fx, exitFailed, r.code, r.out+r.err)
					assert.Regexp(fx, `changed by hand at 2000\S+ \(by oncall\S*: incident\), so the file's edit is skipped`, r.out)
					assert.Regexp(fx, `a file that agrees.*"kcfg alter".*--overwrite reverts every change by hand`, r.err)
					assert.NotContains(fx, r.out, "nothing to change")
				}
				assert.Equal(fx, tt.want, fx.storedSetting())
			})
		})
	}
}

func TestOnlyValuesConflict(t *testing.T) {
	const canary = setByHand + "9 --percent 20"
	for name, tt := range map[string]struct {
		steps   []string
		want    string
		differs bool
	}{
		"a new fallback":           {[]string{"value: 3", setByHand + "7", "value: 3, fallback: 2"}, "7", true},
		"an old fallback":          {[]string{"value: 3, fallback: 2", setByHand + "7", "value: 7, fallback: 2"}, "7", false},
		"that beneath a trial":     {[]string{"value: 3, fallback: 2", setByHand + "7", canary, "value: 7, fallback: 2"}, "7 9@20", true},
		"a larger canary":          {[]string{canary, halfEntry, halfEntry}, "9@20", false},
		"narrowed before":          {[]string{setByHand + "9 --percent 30", canary, halfEntry, halfEntry}, "9@20", false},
		"narrowed afterwards":      {[]string{setByHand + "9 --percent 30", halfEntry, canary, halfEntry}, "9@20", false},
		"the entry is edited":      {[]string{canary, halfEntry, "trial: {value: 9, percent: 10}"}, "9@10", false},
		"a file's trial, narrowed": {[]string{halfEntry, canary, halfEntry}, "9@20", true},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, tt.steps...)
				assert.Equal(fx, tt.want, fx.storedSetting())
				out := fx.mustRunLine(merge(tt.steps[len(tt.steps)-1]) + " --dry-run")
				assert.Equal(fx, !tt.differs, strings.Contains(out, "nothing to change"), out)
			})
		})
	}
}

func TestAFileEditsItsOwnTrialAfterAnUndoOfItsPermanentValue(t *testing.T) {
	for entry, want := range map[string]string{"value: 3": "3", "value: 3, trial: {value: 9, percent: 20}": "3 9@20"} {
		withFetchingClient(t, func(fx *fixture, merge func(string) string) {
			fx.runSteps(merge, "value: 3, "+halfEntry, "value: 5, "+halfEntry, undoStep)
			require.Equal(fx, "3 9@50", fx.storedSetting())
			assert.NotContains(fx, fx.mustRunLine(merge(entry)), "by hand")
			assert.Equal(fx, want, fx.storedSetting())
		})
	}
}

func TestAFileLeavesATrialByHandAloneThatHasTheValueOfItsEarlierOne(t *testing.T) {
	for _, entry := range []string{"value: 7", "value: 7, trial: {value: 9, percent: 90}"} {
		withFetchingClient(t, func(fx *fixture, merge func(string) string) {
			fx.runSteps(merge, "value: 5", "value: 5, "+halfEntry, undoStep, setByHand+"7", setByHand+"9 --percent 20", entry)
			assert.Equal(fx, "7 9@20", fx.storedSetting())
		})
	}
}

func TestAFileAdoptsAValueThatWasTakenBackByHand(t *testing.T) {
	for name, tt := range map[string]struct {
		steps       []string
		entry, want string
	}{
		"an undone hotfix":           {[]string{"value: 3", setByHand + "7", undoStep}, "value: 7", "7"},
		"that after another merge":   {[]string{"value: 3", setByHand + "7", undoStep, "value: 3"}, "value: 7", "7"},
		"a hotfix that was set back": {[]string{"value: 3", setByHand + "7", setByHand + "3"}, "value: 7", "7"},
		"the first of two undos":     {[]string{"value: 3", setByHand + "7", setByHand + "9", "undo LAST -y", "undo LAST -y"}, "value: 9", "9"},
		"an undo on top of a hotfix": {[]string{"value: 3", setByHand + "7", setByHand + "9", undoStep, "value: 7"}, "value: 9", "9"},
		"an undone removal":          {[]string{"value: 3", deleteByHand, undoStep}, "", ""},
		"an undone confirmation": {
			[]string{"value: 3", setByHand + "9 --percent 50", "confirm -y --user alice --force untested-trial", undoStep}, "value: 9", "9",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, tt.steps...)
				assert.NotContains(fx, fx.mustRunLine(merge(tt.entry)), "by hand")
				assert.Equal(fx, tt.want, fx.storedSetting())
			})
		})
	}
}

func TestAPlanSaysThatATrialWhichItTakesOverKeepsItsSizeAndEnd(t *testing.T) {
	const stays = "the size and the end of the trial of fetch.min.bytes for user alice stay as they are; the cluster has .*, and the file has "
	for name, tt := range map[string]struct {
		trial   string
		differs bool
	}{
		"the same trial": {"percent: 50", false},
		"another size":   {"percent: 90", true},
		"another end":    {"percent: 50, until: 2000-01-02T00:00:00Z", true},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, "value: 5, "+halfEntry, "value: 5", "undo LAST -y") // the trial is back, by hand
				line := merge("value: 5, trial: {value: 9, " + tt.trial + "}")
				out := fx.mustRunLine(line)
				assert.Contains(fx, out, "takes over 1 change by hand")
				assert.NotContains(fx, out, "nothing to change")
				assert.Equal(fx, tt.differs, regexp.MustCompile(stays).MatchString(out), out)
				assert.Equal(fx, "5 9@50", fx.storedSetting())
				assert.Zero(fx, fx.storedOverrides().All[0].Trial.Until)
				assert.Equal(fx, "There is nothing to change.\n", fx.mustRunLine(line))
			})
		})
	}
}

func TestApplyStoresAReasonOrAFallbackBesideATrialByHand(t *testing.T) {
	const entry = "value: 3, " + halfEntry
	for edit, want := range map[string]string{"fallback: 2": `fallback: "2`, "reason: reworded": `reason: "reworded`, "trialReason: tried": `trialReason: "tried`} {
		for _, agreed := range [][]string{nil, {entry}} {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, append([]string{"value: 3", setByHand + "9 --percent 20"}, agreed...)...)
				trial := fx.storedOverrides().All[0].Trial
				assert.NotContains(fx, fx.mustRunLine(merge(entry+", "+edit)), "nothing to change")
				assert.Regexp(fx, want, fx.exportedYAML())
				assert.Contains(fx, fx.mustRunLine(merge(entry+", "+edit)), "nothing to change")
				assert.Equal(fx, trial, fx.storedOverrides().All[0].Trial)
			})
		}
	}
}

func TestASkippedEntryComesWithBothValuesAndACommandThatResolvesIt(t *testing.T) {
	for name, tt := range map[string]struct {
		steps         []string
		entry, values string
	}{
		"a hotfix":        {[]string{"value: 3", setByHand + "7"}, "value: 5", "the cluster has 7, and the file has 5"},
		"a deleted entry": {[]string{"value: 3", setByHand + "7"}, "", "the cluster has 7, and the file has no override"},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, tt.steps...)
				r := fx.assertExit(merge(tt.entry), exitFailed, "skipped")
				assert.Regexp(fx, tt.values, r.out)
				_, command, _ := strings.Cut(r.err, "run:\n  kcfg ")
				fx.mustRunLine(strings.TrimSpace(command) + " -y")
				fx.mustRunLine(merge(tt.entry))
			})
		})
	}
}

func TestApplySaysThatItConfirmsATrialByHand(t *testing.T) {
	withFetchingClient(t, func(fx *fixture, merge func(string) string) {
		fx.runSteps(merge, "value: 3", setByHand+"9 --percent 50")
		out := fx.mustRunLine(merge("value: 9") + " --force untested-trial")
		assert.Contains(fx, out, "the file confirms its trial")
		assert.NotContains(fx, out, "replaces")
	})
}

func TestASkippedEntryOutranksAPendingWatch(t *testing.T) {
	withFetchingClient(t, func(fx *fixture, merge func(string) string) {
		fx.runSteps(merge, "value: 3", setByHand+"7") // the client never reports a value
		r := fx.runLine(merge("value: 5}, {user: alice, clientId: orders, key: fetch.min.bytes, value: 2") + " --watch")
		assert.Equal(fx, exitFailed, r.code)
		assert.Regexp(fx, "(?s)skipped the file's edit.*still pending", r.err)
	})
}

func TestOnlyAFileThatListsTheUserAgreesWithADeletionWithoutPrune(t *testing.T) {
	for users, want := range map[string]string{"users: [alice]\n": "3", "users: [bob]\n": "", "": ""} {
		withFetchingClient(t, func(fx *fixture, merge func(string) string) {
			fx.runSteps(merge, "value: 3", deleteByHand)
			fx.mustRunLine("apply -y " + fx.writeTempFile(users+"version: 1\ncluster: kfake\noverrides: []"))
			fx.runSteps(merge, "value: 3")
			assert.Equal(fx, want, fx.storedSetting(), users)
		})
	}
}

var (
	mergeSeeds     = flag.Uint64("merge.seeds", 12, "the `number` of generated histories of merges and changes by hand")
	mergeSeedsFrom = flag.Uint64("merge.from", 1, "the first `seed` of -merge.seeds")
)

// modelEntry is a file's entry, or a stored override. An empty string stands for no value, and for no trial.
type modelEntry struct {
	value, trial string
	percent      int
}

func (e modelEntry) hasValuesOf(other modelEntry) bool {
	return e.value == other.value && e.trial == other.trial
}

func (e modelEntry) file() string {
	var fields []string
	if e.value != "" {
		fields = append(fields, "value: "+e.value)
	}
	if e.trial != "" {
		fields = append(fields, fmt.Sprintf("trial: {value: %s, percent: %d}", e.trial, e.percent))
	}
	if fields == nil {
		return emptyFileOfAlice
	}
	return strings.Replace(emptyFileOfAlice, "[]", "[{user: alice, key: fetch.min.bytes, "+strings.Join(fields, ", ")+"}]", 1)
}

// mergeModel is the table of "Changes by hand" in docs/scripts.md. It knows nothing of records or the history.
type mergeModel struct {
	stored, lastGiven modelEntry
	isFilesTrial      bool // a file has started or edited the stored trial
}

// merge returns the row of the table for an entry, and the override afterwards.
func (m *mergeModel) merge(e modelEntry) (row string, stored modelEntry) {
	isByHand := !m.stored.hasValuesOf(m.lastGiven)
	isOwnTrial := m.isFilesTrial || m.stored.percent == m.lastGiven.percent
	editsOwnTrial := isOwnTrial && m.stored.trial != "" && m.stored.trial == m.lastGiven.trial && e.percent != m.lastGiven.percent
	switch {
	case e != m.stored && editsOwnTrial && (e.hasValuesOf(m.stored) || e == modelEntry{value: m.stored.value}):
		return "edits", e
	case e == m.stored, isByHand && e.hasValuesOf(m.stored):
		return "agrees", m.stored
	case e == m.lastGiven:
		return "unchanged", m.stored
	case !isByHand:
		return "edits", e
	case e == modelEntry{value: m.stored.value}:
		return "agrees", m.stored
	case m.stored.trial != "" && e == modelEntry{value: m.stored.trial}:
		return "confirms", e
	}
	return "conflicts", m.stored
}

func TestApplyFollowsTheManualsTableInEveryHistory(t *testing.T) {
	testenv.Parallel(t)
	rows := make(map[string]int)
	for seed := range testenv.Seeds(*mergeSeeds) {
		t.Run(fmt.Sprint(*mergeSeedsFrom+seed), func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.checkMergeHistory(rand.New(rand.NewPCG(*mergeSeedsFrom+seed, 0)), rows)
			}, kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "31536000000"})) // kfake ignores the compaction lag
		})
	}
	t.Log(rows)
	if testenv.Seeds(*mergeSeeds) >= 12 {
		assert.Len(t, rows, 5, "every row occurs")
	}
}
