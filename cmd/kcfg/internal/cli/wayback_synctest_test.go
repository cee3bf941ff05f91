//go:build synctests

package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests follow an operator through an incident. Packages change and plan test the rules.

const (
	setMinBytes    = "alter --user alice -y --set fetch.min.bytes="
	deleteMinBytes = "alter --user alice -y --delete fetch.min.bytes"
	hasLostClients = "silent-client: .*has lost"
)

// consumers is like pods, but each report shows the overrides that are stored at its time.
type consumers struct {
	*fixture
	running []pushconfig.Report
	started int
}

// withConsumers calls fn on a cluster with an interval of one minute, on which a consumer of alice has reported for each decile.
func withConsumers(t *testing.T, deciles []decile, fn func(c *consumers)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		c := &consumers{fixture: fx}
		for _, d := range deciles {
			c.startOne(d, "alice", "orders")
		}
		c.live(time.Minute)
		fn(c)
	})
}

func (c *consumers) startOne(d decile, user, clientID string) *pushconfig.Report {
	c.started++
	c.running = append(c.running, newReport(d.name(fmt.Sprint("pod", c.started)), func(r *pushconfig.Report) {
		r.User, r.ClientID, r.Group, r.Host = user, clientID, "", fmt.Sprint("host", c.started)
		r.Accepts, r.Configs, r.Limits.FixedCanary = []string{dynconfig.FetchMinBytes}, configs("fetch.min.bytes"), true
		r.Since, r.ProcessStart = time.Now(), time.Now()
	}))
	return &c.running[len(c.running)-1]
}

// live lets time pass, in which the consumers sync twice a minute.
func (c *consumers) live(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(30*time.Second, time.Until(end)))
		stored := c.storedOverrides()
		if stored.Header.Suspended {
			stored.All = nil
		}
		for i := range c.running {
			c.running[i].Overrides = dynconfig.Decide(&c.running[i], stored.All, time.Now()).States
		}
		c.produceReports(c.running...)
	}
}

// kill ends the reports of the oldest consumer, and returns its last one.
func (c *consumers) kill() (last pushconfig.Report) {
	last, c.running = c.running[0], c.running[1:]
	return last
}

// close is like kill for a consumer that calls Close.
func (c *consumers) close() pushconfig.Report {
	last := c.kill()
	last.Closed, last.ClosedAt = true, time.Now()
	c.produceReports(last)
	return last
}

// restartAfter starts a process on the host of one that has ended. No canary selects it.
func (c *consumers) restartAfter(delay time.Duration, ended pushconfig.Report) {
	c.live(delay)
	c.startOne(9, ended.User, ended.ClientID).Host = ended.Host
}

// crash lets the consumers sync, and then kills and restarts the oldest.
func (c *consumers) crash() {
	c.live(20 * time.Second)
	c.restartAfter(time.Second, c.kill())
}

// loseTrial runs a command that starts a trial of ten minutes, which loses the oldest consumer and expires.
func (c *consumers) loseTrial(line string) {
	c.mustRunLine(line + " --for 10m")
	c.crash()
	c.live(11 * time.Minute)
}

// mergeLine returns the command that applies a file with one entry for alice's fetch.min.bytes.
func (c *consumers) mergeLine(setting string) string {
	return "apply -y " + c.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: alice, key: fetch.min.bytes, "+setting+"}]}")
}

// assertLoss checks that a command is refused because of lost clients, or else succeeds.
func (c *consumers) assertLoss(isRefused bool, line string) {
	c.Helper()
	if isRefused {
		c.assertPrints(exitFailed, line, hasLostClients)
	} else {
		c.assertExit(line, exitOK, "")
	}
}

var fourDeciles = []decile{0, 3, 6, 8}

// duringIncident calls fn for each fix of a permanent value that has begun to kill consumers. Only a new value is no way back.
func duringIncident(t *testing.T, fn func(c *consumers, fix, merge string, isWayBack bool)) {
	t.Helper()
	for name, tt := range map[string]struct{ fix, entry string }{
		"the previous value": {setMinBytes + "100", "value: 100"},
		"the removal":        {deleteMinBytes, ""},
		"a new value":        {setMinBytes + "200", "value: 200"},
	} {
		t.Run(name, func(t *testing.T) {
			withConsumers(t, fourDeciles, func(c *consumers) {
				c.mustRunLine(c.mergeLine("value: 100"))
				c.live(5 * time.Minute)
				c.mustRunLine(c.mergeLine("value: 9000"))
				for range 4 {
					c.crash()
				}
				merge := "apply -y --prune " + c.writeTempFile("{version: 1, cluster: kfake, users: [alice], overrides: []}")
				if tt.entry != "" {
					merge = c.mergeLine(tt.entry)
				}
				fn(c, tt.fix, merge, name != "a new value")
			})
		})
	}
}

func TestTheWayBackCanBeStoredAfterItsTrialHasExpired(t *testing.T) {
	duringIncident(t, func(c *consumers, fix, merge string, isWayBack bool) {
		c.mustRunLine(fix + " --for 10m")
		c.live(10*time.Minute - time.Second)
		time.Sleep(10 * time.Second)
		c.restartAfter(time.Second, c.kill()) // the permanent value has killed it before its next report
		c.live(3 * time.Minute)
		c.assertLoss(!isWayBack, merge+" --dry-run")
		c.assertLoss(!isWayBack, fix)
	})
}

func TestTheTrialOfTheWayBackCanBeConfirmedOnceTheKilledClientsAreNoLongerListed(t *testing.T) {
	duringIncident(t, func(c *consumers, fix, merge string, isWayBack bool) {
		c.mustRunLine(fix + " --for 1h")
		c.live(5 * time.Minute)
		assert.Equal(c, isWayBack, c.runLine("status").code == exitOK)
		for _, line := range []string{merge, confirmYes} {
			c.assertLoss(!isWayBack, line+" --dry-run")
		}
		c.crash() // now a client that has reported the value
		c.live(5 * time.Minute)
		c.assertLoss(true, confirmYes)
	})
}

func TestTheWatchOfTheWayBacksTrialDoesNotBlameItForEarlierCrashes(t *testing.T) {
	for _, crashesAgain := range []bool{false, true} {
		duringIncident(t, func(c *consumers, fix, _ string, isWayBack bool) {
			result := c.start(fix + " --for 1h --watch")
			if crashesAgain {
				c.crash()
			}
			c.live(6 * time.Minute)
			r := <-result
			assert.Equal(c, isWayBack && !crashesAgain, r.code == exitOK, r.err)
		})
	}
}

func TestAValueThatWasForcedCanBePutBack(t *testing.T) {
	for _, other := range []string{deleteMinBytes, setMinBytes + "200"} {
		withConsumers(t, fourDeciles, func(c *consumers) {
			c.loseTrial(setMinBytes + "100")
			c.assertLoss(true, setMinBytes+"100")
			c.mustRunLine(setMinBytes + "100 --force silent-client")
			for _, line := range []string{other, setMinBytes + "300", setMinBytes + "100"} { // so it is not the way back
				c.live(time.Minute)
				c.mustRunLine(line)
			}
		})
	}
}

func TestAnEndedTrialDoesNotStopAnOperatorWhoApprovesAPlanWithoutReports(t *testing.T) {
	withConsumers(t, fourDeciles, func(c *consumers) {
		c.mustRunLine(setMinBytes + "100 --for 10m")
		c.live(15 * time.Minute)
		c.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Partitions: []int32{11}, Err: kerr.LeaderNotAvailable, Count: -1})
		c.assertExit(setMinBytes+"100", exitUnreliablePlan, "some clients are missing")
		r := c.runInteractive(strings.NewReader("yes\n"), "alter", "--user", "alice", "--set", "fetch.min.bytes=100")
		assert.Equal(c, exitOK, r.code, r.err)
		assert.Contains(c, r.err, "some clients are missing")
	})
}

func TestAClientThatDiesDuringASuspensionDoesNotStopTheValueOfItsTrial(t *testing.T) {
	for _, diesFirst := range []bool{true, false} {
		withConsumers(t, fourDeciles, func(c *consumers) {
			c.mustRunLine(setMinBytes + "100 --for 20m")
			c.live(time.Minute)
			if diesFirst {
				c.kill()
			}
			c.mustRunLine("suspend -y")
			c.live(10 * time.Minute)
			c.kill()
			c.live(10 * time.Minute)
			c.mustRunLine("resume -y")
			c.assertLoss(diesFirst, setMinBytes+"100")
		})
	}
}

func TestTheLossOfAClientIDsTrialDoesNotStopAnotherValueOfItsUser(t *testing.T) {
	for victim, isRefused := range map[string]bool{"audit": false, "orders": true} {
		withConsumers(t, []decile{0, 1}, func(c *consumers) {
			c.startOne(0, "alice", "audit")
			c.live(time.Minute)
			c.mustRunLine(setMinBytes + "100 --client-id audit --for 20m")
			c.mustRunLine(setMinBytes + "200 --for 10m")
			if victim == "audit" {
				slices.Reverse(c.running)
			}
			c.crash()
			c.live(21 * time.Minute)
			c.assertLoss(isRefused, setMinBytes+"200")
		})
	}
}

func TestACanaryOfAllUsersClearsOnlyTheLossesOfTheUsersThatItReaches(t *testing.T) {
	const canary = "alter --all-users --set fetch.min.bytes=200 --percent 25 --for 1h -y"
	for _, reachesAlice := range []bool{true, false} {
		withConsumers(t, []decile{0, 8}, func(c *consumers) {
			c.startOne(3, "bob", "mail")
			c.startOne(9, "bob", "mail")
			c.live(time.Minute)
			c.mustRunLine(canary)
			c.crash()
			c.mustRunLine("undo LAST -y")
			if reachesAlice {
				c.startOne(1, "alice", "orders")
			}
			c.live(5 * time.Minute)
			c.mustRunLine(canary)
			c.live(5 * time.Minute)
			c.assertLoss(!reachesAlice, "alter --all-users --set fetch.min.bytes=200 --for 1h -y --dry-run")
			c.assertLoss(!reachesAlice, confirmYes)
		})
	}
}

func TestTheValueOfALostCanaryReachesAllClientsOnlyThroughAnotherCanary(t *testing.T) {
	const forAll = setMinBytes + "100 --for 1h"
	for isRefused, size := range map[bool]string{true: " --percent 25", false: ""} {
		withConsumers(t, fourDeciles, func(c *consumers) {
			c.loseTrial(setMinBytes + "100" + size)
			c.assertLoss(isRefused, forAll+" --dry-run")
			if isRefused {
				assert.Contains(c, c.blockedPlan(forAll), "try it again with a canary, and widen or confirm that canary while it runs")
			}
			for _, line := range []string{forAll + size, forAll, confirmYes} {
				c.mustRunLine(line)
				c.live(4 * time.Minute)
			}
		})
	}
}

func TestTheWatchOfAnUndoDoesNotJudgeTheTrialThatItBringsBack(t *testing.T) {
	for line, want := range map[string]int{"undo LAST -y": exitOK, setMinBytes + "100 --for 1h": exitTimedOut} {
		withConsumers(t, fourDeciles, func(c *consumers) {
			c.mustRunLine(setMinBytes + "100 --for 1h")
			c.live(time.Minute)
			c.mustRunLine(setMinBytes + "9000")
			c.crash()
			c.live(time.Minute)
			result := c.start(line + " --watch")
			c.live(6 * time.Minute)
			r := <-result
			assert.Equal(c, want, r.code, r.err)
		})
	}
}

func TestAHostThatReturnsAfterAScaleDownIsNoLoss(t *testing.T) {
	for delay, isLost := range map[time.Duration]bool{5*time.Minute + 30*time.Second: true, 15 * time.Minute: false} {
		withConsumers(t, fourDeciles, func(c *consumers) {
			c.mustRunLine(setMinBytes + "100 --for 1h")
			c.live(time.Minute)
			c.restartAfter(delay, c.close())
			c.live(2 * time.Minute)
			assert.Equal(c, isLost, c.runLine("status").code == exitTimedOut)
			c.assertLoss(isLost, confirmYes)
		})
	}
}

func TestTheCommandThatALossGivesKeepsThePermanentValueOfTheSameChange(t *testing.T) {
	withConsumers(t, fourDeciles, func(c *consumers) {
		c.mustRunLine(c.mergeLine("value: 100, trial: {value: 9000, until: 2000-01-01T01:00:00Z}"))
		c.crash()
		c.live(3 * time.Minute)
		r := c.assertExit("status", exitTimedOut, "has lost")
		command := regexp.MustCompile(`\n  kcfg (.*)`).FindStringSubmatch(r.err)
		require.NotNil(c, command, r.err)
		c.mustRunLine(command[1] + " -y")
		assert.Equal(c, []string{"fetch.min.bytes=100"}, c.storedValues())
	})
}
