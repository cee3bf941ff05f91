package plan

import (
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// Edit is a change to an override's fallback or reason. The override's old and new values do not reveal such
// a change.
type Edit struct {
	Field string `json:"field"` // as named in an overrides file
	Now   string `json:"now"`
	Then  string `json:"then"`
}

// Stored returns the current override of a target, which is empty if none is set. The first call indexes
// cluster.All, which must not change afterwards.
func (cluster *Cluster) Stored(target dynconfig.Target) dynconfig.Override {
	if cluster.byTarget == nil {
		cluster.byTarget = make(map[dynconfig.Target]*dynconfig.Override, len(cluster.All))
		for i := range cluster.All {
			cluster.byTarget[cluster.All[i].Target()] = &cluster.All[i]
		}
	}
	if o := cluster.byTarget[target]; o != nil {
		return *o
	}
	return dynconfig.Override{}
}

// Edits returns the edits that a changed override makes.
func (cluster *Cluster) Edits(o dynconfig.Override) (edits []Edit) {
	add := func(field, now, then string) {
		if now != then {
			edits = append(edits, Edit{field, now, then})
		}
	}
	stored := cluster.Stored(o.Target())
	if o.Standing != nil && reflect.DeepEqual(o.Standing, stored.Standing) {
		add("fallback", orEmpty(stored.Fallback), orEmpty(o.Fallback))
	}
	if o.ReasonEdited {
		oldStanding, oldTrial := stored.Origins()
		standing, trial := o.Origins()
		add("reason", oldStanding.Reason, standing.Reason)
		add("trialReason", oldTrial.Reason, trial.Reason)
	}
	return edits
}

func orEmpty(value *string) string {
	if value == nil {
		return ""
	}
	return *value
}

// withoutReasonEdits drops the overrides in which only a reason changes. They affect no client.
func withoutReasonEdits(changed []dynconfig.Override, now time.Time) []dynconfig.Override {
	return slices.DeleteFunc(slices.Clone(changed), func(o dynconfig.Override) bool {
		if !o.Before.Trial.Running(now) {
			o.Before.Trial = nil
		}
		return o.ReasonEdited && reflect.DeepEqual(o.Setting, o.Before)
	})
}
