package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// planView is the output of every command that changes overrides.
type planView struct {
	Cluster   string          `json:"cluster,omitempty"`
	Prefix    string          `json:"topicsPrefix,omitempty"`
	Suspended bool            `json:"suspended,omitempty"`
	Done      bool            `json:"done"`
	Changes   []plannedChange `json:"changes"`

	plan.Plan

	Progress   []rolloutView     `json:"progress,omitzero"` // set by --watch
	Suspension *admin.Suspension `json:"suspension,omitempty"`
	// UnmentionedUsers are the users whose overrides --prune removes although the file does not mention them.
	UnmentionedUsers []string `json:"unmentionedUsers,omitempty"`
	// Incomplete is set if some reports could not be read.
	Incomplete bool            `json:"incomplete,omitempty"`
	Reverts    *revertedChange `json:"reverts,omitempty"`

	delay             time.Duration // until the change is effective
	interval          time.Duration // between polls
	writesTopicHeader bool          // set by suspend, resume and restore, which write the header even if Changes is empty
	forced            []string      // guards named in --force
}

func newPlanView(state *clusterState, changed []dynconfig.Override) *planView {
	p := &planView{
		Cluster:    cmp.Or(state.Header.Name, state.Header.Cluster),
		Suspended:  state.Header.Suspended,
		Changes:    plannedChanges(changed),
		Plan:       plan.New(state.forPlan(), changed),
		Suspension: state.Suspension,
		Incomplete: state.reportsErr != nil,
		interval:   state.forPlan().PollInterval(),
	}
	current := state.forPlan()
	for i, o := range changed {
		p.Changes[i].Edits = current.Edits(o)
		if stored := current.Stored(o.Target()); stored.Trial != nil && o.Trial == nil {
			_, origin := stored.Origins()
			p.Changes[i].TrialOrigin = &origin
		}
	}
	p.delay = p.Start.Sub(state.now.Truncate(time.Second))
	return p
}

// plannedChange is the change of one key of one entity, from the value Now to the value Then.
type plannedChange struct {
	Entity configEntity `json:"entity"`
	Key    string       `json:"key"`
	Now    *string      `json:"now"` // null if nothing is set
	Then   *string      `json:"then"`

	Edits       []plan.Edit       `json:"edits,omitempty"`
	TrialOrigin *dynconfig.Origin `json:"trialOrigin,omitempty"` // who started the trial that the change confirms or ends

	override dynconfig.Override // the zero value for a broker-side change
}

func plannedChanges(all []dynconfig.Override) []plannedChange {
	out := []plannedChange{}
	for _, o := range all {
		out = append(out, plannedChange{Entity: entityOf(o.Entity), Key: o.Key, Now: output.Setting(o.Before), Then: output.Setting(o.Setting), override: o})
	}
	return out
}

func (p *planView) empty() bool { return len(p.Changes) == 0 && !p.writesTopicHeader }

// countMembers asks the brokers for the size of each affected group, and counts the members that do not
// report in p.UnreportedMembers.
func (p *planView) countMembers(ctx context.Context, s session, state *clusterState) error {
	if state.clients == nil {
		return errNoReportsTopic
	}
	groups := make(map[string]bool)
	for _, c := range p.Clients {
		groups[c.Group] = true
	}
	delete(groups, "")
	members, err := s.groupSizes(ctx, slices.Sorted(maps.Keys(groups)))
	for i := range p.Groups {
		p.Groups[i].Members = max(p.Groups[i].Members, members[p.Groups[i].Name])
	}
	// Subtract the members that report, which leaves the members that do not.
	for i := range state.clients {
		c := &state.clients[i]
		members[c.Group]--
	}
	for _, n := range members {
		p.UnreportedMembers += max(0, n)
	}
	return err
}

// groupSizes returns the number of members of each group, for both classic and KIP-848 groups.
func (s session) groupSizes(ctx context.Context, groups []string) (map[string]int, error) {
	members := make(map[string]int)
	if len(groups) == 0 {
		return members, nil
	}
	classic, err := s.kafka.DescribeGroups(ctx, groups...)
	var notClassic []string
	for _, g := range classic {
		members[g.Group] = len(g.Members)
		if len(g.Members) == 0 && (g.Err == nil || errors.Is(g.Err, kerr.GroupIDNotFound)) {
			notClassic = append(notClassic, g.Group) // the group may use the KIP-848 protocol
		} else {
			err = cmp.Or(err, g.Err)
		}
	}
	if notClassic != nil && err == nil {
		described, describeErr := s.kafka.DescribeConsumerGroups(ctx, notClassic...)
		// Keep only transient errors and cancellation. Other errors come from brokers that are too old for KIP-848.
		if cfgerrors.Retriable(describeErr) || ctx.Err() != nil {
			err = describeErr
		}
		for _, g := range described {
			members[g.Group] = len(g.Members)
		}
	}
	if isNotAuthorized(err) {
		err = fmt.Errorf("the Describe ACL on the groups is required: %w", err)
	}
	return members, err
}

// addQuotaWarnings records which affected users have a quota. It reads the quotas only if the
// plan shortens a session timeout, because throttling can then evict a consumer from its group.
func (p *planView) addQuotaWarnings(ctx context.Context, s session) error {
	if !p.ShortensSession() {
		return nil
	}
	quotas, err := s.kafka.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return err
	}
	p.AddQuotas(quotas)
	return nil
}
