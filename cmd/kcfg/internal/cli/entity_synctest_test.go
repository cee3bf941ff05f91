//go:build synctests

package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestUserFlagsAcceptAnOptionalUserPrefix(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.runLine(alterHeartbeat)
		for _, args := range []string{"clients --user ", "status --user ", "describe --entity-type users --entity-name ", "acls --if-no-acl deny --operator "} {
			assert.Contains(t, fx.runLine(args+"alice").out, "alice")
			assert.Equal(t, fx.runLine(args+"alice"), fx.runLine(args+"User:alice"), args)
			assert.Equal(t, exitUsage, fx.runLine(args+"user:alice").code, args)
		}
	})
}
