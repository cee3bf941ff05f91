package overridefile

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// parseSetting reads a setting such as "5", "9@50" or "5 9@50", where @ gives the percentage of a trial. A trial that ends
// in ! has ended.
func parseSetting(text string) (s dynconfig.Setting) {
	for field := range strings.FieldsSeq(text) {
		value, share, isTrial := strings.Cut(field, "@")
		if !isTrial {
			s.Standing = &value
			continue
		}
		share, hasEnded := strings.CutSuffix(share, "!")
		percent, _ := strconv.Atoi(share)
		s.Trial = &dynconfig.Trial{Value: &value, Percent: percent}
		if hasEnded {
			s.Trial.Until = time.Unix(1, 0)
		}
	}
	return s
}

// outcomesOf names the fields of a result that are not empty.
func outcomesOf(r Reconciled) (names []string) {
	for name, n := range map[string]int{
		"set": len(r.Set), "agreed": len(r.Agreed), "kept": len(r.Kept), "conflict": len(r.Conflicts), "replaced": len(r.Replaced),
		"confirmed": len(r.Confirmed), "otherSize": len(r.OtherSizes), "unlisted": len(r.Unlisted), "unlistedByHand": len(r.UnlistedByHand),
	} {
		if n > 0 {
			names = append(names, name)
		}
	}
	return names
}

func TestReconcileAppliesOnlyWhatHasChangedInTheFile(t *testing.T) {
	prune, overwrite, both := Options{Prune: true}, Options{Overwrite: true}, Options{Prune: true, Overwrite: true}
	for name, tt := range map[string]struct {
		lastFile, stored, entry string
		options                 Options
		want                    string
	}{
		"a hotfix":                           {"300", "7", "300", prune, "kept"},
		"a hotfix is overwritten":            {"300", "7", "300", overwrite, "set replaced"},
		"the file catches up":                {"300", "7", "7", prune, "agreed"},
		"it catches up under overwrite":      {"300", "7", "7", both, "agreed"},
		"a new value":                        {"300", "7", "100", prune, "conflict"},
		"a removal by hand":                  {"300", "", "300", prune, "kept"},
		"the file follows a removal":         {"300", "", "", prune, "agreed"},
		"the entry may be in another file":   {"300", "", "", Options{}, ""},
		"the file removes a hotfix":          {"300", "7", "", prune, "conflict"},
		"the same without a prune":           {"300", "7", "", Options{}, "unlistedByHand"},
		"no file has had it":                 {"", "7", "", prune, "kept"},
		"that without a prune":               {"", "7", "", Options{}, "unlistedByHand"},
		"that with only overwrite":           {"", "7", "", overwrite, "unlisted"},
		"that with both":                     {"", "7", "", both, "set replaced"},
		"a trial on top":                     {"5", "5 9@50", "5", prune, "kept"},
		"it catches up below a trial":        {"5", "7 9@50", "7", prune, "kept agreed"},
		"likewise after its own trial":       {"5 7@50", "7 9@50", "7", prune, "kept agreed"},
		"it ends its trial that was widened": {"5 9@50", "5 9@90", "5", prune, "set replaced"},
		"it confirms a trial by hand":        {"5", "5 9@50", "9", prune, "set confirmed"},
		"it widens an undone trial":          {"9@50", "", "9@90", prune, "conflict"},
		"it promotes an undone trial":        {"5 9@50", "5", "9", prune, "conflict"},
		"that with overwrite":                {"5 9@50", "5", "9", overwrite, "set replaced"},
		"it tries an undone value":           {"9", "5", "5 9@10", prune, "conflict"},
		"it has the values of a trial":       {"5", "5 9@20", "5 9@50", prune, "agreed otherSize"},
		"it has the size of that trial":      {"5", "5 9@20", "5 9@20", prune, "agreed"},
		"it has had them before":             {"5 9@50", "5 9@20", "5 9@50", prune, ""},
		"it edits that trial":                {"5 9@50", "5 9@20", "5 9@90", prune, "set replaced"},
		"it overwrites that trial":           {"5 9@50", "5 9@20", "5 9@50", overwrite, "set replaced"},
		"it prunes beneath a trial":          {"5", "5 9@50", "", prune, "conflict"},
		"it ends its trial after an undo":    {"5 9@50", "3 9@50", "3", prune, "set"},
		"it widens that trial":               {"5 9@50", "3 9@50", "3 9@90", prune, "set"},
		"it ends that trial, narrowed":       {"5 9@50", "3 9@20", "3", prune, "set replaced"},
		"it leaves that trial alone":         {"5 9@50", "3 9@20", "3 9@50", prune, "agreed otherSize"},
		"only a size differs":                {"5 9@50", "5 9@20", "6", prune, "set replaced"},
		"its trial ends after a confirm":     {"5", "9", "5 9@50!", prune, "kept"},
	} {
		t.Run(name, func(t *testing.T) {
			o := dynconfig.Override{
				Entity: dynconfig.User("alice"), Key: dynconfig.FetchMinBytes,
				Setting: parseSetting(tt.stored), FileSetting: new(parseSetting(tt.lastFile)),
			}
			o.FromFile = name == "it ends that trial, narrowed" // the file has started the trial
			var all []dynconfig.Override
			if tt.stored != "" {
				all = append(all, o)
			}
			f := new(File)
			if s := parseSetting(tt.entry); tt.entry != "" {
				f.Overrides = []Entry{{User: "alice", Key: o.Key, Value: s.Standing, Trial: s.Trial}}
			}
			assert.ElementsMatch(t, strings.Fields(tt.want), outcomesOf(f.Reconcile(all, []dynconfig.Override{o}, tt.options, time.Now())))
		})
	}
}

func TestReconcileLeavesTheUsersOfOtherFilesAlone(t *testing.T) {
	removed := dynconfig.Override{Entity: dynconfig.User("bob"), Key: dynconfig.FetchMinBytes, FileSetting: new(parseSetting("5"))}
	f := &File{Users: []string{"alice"}}
	assert.Empty(t, outcomesOf(f.Reconcile(nil, []dynconfig.Override{removed}, Options{Prune: true, Overwrite: true}, time.Now())))
}
