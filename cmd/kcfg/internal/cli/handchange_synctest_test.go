//go:build synctests

package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testenv"
)

// The steps of these tests are the fields of a file's entry, which CI merges, or one of these commands.
const (
	undoStep     = "undo"
	setByHand    = "alter --user alice -y --set fetch.min.bytes="
	deleteByHand = "alter --user alice -y --delete fetch.min.bytes"
	halfEntry    = "trial: {value: 9, percent: 50}"
	mostEntry    = "trial: {value: 9, percent: 90}"
	zonedEntry   = "trial: {value: 9, percent: 50, until: 2000-01-02T12:00:00.5+01:00}"
)

func TestApplyNeverReversesAChangeByHand(t *testing.T) {
	testenv.Parallel(t)
	for name, tt := range map[string]struct {
		steps []string
		last  string
		code  int
		want  string
	}{
		"a hotfix":                      {[]string{"value: 9", setByHand + "7"}, "value: 9", exitOK, "7"},
		"two hotfixes":                  {[]string{"value: 9", setByHand + "7", setByHand + "6"}, "value: 9", exitOK, "6"},
		"a new reason":                  {[]string{"value: 9", setByHand + "7"}, "value: 9, reason: edited", exitOK, "7"},
		"a removal":                     {[]string{"value: 9", deleteByHand}, "value: 9", exitOK, ""},
		"an undo":                       {[]string{"value: 5", "value: 9", undoStep}, "value: 9", exitOK, "5"},
		"an undone prune":               {[]string{"value: 9", "", undoStep}, "", exitOK, "9"},
		"a canary":                      {[]string{"value: 5", setByHand + "9 --percent 50"}, "value: 5", exitOK, "5 9@50"},
		"a canary without an entry":     {[]string{setByHand + "9 --percent 50"}, "", exitOK, "9@50"},
		"a confirmation":                {[]string{halfEntry, "confirm -y --user alice --force untested-trial"}, halfEntry, exitOK, "9"},
		"a trial that was ended":        {[]string{halfEntry, deleteByHand}, halfEntry, exitOK, ""},
		"an end with a time zone":       {[]string{zonedEntry, setByHand + "9 --percent 20"}, zonedEntry, exitOK, "9@20"},
		"an undone widening":            {[]string{halfEntry, mostEntry, undoStep}, mostEntry, exitOK, ""},
		"the size before that widening": {[]string{halfEntry, mostEntry, undoStep}, halfEntry, exitFailed, ""},
		"a waiting widening":            {[]string{halfEntry, undoStep}, mostEntry, exitFailed, ""},
		"a waiting promotion":           {[]string{halfEntry, undoStep}, "value: 9", exitFailed, ""},
		"that of a tried removal":       {[]string{"value: 5", "value: 5, trial: {value: null, percent: 50}", undoStep}, "", exitFailed, "5"},
		"a new value":                   {[]string{"value: 9", undoStep}, "value: 7", exitFailed, ""},
		"a prune of the file's entry":   {[]string{"value: 5", "value: 9", undoStep}, "", exitFailed, "5"},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, tt.steps...)
				for _, flags := range []string{" --dry-run", ""} {
					r := fx.runLine(merge(tt.last) + flags)
					assert.Equal(fx, tt.code, r.code, r.out+r.err)
					assert.Regexp(fx, `changed by hand at 2000\S+ \(by oncall\S*: incident\)`, r.out)
				}
				assert.Equal(fx, tt.want, fx.storedSetting())
			})
		})
	}
}

func TestApplyDecidesAgainOnceTheFileHasAgreed(t *testing.T) {
	for name, tt := range map[string]struct {
		steps []string
		want  string
	}{
		"a revert of the revert":  {[]string{"value: 5", "value: 9", undoStep, "value: 5", "value: 9"}, "9"},
		"a second canary":         {[]string{halfEntry, undoStep, "", halfEntry}, "9@50"},
		"the prune of a hotfix":   {[]string{setByHand + "7", "value: 7", ""}, ""},
		"an undo of the undo":     {[]string{"value: 9", undoStep, undoStep, "value: 5", "value: 9"}, "9"},
		"a second try with alter": {[]string{halfEntry, undoStep, setByHand + "9 --percent 50", mostEntry}, "9@90"},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, tt.steps...)
				assert.Equal(fx, tt.want, fx.storedSetting())
			})
		})
	}
}

func TestApplyRemembersAnAgreementOnlyWithApproval(t *testing.T) {
	for name, tt := range map[string]struct {
		flags, answer string
		remembers     bool
	}{
		"yes":         {" -y", "", true},
		"dry run":     {" -y --dry-run", "", false},
		"no terminal": {"", "", false},
		"approved":    {"", "yes\n", true},
		"declined":    {"", "no\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				fx.runSteps(merge, "value: 9", setByHand+"7")
				history, line := fx.mustRunLine("history"), strings.Replace(merge("value: 7"), " -y", tt.flags, 1)
				if tt.answer == "" {
					assert.Regexp(fx, "^.* takes over 1 change by hand.*\n$", fx.mustRunLine(line))
				} else {
					r := fx.runInteractive(strings.NewReader(tt.answer), strings.Fields(line)...)
					assert.Equal(fx, exitOK, r.code)
					assert.Contains(fx, r.err, "caught up with 1 change by hand")
				}
				assert.Equal(fx, history, fx.mustRunLine("history"))
				fx.mustRunLine(merge("value: 9"))
				assert.Equal(fx, tt.remembers, fx.storedSetting() == "9")
			})
		})
	}
}

func TestApplyStoresTheRestAndListsWhatItKeeps(t *testing.T) {
	withFetchingClient(t, func(fx *fixture, merge func(string) string) {
		fx.runSteps(merge, halfEntry, undoStep)
		r := fx.runLine(merge(mostEntry+"}, {user: alice, clientId: orders, key: fetch.min.bytes, value: 3") + " -o json")
		assert.Equal(fx, exitFailed, r.code)
		var printed struct {
			Done    bool
			Changes []struct {
				Then, File *string
				Kept       *dynconfig.Origin
			}
		}
		require.NoError(fx, json.Unmarshal([]byte(r.out), &printed))
		require.Len(fx, printed.Changes, 2)
		assert.True(fx, printed.Done)
		assert.Nil(fx, printed.Changes[0].Kept)
		assert.Nil(fx, printed.Changes[1].Then)
		assert.Equal(fx, new("9 for 90%"), printed.Changes[1].File)
		assert.Equal(fx, "incident", printed.Changes[1].Kept.Reason)
		assert.Equal(fx, "3", fx.storedSetting())
	})
}

func TestApplyDoesNotWatchWhatItKeeps(t *testing.T) {
	withFetchingClient(t, func(fx *fixture, merge func(string) string) {
		fx.runSteps(merge, "value: 9", setByHand+"7") // the client never reports either value
		fx.mustRunLine(merge("value: 9") + " --watch")
		assert.Equal(fx, exitTimedOut, fx.runLine(merge("value: 7")+" --watch").code)
	})
}

func TestOverwriteMakesTheFileWinButBypassesNoGuard(t *testing.T) {
	withFetchingClient(t, func(fx *fixture, merge func(string) string) {
		fx.mustRunLine(merge("value: 0") + " --force busy-fetch")
		fx.runSteps(merge, undoStep)
		fx.assertRefused(merge("value: 0")+" --overwrite", exitFailed, "add --force busy-fetch\n")
		assert.Contains(fx, fx.mustRunLine(merge("value: 0")+" --overwrite --force busy-fetch"), "the file replaces that change")
		assert.Equal(fx, "0", fx.storedSetting())
	})
}

func TestApplyTakesARecordWithoutTheFilesEntryForAFilesUnlessItKnowsBetter(t *testing.T) {
	const (
		nine, undone = `"standing":"9"`, `"before":{"standing":"9"}`
		trial        = `"trial":{"value":"9","percent":50}`
	)
	for name, tt := range map[string]struct {
		records     []string
		byHand      []string
		entry, want string
	}{
		"a value is changed":      {[]string{nine}, nil, "value: 5", "5"},
		"a value is pruned":       {[]string{nine}, nil, "", ""},
		"a hotfix on top":         {[]string{nine}, []string{setByHand + "7"}, "value: 9", "7"},
		"an undo":                 {[]string{nine, undone}, nil, "value: 9", ""},
		"a hotfix after an undo":  {[]string{nine, undone}, []string{setByHand + "7"}, "value: 9", "7"},
		"a trial by hand":         {[]string{trial}, nil, "", "9@50"},
		"the trial of a file":     {[]string{trial + `,"fromFile":true`}, nil, "", ""},
		"that trial was narrowed": {[]string{trial + `,"fromFile":true`}, []string{setByHand + "9 --percent 20"}, halfEntry, "9@20"},
	} {
		t.Run(name, func(t *testing.T) {
			withFetchingClient(t, func(fx *fixture, merge func(string) string) {
				cl, err := kgo.NewClient(fx.clientOpts...)
				require.NoError(fx, err)
				defer cl.Close()
				for _, fields := range tt.records {
					value := fmt.Sprintf(`{"version":1,"cluster":"kfake",%s,"at":%q}`, fields, time.Now().UTC().Format(time.RFC3339))
					record := &kgo.Record{Topic: "_kcfg_dynamic_configs", Key: dynconfig.EncodeKey(dynconfig.User("alice"), "fetch.min.bytes"), Value: []byte(value)}
					require.NoError(fx, cl.ProduceSync(fx.Context(), record).FirstErr())
					time.Sleep(time.Second)
				}
				fx.runSteps(merge, append(tt.byHand, tt.entry)...)
				assert.Equal(fx, tt.want, fx.storedSetting())
			})
		})
	}
}

func TestAFileGoesOnDecidingAfterARestore(t *testing.T) {
	withFetchingClient(t, func(fx *fixture, merge func(string) string) {
		fx.runSteps(merge, "value: 9")
		backup := fx.writeTempFile(fx.exportedYAML())
		fx.dropTopic("_kcfg_dynamic_configs")
		fx.mustRunLine("restore -y " + backup)
		assert.Nil(fx, fx.storedOverrides().All[0].FileSetting)
		fx.runSteps(merge, "")
		assert.Empty(fx, fx.storedSetting())
	})
}
