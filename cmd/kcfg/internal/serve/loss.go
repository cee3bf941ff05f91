package serve

import (
	"errors"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// loss describes an overrides topic that was deleted, emptied or recreated.
type loss struct {
	Prefix  string    `json:"topicsPrefix,omitempty"`
	Cause   string    `json:"cause"`
	Since   time.Time `json:"since"` // when the loss was detected
	Command string    `json:"command"`
}

func (l *loss) String() string {
	return "Overrides are lost. " + l.Cause + " Restore them from an export: " + l.Command
}

// detectLoss updates t.loss after a read. err is the error from reading the overrides topic. A cluster that
// was set up with --reports-only has no overrides topic either, so a missing topic counts as a loss only if
// the topic was read before or clients report overrides.
func (t *team) detectLoss(reports admin.Reports, stored admin.Overrides, err error, now time.Time) {
	t.hadTopic = t.hadTopic || stored.Header.Version != 0
	t.hadOverrides = t.hadOverrides || fleet.ReportsOverrides(reports.Clients)
	notSetUp, isNotSetUp := errors.AsType[*cfgerrors.NotSetUpError](err)
	historyHasOverrides := slices.ContainsFunc(t.events, func(e dynconfig.Event) bool { return len(e.Overrides) > 0 })
	var cause string
	switch {
	case err != nil && !isNotSetUp: // an outage neither starts nor ends a loss
		return
	case isNotSetUp && !notSetUp.Missing:
		cause = "was emptied, recreated or copied from another cluster. Running clients keep their overrides until they restart."
	case isNotSetUp && (t.hadTopic || t.hadOverrides):
		cause = "was deleted, or this user is not authorized to read it. Running clients keep their overrides until they restart."
	case !isNotSetUp && !historyHasOverrides && t.hadTopic && t.hadOverrides: // deliberate removals would be in the history
		cause = "was set up again without its overrides. Clients drop them at their next poll."
	default:
		t.loss = nil
		t.hadOverrides = len(stored.All) > 0
		return
	}
	if t.loss != nil {
		now = t.loss.Since
	}
	t.loss = &loss{
		Prefix:  t.prefix,
		Cause:   "The topic " + t.prefix + "_kcfg_dynamic_configs " + cause,
		Since:   now.UTC(),
		Command: output.Command(t.prefix, "restore FILE"),
	}
}
