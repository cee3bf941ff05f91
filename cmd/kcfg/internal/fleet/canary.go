package fleet

import (
	"reflect"
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// IsOutsideCanary reports whether a change leaves the permanent value alone, and its trial is marked as OutsideCanary.
func IsOutsideCanary(change dynconfig.Override) bool {
	return change.OutsideCanary && !changesPermanentValue(change)
}

func changesPermanentValue(o dynconfig.Override) bool {
	return !reflect.DeepEqual(o.Standing, o.Before.Standing) || !reflect.DeepEqual(o.Fallback, o.Before.Fallback)
}

// JoinsOrLeaves reports whether a client is in the trial of a change that targets it, or still reports the value of a
// trial that the change has narrowed or removed. A client to which the value is not applicable does neither.
func (c *Client) JoinsOrLeaves(change dynconfig.Override) bool {
	k := findState(c.Keys, change.Key)
	if k == nil || k.State == pushconfig.NotApplicable {
		return false
	}
	if k.InTrial && k.Source == change.Entity {
		return true
	}
	reported := findReported(c.reported, change.Key)
	return reported != nil && slices.ContainsFunc([]*dynconfig.Trial{change.Trial, change.Before.Trial}, func(t *dynconfig.Trial) bool {
		if t == nil || trialValue(t) == k.Value {
			return false
		}
		return trialValue(t) == reported.Value || trialValue(t) == reported.InForce
	})
}
