package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNoRemovalIsSuggestedIfTheInheritedValueViolatesARule(t *testing.T) {
	user := dynconfig.User("svc")
	clientOverride := newOverride(user.Client("orders"), "acks", "all")
	producer := newReport("1", "orders", pushconfig.Producer, map[string]string{"enable.idempotence": "false"})
	tm := new(team)
	for _, inherited := range []string{"all", "1", "all"} {
		stored := admin.Overrides{All: []dynconfig.Override{clientOverride, newOverride(user, "acks", inherited)}}
		tm.update(admin.Reports{Clients: []admin.ClientReport{producer}}, stored, nil, builtInRules(t), time.Now())
		assert.Equal(t, inherited == "all", tm.removeCommand(clientOverride) != "", "inherits acks=%s", inherited)
	}
}
