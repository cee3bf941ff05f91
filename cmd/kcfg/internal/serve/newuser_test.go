package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAnOverrideNamesTheNewUserOfItsClientID(t *testing.T) {
	reader := newSmallReader(t)
	moved := newReport("1", "orders", pushconfig.Producer, nil)
	moved.User = "<new>"
	bodyWith := func(path string, users ...string) string {
		stored := admin.Overrides{Header: dynconfig.Header{Version: 1}}
		for _, user := range users {
			stored.All = append(stored.All, newOverride(dynconfig.User(user).Client("orders"), "acks", "all"))
		}
		reader.teams[0].update(admin.Reports{Clients: []admin.ClientReport{moved}}, stored, nil, reader.rules, time.Now())
		reader.rebuildModel(t.Context())
		return get(t, newHandler(reader), path).Body.String()
	}
	const warning = "runs without the override under user "
	assert.Regexp(t, warning+`\S*&lt;new&gt;`, bodyWith("/overrides", "old"))
	assert.Contains(t, bodyWith("/api/overrides", "old"), `"newUsers"`)
	assert.NotContains(t, bodyWith("/overrides", "old", moved.User), warning)
}
