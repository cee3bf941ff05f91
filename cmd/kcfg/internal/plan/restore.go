package plan

import (
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// NewRestore returns the plan for restoring the cluster's overrides. Clients keep their values
// while the topic is lost, so it compares with what they report, not with the empty topic.
func NewRestore(cluster *Cluster) Plan {
	p := Plan{changed: cluster.All, alreadyApplied: make(map[string]bool)}
	if cluster.Header.Suspended {
		p.changed = nil
	}
	if cluster.Clients != nil {
		p.Clients = []Client{}
	}
	restored, changed := newIndex(p.changed), fleet.NewOverrideIndex(p.changed)
	for i := range cluster.Clients {
		c := &cluster.Clients[i]
		if isUncertain(c, changed) {
			p.Uncertain++
			continue
		}
		own := restored.targeting(c)
		p.addClient(withAcceptedValues(c), predict(c, own, cluster.Now), own)
	}
	p.Clients = slices.DeleteFunc(p.Clients, func(c Client) bool { return c.oldValue != "" && c.oldValue == c.newValue })
	instances := make(map[string]bool)
	for _, c := range p.Clients {
		instances[c.Instance] = true
	}
	p.affected = len(instances) + p.Uncertain
	p.addTimes(cluster)
	p.addRestartNote()
	p.addGroups()
	p.addSkippedRecordsNote(cluster)
	return p
}

// withAcceptedValues treats pending values as effective: the client will send them without a restore.
func withAcceptedValues(c *admin.ClientReport) *admin.ClientReport {
	accepted := *c
	accepted.Overrides = slices.Clone(c.Overrides)
	for i, o := range c.Overrides {
		if o.State == pushconfig.Pending && o.Value != "" {
			accepted.Overrides[i].InForce = o.Value
		}
	}
	return &accepted
}
