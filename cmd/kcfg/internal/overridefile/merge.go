package overridefile

import (
	"fmt"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// Document is one YAML document of a file.
type Document struct {
	*File

	Source string // names the document in errors
}

// Merge combines one or more documents into one change. To prune, either all or none of them
// must list their users, because a document without a scope would widen the scope of the others.
func Merge(documents []Document, prune bool) (*File, error) {
	first := documents[0]
	merged := &File{Version: first.Version, Cluster: first.Cluster, Prefix: first.Prefix}
	places := make(map[dynconfig.Target]string)
	for _, d := range documents {
		if d.Cluster != first.Cluster || d.Prefix != first.Prefix {
			return nil, fmt.Errorf("%s and %s differ in cluster or topicsPrefix; apply them separately", first.Source, d.Source)
		}
		if prune && (d.Users == nil) != (first.Users == nil) {
			return nil, fmt.Errorf("only one of %s and %s lists its users; add users to both to limit --prune", first.Source, d.Source)
		}
		for _, e := range d.Overrides {
			o := e.override()
			place := fmt.Sprintf("%s: line %d", d.Source, e.line)
			if other, duplicate := places[o.Target()]; duplicate {
				return nil, fmt.Errorf("%s: %s is listed twice for %s; remove it here or in %s", place, o.Key, o.Entity, other)
			}
			places[o.Target()] = place
		}
		merged.Users = append(merged.Users, d.Users...)
		merged.Overrides = append(merged.Overrides, d.Overrides...)
	}
	return merged, nil
}
