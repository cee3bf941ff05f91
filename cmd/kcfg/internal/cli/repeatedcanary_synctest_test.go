//go:build synctests

package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRetryingACanaryThatHasLostAPodFailsAgain(t *testing.T) {
	withPods(t, []decile{4, 3, 5, 5, 6, 6, 7, 7, 8, 8}, func(p *pods) {
		const canary = setAcksAll + " -y --percent 20 --for 1h --watch"
		for i := range p.running {
			p.running[i].Limits.FixedCanary = true
		}
		p.live(time.Minute)
		p.mustRunLine(canary)
		p.live(time.Minute)
		p.kill()
		for _, wait := range []time.Duration{3 * time.Minute, 10 * time.Minute} { // the pod is silent, and then no longer listed
			p.live(wait)
			p.assertExit(canary, exitTimedOut, "has lost 1 of 2 clients")
		}
	})
}

func TestAPlanSaysThatLaterClientsGetTheValuesBesideACanary(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const later = "Except for the canary of acks, the change also applies to clients that start later.\n"
		fx.mustRunLine("setup --interval 1m")
		fx.startPods(1)
		fx.startProducerIn(1, "bob")
		time.Sleep(time.Minute)
		trial := fmt.Sprintf("trial: {value: all, percent: 50, startedBy: %s}", time.Now().UTC().Format(time.RFC3339))
		plan := func(rest string) string {
			file := "{version: 1, cluster: kfake, overrides: [{user: alice, key: acks, " + trial + rest + "}]}"
			return fx.mustRunLine("apply --dry-run " + fx.writeTempFile(file))
		}
		assert.NotContains(fx, plan(""), "start later")
		assert.Contains(fx, plan(", value: 1"), later)
		assert.Contains(fx, plan("}, {user: bob, key: acks, value: all"), later)
	})
}
