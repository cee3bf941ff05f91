package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestEditingTheFallbackToAcksZeroIsGuarded(t *testing.T) {
	cluster := new(Cluster)
	for fallback, objections := range map[string]int{"0": 1, "1": 0} {
		o := dynconfig.Override{Entity: dynconfig.User("alice"), Key: dynconfig.Acks}
		o.Before = dynconfig.Setting{Standing: new("all")}
		o.Setting = dynconfig.Setting{Standing: new("all"), Fallback: &fallback}
		p := New(cluster, []dynconfig.Override{o})
		assert.Len(t, p.objections(nil, cluster.Now), objections)
	}
}
