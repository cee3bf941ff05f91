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
	"github.com/kcfg-go/kcfg/internal/control"
)

// maxLossAge is how long after a new setup a missing override counts as lost. After that, nobody seems to want it back.
const maxLossAge = 24 * time.Hour

// loss describes an overrides topic that was deleted, emptied or recreated.
type loss struct {
	Prefix  string    `json:"topicsPrefix,omitempty"`
	Cause   string    `json:"cause"`
	Since   time.Time `json:"since"` // when the loss was detected
	Command string    `json:"command"`
	// Missing is set once the new topic has other overrides.
	Missing []lostOverride `json:"missing,omitempty"`
	// LacksReports is set if the reports topic is gone too. Its own banner must wait until after the restore.
	LacksReports bool `json:"-"`

	isMissing map[dynconfig.Target]bool // the targets of Missing
}

// lostOverride is an override of which the new topic has no record.
type lostOverride struct {
	User     string  `json:"user"`
	ClientID *string `json:"clientId"`
	Key      string  `json:"key"`
	Value    *string `json:"value,omitempty"` // the permanent value, if it is known
}

// lostRow is a lostOverride in the list for all prefixes.
type lostRow struct {
	lostOverride

	Prefix string `json:"topicsPrefix,omitempty"`
}

func (m *model) lostOverrides() (rows []lostRow) {
	for _, l := range m.Losses {
		for _, o := range l.Missing {
			rows = append(rows, lostRow{o, l.Prefix})
		}
	}
	return rows
}

func (l *loss) String() string {
	return "Overrides are lost. " + l.Cause + ` Restore them from an export: "` + l.Command + `"`
}

// isTotal reports whether there is a loss, and no override has been stored since. No other command may then precede the
// restore.
func (l *loss) isTotal() bool { return l != nil && l.Missing == nil }

// lossExplainsProblem reports whether reads fail only because both topics are lost.
func (t *team) lossExplainsProblem() bool {
	return t.loss != nil && t.loss.LacksReports && t.problem != nil && t.problem.lacksTopic
}

// includes reports whether an override is lost. l may be nil.
func (l *loss) includes(target dynconfig.Target) bool {
	return l.isTotal() || l != nil && l.isMissing[target]
}

// detectLoss updates t.loss after a read, which has an error for each topic. A cluster that
// was set up with --reports-only has no overrides topic either, so a missing topic counts as a loss only if
// the topic was read before or clients report overrides.
//
// A deliberate removal leaves a record in the history. So an override of the last read is lost if the history lacks it.
//
// The overrides of the last read are kept only in memory. A server that is restarted after a loss knows only the overrides
// that clients still report, so it should keep running until the restore.
func (t *team) detectLoss(reports admin.Reports, stored admin.Overrides, reportsErr, overridesErr error, now time.Time) {
	t.hadTopic = t.hadTopic || stored.Header.Version != 0
	// Without its topics, a broker with the RPCs answers over those, which must not look like a new setup.
	if usesRPCs := overridesErr == nil && stored.Header.Version == 0; usesRPCs && t.hadTopic {
		overridesErr = &cfgerrors.NotSetUpError{Missing: true}
	}
	notSetUp, isNotSetUp := errors.AsType[*cfgerrors.NotSetUpError](overridesErr)
	if overridesErr != nil && !isNotSetUp { // an outage neither starts nor ends a loss
		return
	}
	isEmpty := isNotSetUp || !slices.ContainsFunc(t.events, func(e dynconfig.Event) bool { return len(e.Overrides) > 0 })
	if isEmpty && len(t.expected) == 0 { // the server may have started after the loss
		t.expected = fleet.ReportedOverrides(reports.Clients)
	}
	var missing []dynconfig.Override
	if !isNotSetUp {
		missing = missingOverrides(t.expected, t.events, now.Add(t.clockOffset))
		t.expected = append(slices.Clip(stored.All), missing...)
	}
	// The clients of a restarted "kcfg broker" switch to its RPCs instead, and drop their overrides.
	const keptOnKafka = "On Kafka, running clients keep their overrides until they restart."
	l := &loss{Prefix: t.prefix, Since: now.UTC(), Command: output.Command(t.prefix, "restore FILE")}
	switch {
	case isNotSetUp && !notSetUp.Missing:
		l.Cause = "was emptied, recreated or copied from another cluster. " + keptOnKafka
	case isNotSetUp && (t.hadTopic || len(t.expected) > 0):
		l.Cause = "was deleted, or this user is not authorized to read it. " + keptOnKafka
	case !t.hadTopic || missing == nil:
		t.loss = nil
		return
	case isEmpty:
		l.Cause = "was set up again without its overrides. Clients drop them at their next poll."
	default:
		l.Cause = "was set up again, and still lacks " + formatCount(len(missing), "override") + "."
		l.Command = output.Command(t.prefix, "apply FILE") // restore refuses a topic with overrides
		l.setMissing(missing)
	}
	names := control.DefaultNames(t.prefix)
	subject := "The topic " + names.Overrides
	if l.LacksReports = l.isTotal() && lacksTopic(reportsErr); l.LacksReports {
		subject = "The topic " + names.Reports + " is missing, and the topic " + names.Overrides
	}
	l.Cause = subject + " " + l.Cause
	if t.loss != nil {
		l.Since = t.loss.Since
	}
	t.loss = l
}

func (l *loss) setMissing(missing []dynconfig.Override) {
	l.isMissing = make(map[dynconfig.Target]bool)
	for i := range missing {
		o := &missing[i]
		shown := lostOverride{o.Entity.User(), fleet.ClientIDOf(o.Entity), o.Key, o.Standing}
		withholdTarget(&shown.User, shown.ClientID)
		l.Missing = append(l.Missing, shown)
		l.isMissing[o.Target()] = true
	}
}

// missingOverrides returns the expected overrides of which a history of less than maxLossAge has no record. A trial
// counts only until its end or a restore, because the last export can be older than the trial.
func missingOverrides(expected []dynconfig.Override, newestFirst []dynconfig.Event, now time.Time) (missing []dynconfig.Override) {
	if n := len(newestFirst); n > 0 && now.Sub(newestFirst[n-1].At) >= maxLossAge {
		return nil
	}
	hasRecord, isRestored := make(map[dynconfig.Target]bool), false
	for i := range newestFirst {
		e := &newestFirst[i]
		isRestored = isRestored || e.Restored
		for j := range e.Overrides {
			hasRecord[e.Overrides[j].Target()] = true
		}
	}
	for i := range expected {
		if o := &expected[i]; !hasRecord[o.Target()] && (o.Standing != nil || o.Trial.Running(now) && !isRestored) {
			missing = append(missing, *o)
		}
	}
	return missing
}
