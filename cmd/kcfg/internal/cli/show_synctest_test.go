//go:build synctests

package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestShowNamesAPollProblemBesideAnUnknownUser(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", func(r *pushconfig.Report) { r.User, r.PollProblem = "", "downgrade franz-go" }))
		assert.Regexp(fx, `(?s)client.Principal.*downgrade franz-go`, fx.mustRun("show", "orders"))
	})
}

func TestShowSaysWhenToSetThePrincipal(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for user, wantHint := range map[string]bool{"": true, "ABCD1234EFGH5678": true, "alice": false} {
			fx.produceReports(newReport("one", func(r *pushconfig.Report) { r.User = user }))
			assert.Equal(t, wantHint, strings.Contains(fx.mustRun("show"), "client.Principal"), user)
		}
	})
}
