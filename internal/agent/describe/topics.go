package describe

import (
	"slices"

	"github.com/kcfg-go/kcfg/internal/override/produce"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// AddRejectedTopics names the first rejected topics of each key in a report from Outgoing, unless the client has
// an allow-list. lookUp returns the names that it finds for topic IDs. Unknown and sensitive names are omitted.
func (d *Describer) AddRejectedTopics(r *pushconfig.Report, rejected map[string][]produce.Topic, lookUp func(ids [][16]byte) map[[16]byte]string) {
	if r.Partial {
		return
	}
	for key, topics := range rejected {
		var names []string
		var ids [][16]byte
		for _, t := range topics[:min(len(topics), pushconfig.MaxRejectedTopics)] {
			if t.Name != "" {
				names = append(names, t.Name)
			} else {
				ids = append(ids, t.ID)
			}
		}
		if len(ids) > 0 {
			found := lookUp(ids)
			for _, id := range ids {
				names = append(names, found[id])
			}
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			reported, _ := d.filterName(name, sensitive.CheckIdentity)
			return reported == ""
		})
		if len(names) == 0 {
			continue
		}
		if r.RejectedTopics == nil {
			r.RejectedTopics = make(map[string][]string)
		}
		slices.Sort(names)
		r.RejectedTopics[key] = slices.Compact(names)
	}
}
