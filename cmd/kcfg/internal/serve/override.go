package serve

import (
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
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
}

// states are the states of overrides, those that need an operator first.
var states = []string{string(pushconfig.Refused), string(pushconfig.Pending), string(pushconfig.NotApplicable), string(pushconfig.Applied)}

// Sum is the number of clients that the override is for.
func (o overrideView) Sum() (n int) {
	for _, some := range o.States {
		n += some
	}
	return n
}

// overrideViews returns the overrides that are set, the refused ones first.
func (t *team) overrideViews() []overrideView {
	var all []overrideView
	index := make(map[dynconfig.Target]int)
	for _, o := range t.overrides.All {
		v := overrideView{User: o.Entity.User(), Key: o.Key, By: o.By, Reason: o.Reason, At: o.At, States: make(map[string]int)}
		v.Suspended = t.overrides.Header.Suspended
		v.ClientID, v.Remove = clientID(o.Entity), t.alter(o.Entity, "--delete "+output.Shell(o.Key))
		if o.Standing != nil {
			v.Value = *o.Standing
		}
		if o.Trial != nil {
			v.Trial = trialText(o.Trial)
		}
		if v.Value != "" && v.Trial != "" { // only the trial
			v.Remove = t.alter(o.Entity, "--set "+output.Shell(o.Key+"="+v.Value))
		}
		if v.Value+v.Trial == "" {
			continue
		}
		for _, state := range states {
			v.States[state] = 0
		}
		index[o.Target()] = len(all)
		all = append(all, v)
	}
	for _, c := range t.clients {
		for _, o := range c.Overrides {
			user := dynconfig.User(c.User)
			i, ok := index[dynconfig.Target{Entity: user.Client(c.ClientID), Key: o.Key}]
			if !ok {
				i, ok = index[dynconfig.Target{Entity: user, Key: o.Key}]
			}
			if !ok {
				continue
			}
			v := &all[i]
			v.States[string(o.State)]++
			if v.Why == "" && o.State == pushconfig.Refused {
				v.Why, v.Command = o.Reason, c.Instead(o, v.ClientID == nil)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b overrideView) int {
		for _, state := range states[:2] {
			if a.States[state] != b.States[state] {
				return b.States[state] - a.States[state]
			}
		}
		return 0
	})
	return all
}

func trialText(t *dynconfig.Trial) string {
	text := "the client's own value"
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

// clientID is nil for all clients of a user.
func clientID(e dynconfig.Entity) *string {
	if id, one := e.ClientID(); one {
		return &id
	}
	return nil
}
