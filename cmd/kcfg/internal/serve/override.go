package serve

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// overrideView is what an operator set, and its state at the clients.
type overrideView struct {
	User      string         `json:"user"`
	ClientID  *string        `json:"clientId"` // null for all of the user
	Key       string         `json:"key"`
	Value     string         `json:"value"`           // standing, "" if there is none
	Trial     string         `json:"trial,omitempty"` // for whom, and how long
	By        string         `json:"by"`
	Reason    string         `json:"reason"`
	At        time.Time      `json:"at"`
	States    map[string]int `json:"clients"`
	Suspended bool           `json:"suspended,omitempty"`
	Why       string         `json:"why,omitempty"`     // it is refused
	Command   string         `json:"command,omitempty"` // that works instead
	Remove    string         `json:"remove"`            // the command

	Effective []fleet.Count `json:"effective"` // the values that its clients use
	InTrial   int           `json:"trialClients,omitempty"`
	Removed   bool          `json:"removed,omitempty"` // and still in use
	Lost      bool          `json:"lost,omitempty"`    // with the overrides topic
	Clients   int           `json:"-"`

	TrialOrigin *dynconfig.Origin `json:"trialOrigin,omitempty"`
}

// overrideViews returns the rollouts, starting with the refused and the pending ones.
func (t *team) overrideViews() []overrideView {
	rollouts := t.scope.Rollouts(t.clients)
	slices.SortStableFunc(rollouts, func(a, b *fleet.Rollout) int {
		return cmp.Or(b.States[pushconfig.Refused]-a.States[pushconfig.Refused], b.States[pushconfig.Pending]-a.States[pushconfig.Pending])
	})
	var all []overrideView
	for _, r := range rollouts {
		all = append(all, t.overrideView(r))
	}
	return all
}

func (t *team) overrideView(r *fleet.Rollout) overrideView {
	origin, trialOrigin := r.Origins()
	if r.Standing == nil {
		origin = trialOrigin
	}
	v := overrideView{
		User: r.Entity.User(), ClientID: fleet.ClientIDOf(r.Entity), Key: r.Key, By: origin.By, Reason: origin.Reason, At: origin.At,
		States: make(map[string]int), Suspended: r.Suspended, Removed: r.Removed(),
		Effective: append([]fleet.Count{}, r.Effective...), InTrial: r.InTrial, Clients: r.Clients,
	}
	for state, n := range r.States {
		v.States[string(state)] = n
	}
	if r.Standing != nil {
		v.Value = *r.Standing
	}
	if r.Trial != nil {
		v.Trial = trialText(r.Trial)
		v.TrialOrigin = &trialOrigin
	}
	if t.loss != nil { // no command but restore helps
		v.Lost = true
		v.Removed = false
		v.Why = r.Refusal.Reason
		return v
	}
	if !v.Removed {
		v.Remove = t.remove(r.Override)
	}
	if r.RefusedBy != nil {
		v.Why = r.Refusal.Reason
		v.Command = t.instead(r.RefusedBy, r.Refusal, v.ClientID == nil)
	}
	return v
}

// Trials returns the overrides with a running trial.
func (f *model) Trials() []overrideView {
	return slices.DeleteFunc(slices.Clone(f.Overrides), func(o overrideView) bool { return o.Trial == "" || o.Suspended })
}

func trialText(t *dynconfig.Trial) string {
	text := "the configured value"
	if t.Value != nil {
		text = *t.Value
	}
	if t.Percent > 0 {
		text += fmt.Sprintf(" for %d%% of the clients", t.Percent)
	}
	if !t.Until.IsZero() {
		text += " until " + t.Until.UTC().Format("2006-01-02 15:04 UTC")
	}
	return text
}
