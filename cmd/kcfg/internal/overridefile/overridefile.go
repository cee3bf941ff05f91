// Package overridefile defines the file format for the overrides of a cluster. kcfg describe exports the
// file, people edit it, and kcfg apply reads it.
package overridefile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// File is the content of an overrides file, in YAML or JSON.
type File struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"` // the Kafka cluster ID
	Prefix  string `json:"topicsPrefix,omitempty" yaml:"topicsPrefix"`

	// Name, Interval and Suspension describe the exported cluster. Only a restore uses them.
	Name       string            `json:"name,omitempty"`
	Interval   string            `json:"interval,omitempty"` // a duration such as 10s
	Suspension *admin.Suspension `json:"suspension,omitempty"`

	// Users are the users that the file owns. If nil, it owns all users.
	Users     []string `json:"users,omitempty"`
	Overrides []Entry  `json:"overrides"`
}

// Entry is an override without the fields that change on every write, such as its time.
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

// FromOverrides converts the stored overrides of a cluster to a File.
func FromOverrides(cluster, prefix string, stored admin.Overrides) *File {
	f := &File{
		Version:    1,
		Cluster:    cluster,
		Prefix:     prefix,
		Name:       stored.Header.Name,
		Suspension: stored.Suspension,
		Overrides:  []Entry{},
	}
	if stored.Header.Version != 0 { // the RPCs have no header
		f.Interval = stored.Header.Interval().String()
	}
	for _, o := range stored.All {
		e := Entry{User: o.Entity.User(), Key: o.Key, Value: o.Standing, Fallback: o.Fallback, Trial: o.Trial}
		permanent, trial := o.Origins()
		if o.Standing == nil {
			e.Reason = nonEmpty(trial.Reason)
		} else {
			e.Reason = nonEmpty(permanent.Reason)
			if o.Trial != nil {
				e.TrialReason = &trial.Reason
			}
		}
		if id, hasClientID := o.Entity.ClientID(); hasClientID {
			e.ClientID = &id
		}
		f.Overrides = append(f.Overrides, e)
	}
	return f
}

func (e *Entry) toOverride() dynconfig.Override {
	o := dynconfig.Override{Entity: dynconfig.User(e.User), Key: e.Key}
	o.Standing = e.Value
	o.Fallback = e.Fallback
	o.Trial = e.Trial
	if e.ClientID != nil {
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

// Document is one YAML document of a file.
type Document struct {
	*File

	Source string // names the document in errors
}

// Merge combines one or more documents into one File. If prune is set, either all or none of the documents
// must list their users, because a document without a scope would widen the scope of the others. The name,
// interval and suspension each come from the first document that has one.
func Merge(documents []Document, prune bool) (*File, error) {
	first := documents[0]
	merged := &File{Version: first.Version, Cluster: first.Cluster, Prefix: first.Prefix}
	locations := make(map[dynconfig.Target]string)
	for _, d := range documents {
		if d.Cluster != first.Cluster || d.Prefix != first.Prefix {
			return nil, fmt.Errorf("%s and %s differ in cluster or topicsPrefix; pass files of one cluster and prefix", first.Source, d.Source)
		}
		if prune && (d.Users == nil) != (first.Users == nil) {
			return nil, fmt.Errorf("only one of %s and %s lists its users; add users to both to limit --prune", first.Source, d.Source)
		}
		for _, e := range d.Overrides {
			o := e.toOverride()
			location := fmt.Sprintf("%s: line %d", d.Source, e.line)
			if other, duplicate := locations[o.Target()]; duplicate {
				return nil, fmt.Errorf("%s: %s is listed twice for %s; remove it here or in %s", location, o.Key, o.Entity, other)
			}
			locations[o.Target()] = location
		}
		merged.Users = append(merged.Users, d.Users...)
		merged.Overrides = append(merged.Overrides, d.Overrides...)
		merged.Name = cmp.Or(merged.Name, d.Name)
		merged.Interval = cmp.Or(merged.Interval, d.Interval)
		merged.Suspension = cmp.Or(merged.Suspension, d.Suspension)
	}
	if slices.ContainsFunc(documents, func(d Document) bool { return d.Users == nil }) {
		merged.Users = nil
	}
	return merged, nil
}
