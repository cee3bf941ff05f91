package cli

import (
	"cmp"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// planView is the output of every command that changes overrides.
type planView struct {
	Cluster   string          `json:"cluster,omitempty"`
	Prefix    string          `json:"topicsPrefix,omitempty"`
	Suspended bool            `json:"suspended,omitempty"`
	Done      bool            `json:"done"`
	Changes   []plannedChange `json:"changes"`

	plan.Plan

	Progress   []progress        `json:"progress,omitzero"` // after a watch
	Suspension *admin.Suspension `json:"suspension,omitempty"`
	// UnmentionedUsers lose their overrides to the --prune of a file that does not name them.
	UnmentionedUsers []string `json:"unmentionedUsers,omitempty"`
	// Incomplete is set if some reports could not be read.
	Incomplete bool            `json:"incomplete,omitempty"`
	Reverts    *revertedChange `json:"reverts,omitempty"`

	delay    time.Duration // until the change is effective
	interval time.Duration // between polls
	switches bool          // the command suspends or resumes
	forced   []string      // guards named in --force
}

func newPlanView(f *cluster, changed []dynconfig.Override) *planView {
	p := &planView{
		Cluster:    cmp.Or(f.Header.Name, f.Header.Cluster),
		Suspended:  f.Header.Suspended,
		Changes:    plannedChanges(changed),
		Plan:       plan.New(f.forPlan(), changed),
		Suspension: f.Suspension,
		Incomplete: f.missing != nil,
		interval:   f.forPlan().PollInterval(),
	}
	current := f.forPlan()
	for i, o := range changed {
		p.Changes[i].Edits = current.Edits(o)
		if stored := current.Stored(o.Target()); stored.Trial != nil && o.Trial == nil {
			_, origin := stored.Origins()
			p.Changes[i].TrialOrigin = &origin
		}
	}
	p.delay = p.Start.Sub(f.now.Truncate(time.Second))
	return p
}

type plannedChange struct {
	Entity target  `json:"entity"`
	Key    string  `json:"key"`
	Now    *string `json:"now"` // null if nothing is set
	Then   *string `json:"then"`

	Edits       []plan.Edit       `json:"edits,omitempty"`
	TrialOrigin *dynconfig.Origin `json:"trialOrigin,omitempty"` // of the trial that the change confirms or ends

	override dynconfig.Override // without a key if clients do not notice the change
}

func plannedChanges(all []dynconfig.Override) []plannedChange {
	out := []plannedChange{}
	for _, o := range all {
		out = append(out, plannedChange{Entity: targetOf(o.Entity), Key: o.Key, Now: output.Setting(o.Before), Then: output.Setting(o.Setting), override: o})
	}
	return out
}

func (p *planView) empty() bool { return len(p.Changes) == 0 && !p.switches }
