package plan

import (
	"cmp"
	"slices"
)

// The guards, as --force names them.
const (
	unknownTarget = "unknown-target"
	refusedByAll  = "refused-by-all"
	acksZero      = "acks-0"
	lateHeartbeat = "late-heartbeat"
	newViolation  = "violation"
	weakerCodec   = "weaker-compression"
	stalledFetch  = "stalled-fetch"
	busyFetch     = "busy-fetch"
	failingValue  = "failing-value"
	wholeGroup    = "whole-group"
	endlessTrial  = "endless-trial"
	shortTrial    = "short-trial"
	untestedTrial = "untested-trial"
	silentClient  = "silent-client"
	newClient     = "new-client"
	foreignTrial  = "foreign-trial"
	unlistedUser  = "unlisted-user"
	suspendedFile = "suspended-file"

	LostOverrides    = "lost-overrides"
	HiddenClients    = "hidden-clients"
	OfflinePartition = "offline-partition"
	RetentionReset   = "retention-reset"
	GroupType        = "group-type"
	UnknownKey       = "unknown-key"
)

// Guards returns the names of all guards.
func Guards() []string {
	return []string{
		unknownTarget, refusedByAll, acksZero, lateHeartbeat, newViolation, weakerCodec, stalledFetch, busyFetch, failingValue,
		wholeGroup, endlessTrial, shortTrial, untestedTrial, silentClient, newClient, foreignTrial, unlistedUser, suspendedFile,
		LostOverrides, HiddenClients, OfflinePartition, RetentionReset, GroupType, UnknownKey,
	}
}

// Finding is a guard's reason to block a change, or else a note.
type Finding struct {
	Guard string `json:"guard,omitempty"` // empty for a note
	// Text is a clause for a guard, and whole sentences for a note.
	Text string `json:"text"`
	// IsRisk marks a note that an operator must see even if the plan is not shown.
	IsRisk bool `json:"-"`
}

// Findings is everything that was found about a change.
type Findings []Finding

// Block adds a guard's objection.
func (all *Findings) Block(guard, why string) { *all = append(*all, Finding{Guard: guard, Text: why}) }

// Note adds a note.
func (all *Findings) Note(text string) { *all = append(*all, Finding{Text: text}) }

// Warn adds a note about a risk, which is given as a clause.
func (all *Findings) Warn(clause string) { all.noteRisk("Warning: " + clause + ".") }

func (all *Findings) noteRisk(text string) { *all = append(*all, Finding{Text: text, IsRisk: true}) }

// Blocking returns the sorted guards that object and are not forced.
func (all *Findings) Blocking(forced []string) (guards []string) {
	for _, f := range *all {
		if f.Guard != "" && !slices.Contains(forced, f.Guard) {
			guards = append(guards, f.Guard)
		}
	}
	slices.Sort(guards)
	return slices.Compact(guards)
}

func (all *Findings) hasGuard(guard string) bool {
	return slices.ContainsFunc(*all, func(f Finding) bool { return f.Guard == guard })
}

// sorted sorts the findings by guard and text, and drops duplicates.
func (all *Findings) sorted() Findings {
	slices.SortFunc(*all, func(x, y Finding) int { return cmp.Or(cmp.Compare(x.Guard, y.Guard), cmp.Compare(x.Text, y.Text)) })
	return slices.Compact(*all)
}
