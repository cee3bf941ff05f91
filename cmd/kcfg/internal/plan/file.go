package plan

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// CheckFile runs the guards for a change that makes the cluster match a file.
func (p *Plan) CheckFile(cluster *Cluster, file *overridefile.File, operator string) {
	forward, rollbacks := p.split(cluster)
	// Reverting a file can drop its last mention of a user. A colleague's trial or suspended value keeps the guard,
	// because it looks the same as one that the file was never meant to own.
	isExcused := p.failingTargets(cluster)
	for _, o := range rollbacks {
		isExcused[o.Target()] = isExcused[o.Target()] || cluster.Stored(o.Target()).By == operator
	}
	isNamed := file.MentionedUsers() // by the file, or already by a finding
	var targets []dynconfig.Entity
	for _, o := range p.changed {
		if user := o.Entity.User(); !isNamed[user] && !isExcused[o.Target()] {
			isNamed[user] = true
			p.Findings.Block(unlistedUser, "--prune removes all overrides of user "+output.Quote(user)+
				`, which the file does not mention; to limit --prune, list the file's users under "users"`)
		}
		if o.Setting != (dynconfig.Setting{}) {
			targets = append(targets, o.Entity)
		}
	}
	p.CheckTargets(cluster, targets)

	setsValue := func(o dynconfig.Override) bool { return o.Standing != nil || newValue(o.Setting) != "" }
	if file.Suspension != nil && !cluster.Header.Suspended && slices.ContainsFunc(forward, setsValue) {
		p.Findings.Block(suspendedFile, `the file was exported while its overrides were suspended, but clients would use them here; `+
			`run "kcfg suspend" first, or remove "suspension" from the file if its overrides are safe`)
	}
	minDuration := minTrialIntervals * cluster.PollInterval()
	for _, o := range forward {
		isNew := o.Trial != nil && !reflect.DeepEqual(o.Trial, o.Before.Trial)
		if isNew && !o.Trial.Until.IsZero() && o.Trial.Until.Sub(cluster.Now) < minDuration {
			p.Findings.Block(shortTrial, fmt.Sprintf("%s ends within %v, so clients that poll every %v can miss it; choose a later end",
				trialText(o.Target()), minDuration, cluster.PollInterval()))
		}
	}
}

// NoteUnlisted names the overrides that a file owns but does not list, and that the change keeps.
func (p *Plan) NoteUnlisted(unlisted []dynconfig.Override) {
	const maxNamed = 20
	for _, o := range unlisted[:min(maxNamed, len(unlisted))] {
		p.Findings.Warn("the override of " + output.Quote(o.Key) + " for " + EntityText(o.Entity) + " stays, although no file lists it; --prune removes it")
	}
	if more := len(unlisted) - maxNamed; more > 0 {
		p.Findings.Warn("the same applies to " + output.Plural(more, "other override") + "; --prune --dry-run lists all")
	}
}
