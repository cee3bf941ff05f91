// Package overridefile has the overrides of a cluster as a file: kcfg describe writes it, people
// edit it, and kcfg apply reads it.
package overridefile

import (
	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// File is the content, in YAML or JSON.
type File struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"` // Kafka's id
	Prefix  string `json:"topicsPrefix,omitempty" yaml:"topicsPrefix"`

	// Name, Interval and Suspension describe the exported cluster. Only a restore uses them.
	Name       string            `json:"name,omitempty"`
	Interval   string            `json:"interval,omitempty"` // a duration such as 10s
	Suspension *admin.Suspension `json:"suspension,omitempty"`

	// Users are the users that the file owns. If nil, it owns all users.
	Users     []string `json:"users,omitempty"`
	Overrides []Entry  `json:"overrides"`
}

// Entry is an override, without what differs each time that it is set.
type Entry struct {
	User     string           `json:"user"`
	ClientID *string          `json:"clientId,omitempty" yaml:"clientId"`
	Key      string           `json:"key"`
	Value    *string          `json:"value,omitempty"`
	Fallback *string          `json:"fallback,omitempty"`
	Trial    *dynconfig.Trial `json:"trial,omitempty"`
	// Reason belongs to Value, or to Trial if there is no Value. Nil keeps the stored reason.
	Reason      *string `json:"reason,omitempty"`
	TrialReason *string `json:"trialReason,omitempty" yaml:"trialReason"`

	line        int
	hasFallback bool // also true for an explicit null
}

// Of returns the file of overrides.
func Of(cluster, prefix string, stored admin.Overrides) *File {
	f := &File{Version: 1, Cluster: cluster, Prefix: prefix, Name: stored.Header.Name, Suspension: stored.Suspension, Overrides: []Entry{}}
	if stored.Header.Version != 0 { // the RPCs have no header
		f.Interval = stored.Header.Interval().String()
	}
	for _, o := range stored.All {
		e := Entry{User: o.Entity.User(), Key: o.Key, Value: o.Standing, Fallback: o.Fallback, Trial: o.Trial}
		standing, trial := o.Origins()
		if o.Standing == nil {
			e.Reason = nonEmpty(trial.Reason)
		} else {
			e.Reason = nonEmpty(standing.Reason)
			if o.Trial != nil {
				e.TrialReason = &trial.Reason
			}
		}
		if id, one := o.Entity.ClientID(); one {
			e.ClientID = &id
		}
		f.Overrides = append(f.Overrides, e)
	}
	return f
}

func (e *Entry) override() dynconfig.Override {
	o := dynconfig.Override{Entity: dynconfig.User(e.User), Key: e.Key}
	if o.Standing, o.Fallback, o.Trial = e.Value, e.Fallback, e.Trial; e.ClientID != nil {
		o.Entity = o.Entity.Client(*e.ClientID)
	}
	return o
}

func nonEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
