//go:build synctests

package cli

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	canarySeeds     = flag.Uint64("canary.seeds", 12, "the `number` of generated fleets on which a canary is confirmed")
	canarySeedsFrom = flag.Uint64("canary.from", 1, "the first `seed` of -canary.seeds")
)

const (
	canaryForAll = "alter --all-users --set acks=all --yes --percent "
	confirmYes   = "confirm --yes"
	noClientRuns = "no live client runs the trial of acks for user "
)

// decile is a tenth of all names. Canaries select decile 0 from 10%, decile 1 from 20%, and so on.
type decile int

func (d decile) has(name string) bool {
	covers := func(percent decile) bool {
		return percent > 0 && (&dynconfig.Trial{Percent: int(percent)}).Covers(name)
	}
	return covers(10*d+10) && !covers(10*d)
}

// name returns a name in the decile that starts with prefix.
func (d decile) name(prefix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, "-", i); d.has(name) {
			return name
		}
	}
}

// newClientIn creates clients until one has an instance ID in the decile. It has acks=1 and the client ID orders.
func (fx *fixture) newClientIn(d decile, user string, more ...kgo.Opt) *client.Client {
	kopts := []kgo.Opt{kgo.ClientID("orders"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	for {
		cl, err := client.New(slices.Concat(kopts, more, fx.clientOpts), client.Principal(user))
		require.NoError(fx, err)
		if d.has(cl.Status().Instance) {
			fx.Cleanup(cl.Close)
			return cl
		}
		cl.Close()
	}
}

func (fx *fixture) startProducerIn(d decile, user string, more ...kgo.Opt) *client.Client {
	cl := fx.newClientIn(d, user, more...)
	fx.repeat(func() { cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}) })
	return cl
}

// startGroupIn starts the only member of a group whose name is in the decile.
func (fx *fixture) startGroupIn(d decile, user string) *client.Client {
	cl := fx.newClientIn(d, user, kgo.ConsumerGroup(d.name(user)), kgo.ConsumeTopics("orders"))
	go testcluster.Poll(cl.Client)
	return cl
}

// startThreeUsers sets up the cluster, and starts a client of alice, bob and carol. Canaries select them from 10%, 50% and 90%.
func (fx *fixture) startThreeUsers(start func(d decile, user string) *client.Client) []*client.Client {
	fx.mustRunLine("setup --interval 1m")
	clients := []*client.Client{start(0, "alice"), start(4, "bob"), start(8, "carol")}
	time.Sleep(time.Minute)
	return clients
}

func (fx *fixture) startThreeProducers() []*client.Client {
	return fx.startThreeUsers(func(d decile, user string) *client.Client { return fx.startProducerIn(d, user) })
}

func (fx *fixture) assertEffective(clients []*client.Client, key, want string) {
	fx.Helper()
	var got []string
	for _, cl := range clients {
		got = append(got, cl.Status().Effective[key])
	}
	assert.Equal(fx, want, strings.Join(got, ","))
}

// reportIn returns the report of a producer with acks=1 whose instance ID is in the decile.
func reportIn(d decile, user string, overrides ...pushconfig.Override) pushconfig.Report {
	return newReport(d.name(user), func(r *pushconfig.Report) {
		r.Since = time.Time{} // a later report is no restart
		r.User, r.Kind, r.Group, r.Overrides = user, pushconfig.Producer, "", overrides
		r.Accepts, r.Configs = []string{dynconfig.Acks}, configs("acks=1", "enable.idempotence=false")
	})
}

func acksAllApplied() pushconfig.Override {
	return pushconfig.Override{Key: dynconfig.Acks, Entity: "user", Value: "all", InForce: "all", Own: "1", State: pushconfig.Applied}
}

func TestACanaryForAllUsersSelectsClientsAndItsConfirmationReachesEveryUser(t *testing.T) {
	type step struct{ line, want string } // want has the acks of alice, bob and carol
	start := step{canaryForAll + "30 --for 1h --max-clients 1", "all,1,1"}
	confirm := step{confirmYes, "all,all,all"}
	for name, steps := range map[string][]step{
		"confirm":                 {start, confirm},
		"one client ID":           {{canaryForAll + "30 --client-id orders", "all,1,1"}, {confirmYes + " --client-id orders", "all,all,all"}},
		"widen and narrow":        {start, {canaryForAll + "60 --for 1h --max-clients 1", "all,all,1"}, {"alter --all-users --set acks=all --percent 20 -y", "all,1,1"}, confirm},
		"undo before confirm":     {start, {"undo LAST -y", "1,1,1"}},
		"undo after confirm":      {start, confirm, {"undo LAST -y", "1,1,1"}, start, confirm},
		"one user at a time":      {start, {confirmYes + " --user carol", "all,1,all"}, {"undo LAST -y", "all,1,1"}, {confirmYes, "all,all,1"}},
		"the canary's user first": {start, {confirmYes + " --user alice", "all,1,1"}, confirm},
		"one user's trial first":  {{setAcksAll + " --percent 30 -y", "all,1,1"}, {canaryForAll + "30", "all,1,1"}, confirm},
		"undo a wider canary":     {start, {canaryForAll + "60 --for 1h", "all,all,1"}, {"undo LAST -y", "all,1,1"}, confirm},
		"alter, not confirm":      {{canaryForAll + "30", "all,1,1"}, {"alter --user bob --set acks=all -y", "all,all,1"}, {"alter --all-users --set acks=all -y", "all,all,all"}},
		"delete": {
			{"alter --all-users --set acks=all -y", "all,all,all"}, {"alter --all-users --delete acks --percent 30 -y --force violation", "1,all,all"},
			{"confirm -y --force violation", "1,1,1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				clients := fx.startThreeProducers()
				for _, s := range steps {
					fx.mustRunLine(s.line + " --watch")
					fx.assertEffective(clients, dynconfig.Acks, s.want)
					for _, status := range []string{"status", "status --watch", "status --watch --user carol", "status --watch --user carol --client-id orders"} {
						fx.mustRunLine(status)
					}
					fx.outliveTrials()
				}
			})
		})
	}
}

func TestACanaryForAllUsersEndsForEveryUser(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		clients := fx.startThreeProducers()
		out := fx.mustRunLine(canaryForAll + "30 --for 5m --watch")
		assert.Contains(fx, out, "In 2 of the 3 trials, no running client gets the value.")
		assert.NotContains(fx, out, "applied by 0 of 0")
		time.Sleep(8 * time.Minute)
		fx.assertEffective(clients, dynconfig.Acks, "1,1,1")
		assert.Contains(fx, fx.mustRunLine("status"), "No override is in effect.")
		fx.assertRefused(confirmYes, exitFailed, "has expired")
	})
}

func TestACanaryOfASessionTimeoutForAllUsersReachesEveryGroup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		clients := fx.startThreeUsers(fx.startGroupIn)
		out := fx.mustRunLine("alter --all-users --set session.timeout.ms=60000 --percent 30 --for 1h -y --max-clients 1 --watch")
		assert.Equal(fx, 1, strings.Count(out, "rebalances once"))
		fx.assertEffective(clients, dynconfig.SessionTimeout, "60000,45000,45000")
		fx.outliveTrials()
		fx.assertRefused(confirmYes+" --max-clients 1", exitFailed, "affects 2 clients")
		out = fx.mustRunLine(confirmYes + " --watch")
		assert.Equal(fx, 2, strings.Count(out, "rebalances once"))
		fx.assertEffective(clients, dynconfig.SessionTimeout, "60000,60000,60000")
	})
}

func TestPodsOfUsersOutsideACanaryMayRestartInsideOrOutsideIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		clients := fx.startThreeProducers()
		fx.mustRunLine(canaryForAll + "30 --for 1h --watch")
		clients[1].Close()
		clients[2].Close()
		clients[1], clients[2] = fx.startProducerIn(1, "bob"), fx.startProducerIn(9, "carol")
		time.Sleep(2 * time.Minute)
		fx.assertEffective(clients, dynconfig.Acks, "all,all,1")
		fx.outliveTrials()
		fx.mustRunLine(confirmYes + " --watch")
		fx.assertEffective(clients, dynconfig.Acks, "all,all,all")
	})
}

func TestAUserWhoseCanaryHasLostItsClientsIsNotTakenToBeOutsideIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		clients := fx.startThreeProducers()
		fx.mustRunLine(canaryForAll + "30")
		fx.outliveTrials()
		fx.mustRunLine(canaryForAll + "60 --watch")
		clients[1].Close()
		fx.startProducerIn(9, "bob")
		time.Sleep(10 * time.Minute)
		for _, percent := range []string{"60", "70", "20"} {
			fx.mustRunLine(canaryForAll + percent)
			fx.outliveTrials()
			r := fx.runLine(confirmYes)
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.out, noClientRuns+"bob")
			assert.NotContains(fx, r.out, noClientRuns+"carol")
			assert.Contains(fx, fx.runLine("status --watch --user bob").err, "no client to watch")
		}
	})
}

func TestNarrowingACanaryDoesNotHideTheTroubleOfAClient(t *testing.T) {
	failing := acksAllApplied()
	failing.Problem = "NOT_ENOUGH_REPLICAS"
	for name, tt := range map[string]struct{ first, later pushconfig.Report }{
		"failing":                 {reportIn(4, "bob"), reportIn(4, "bob", failing)},
		"silent":                  {reportIn(4, "bob"), reportIn(5, "bob", acksAllApplied())},
		"failing after a restart": {reportIn(8, "bob"), reportIn(4, "bob", failing)},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 1m")
				fx.startProducerIn(0, "alice")
				time.Sleep(time.Minute)
				fx.produceReports(tt.first)
				fx.mustRunLine(canaryForAll + "60")
				time.Sleep(3 * time.Minute)
				fx.produceReports(tt.later)
				fx.mustRunLine("alter --all-users --set acks=all --percent 20 -y")
				time.Sleep(10 * time.Minute)
				fx.produceReports(reportIn(4, "bob"))
				r := fx.runLine(confirmYes)
				assert.Equal(fx, exitFailed, r.code)
				assert.Contains(fx, r.out, noClientRuns+"bob")
			})
		})
	}
}

func TestConfirmTakesARemovalOnlyIfAClientHasLostItsValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const canary = "alter --all-users --delete fetch.min.bytes --percent 30 -y --watch"
		clients := fx.startThreeUsers(fx.startGroupIn)
		fx.mustRunLine("alter --user bob --set fetch.min.bytes=5 -y --watch")
		fx.mustRunLine(canary)
		fx.outliveTrials()
		fx.assertRefused(confirmYes, exitFailed, guardBlocked)

		fx.mustRunLine("alter --user alice --set fetch.min.bytes=5 -y --watch")
		fx.mustRunLine(canary)
		fx.outliveTrials()
		fx.mustRunLine(confirmYes + " --watch")
		fx.assertEffective(clients, dynconfig.FetchMinBytes, "1,1,1")
	})
}

func TestAClientWhoseOwnOverrideWinsIsOutsideACanary(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		clients := fx.startThreeProducers()
		fx.mustRunLine("alter --user alice --client-id orders --set acks=1 -y")
		assert.Contains(fx, fx.runLine(canaryForAll+"30 --watch").err, "no client to watch")
		fx.assertRefused(confirmYes, exitFailed, guardBlocked)
		fx.mustRunLine("undo LAST -y")

		fx.mustRunLine(canaryForAll + "60 --watch")
		fx.outliveTrials()
		fx.mustRunLine(confirmYes + " --watch")
		fx.assertEffective(clients, dynconfig.Acks, "1,all,all")
	})
}

func TestAFileKeepsAUserOutsideACanaryOnlyWhileItsTrialIsUnchanged(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.startThreeProducers()
		fx.mustRunLine(canaryForAll + "30 --reason first --watch")
		fx.outliveTrials()
		export := fx.exportedYAML()
		assert.Contains(fx, fx.mustRunLine("apply -y "+fx.writeTempFile(export)), "There is nothing to change.")
		fx.mustRunLine("apply -y " + fx.writeTempFile(strings.ReplaceAll(export, "first", "second")))
		fx.mustRunLine(confirmYes + " --dry-run")

		fx.mustRunLine("apply -y " + fx.writeTempFile(strings.ReplaceAll(export, "percent: 30", "percent: 40")))
		assert.Contains(fx, fx.runLine(confirmYes).out, noClientRuns+"bob")
	})
}

func TestSettingAValueForAUserOutsideACanaryDoesNotWaitForThatCanary(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.startThreeProducers()
		fx.mustRunLine(canaryForAll + "30")
		fx.assertRefused(confirmYes+" --user bob", exitFailed, guardBlocked)
		assert.Equal(fx, 1, strings.Count(fx.blockedPlan("confirm"), "no other client shows"), "one warning for each value")
		fx.mustRunLine("alter --user bob --set acks=all -y")
	})
}

func TestAnIdleProducerOutsideACanaryStaysIdle(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.startProducerIn(0, "alice")
		require.NoError(fx, fx.newClientIn(4, "bob").ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		time.Sleep(time.Minute)
		fx.assertExit("alter --user bob --set acks=all -y --watch", exitTimedOut, "no client has applied it")
		assertIdleAfter := func(line string) {
			fx.mustRunLine(line)
			assert.Contains(fx, fx.mustRunLine("status --user bob"), "1 idle", line)
		}
		assertIdleAfter(canaryForAll + "30 --for 5m")
		fx.outliveTrials()
		assertIdleAfter(canaryForAll + "40 --for 5m")
		time.Sleep(6*time.Minute + 5*time.Second)
		assertIdleAfter("history") // the trial has just ended
		assertIdleAfter(canaryForAll + "30")
		assertIdleAfter("undo LAST -y")

		fx.mustRunLine(canaryForAll + "50")
		assert.Equal(fx, exitTimedOut, fx.runLine("status --user bob").code, "a client in the canary must poll first")
	})
}

func TestTheProblemsOfAUserOutsideACanaryCountOnlyAtItsConfirmation(t *testing.T) {
	failing, pending := acksAllApplied(), acksAllApplied()
	failing.Problem = "NOT_ENOUGH_REPLICAS"
	pending.State = pushconfig.Pending
	for name, state := range map[string]pushconfig.Override{"failing": failing, "pending": pending} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 1m")
				fx.mustRunLine("alter --user bob --set acks=all" + unguarded)
				fx.startProducerIn(0, "alice")
				fx.repeat(func() {
					// The canary selects this consumer, but acks is not applicable to it.
					consumer := newReport(decile(0).name("consumer"), func(r *pushconfig.Report) { r.User = "bob" })
					fx.produceReports(reportIn(8, "bob", state), consumer)
				})
				time.Sleep(time.Minute)
				for _, percent := range []string{"30", "30", "40"} {
					assert.NotContains(fx, fx.mustRunLine(canaryForAll+percent+" --max-clients 1 --watch"), "not applicable")
					fx.outliveTrials()
				}
				fx.mustRunLine("undo LAST -y --watch")
				fx.mustRunLine("undo LAST -y --watch")
				fx.mustRunLine(canaryForAll + "30 --watch")
				fx.outliveTrials()
				assert.NotEqual(fx, exitOK, fx.runLine(confirmYes+" --watch").code)
			})
		})
	}
}

func TestAWatchFollowsAClientThatJoinsTheCanary(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(reportIn(0, "alice"), reportIn(8, "bob"))
		watch := fx.start(canaryForAll + "30 --watch")
		time.Sleep(20 * time.Second)
		failing := acksAllApplied()
		failing.Problem = "NOT_ENOUGH_REPLICAS"
		fx.produceReports(reportIn(1, "bob", failing), reportIn(0, "alice", acksAllApplied()))
		r := <-watch
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "NOT_ENOUGH_REPLICAS")
	})
}

func TestARepeatedCanaryWaitsForItsClientsButNotForANewUser(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const narrow = "alter --all-users --set acks=all --percent 30 -y --watch --timeout 10s"
		fx.mustRunLine("setup")
		fx.produceReports(reportIn(0, "alice"), reportIn(4, "bob"))
		fx.mustRunLine(canaryForAll + "60")
		fx.produceReports(reportIn(0, "alice", acksAllApplied()), reportIn(4, "bob", acksAllApplied()))
		for _, user := range []string{"carol", "dave"} {
			assert.Equal(fx, exitTimedOut, fx.runLine(narrow).code, "bob's client has not left the trial")
			fx.produceReports(reportIn(8, user))
		}
		fx.produceReports(reportIn(4, "bob"))
		assert.Contains(fx, fx.mustRunLine(narrow), "applied by 1 of 1 client")
		fx.mustRunLine("status --watch --user dave")
		fx.outliveTrials(reportIn(0, "alice", acksAllApplied()))
		fx.mustRunLine(confirmYes)
		assert.Equal(fx, slices.Repeat([]string{"acks=all"}, 4), fx.storedValues())
	})
}

func TestConfirmRefusesACanaryThatHasNotTestedItsValue(t *testing.T) {
	failing := acksAllApplied()
	failing.Problem = "NOT_ENOUGH_REPLICAS"
	type reports = []pushconfig.Report
	alice, bob, carol := reportIn(0, "alice", acksAllApplied()), reportIn(4, "bob", acksAllApplied()), reportIn(8, "carol")
	forAll := []string{canaryForAll + "60"}
	for name, tt := range map[string]struct {
		changes  []string
		later    reports // the live clients
		wait     time.Duration
		filter   string
		untested string // the user in the warning
	}{
		"no client is left in it":  {forAll, reports{carol}, 5 * time.Minute, "", "carol"},
		"no client has applied it": {forAll, reports{reportIn(0, "alice"), carol}, 5 * time.Minute, "", "carol"},
		"one client is silent":     {forAll, reports{alice, carol}, 3 * time.Minute, "", "bob"},
		"a client joins and dies":  {forAll, reports{alice, bob, carol}, 3 * time.Minute, "", "carol"},
		"it fails for other users": {forAll, reports{reportIn(0, "alice", failing), carol}, 5 * time.Minute, " --user carol", "carol"},
		"separate commands": {
			[]string{setAcksAll + " --percent 60 -y", "alter --user bob --set acks=all --percent 60 -y"}, reports{alice, reportIn(9, "bob")}, 5 * time.Minute, "", "bob",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 1m")
				fx.produceReports(reportIn(0, "alice"), reportIn(4, "bob"), carol)
				for _, line := range tt.changes {
					fx.mustRunLine(line)
					time.Sleep(time.Second)
				}
				fx.outliveTrials(alice, bob, reportIn(1, "carol", acksAllApplied()))
				fx.mustRunLine(confirmYes + " --dry-run" + tt.filter)

				time.Sleep(tt.wait)
				fx.produceReports(tt.later...)
				r := fx.runLine(confirmYes + tt.filter)
				assert.Equal(fx, exitFailed, r.code)
				assert.Contains(fx, r.out, noClientRuns+tt.untested)
			})
		})
	}
}

func TestACanaryForAllUsersMustHaveAClient(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(reportIn(4, "alice"), reportIn(8, "bob"))
		fx.assertRefused(canaryForAll+"30", exitFailed, "--percent 30 selects no client")
		fx.mustRunLine(canaryForAll + "50")
		fx.produceReports(reportIn(4, "alice", acksAllApplied()))
		fx.mustRunLine("status --watch")

		time.Sleep(3 * time.Minute)
		fx.produceReports(reportIn(8, "bob"))
		fx.assertExit("status --watch", exitFailed, "no client to watch")
		fx.assertExit("status --watch --user alice", exitFailed, "no client to watch")
		fx.assertExit(canaryForAll+"50 --watch", exitTimedOut, "no client to watch") // it stores a new count
		fx.mustRunLine("status --watch --user bob")
	})
}

func TestGuardsCheckWhatACanaryStoresForUsersOutsideIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.produceReports(reportIn(0, "alice"), reportIn(8, "bob"))
		fx.mustRunLine("alter --user alice --set acks=0 --force acks-0 -y")
		fx.assertRefused("alter --all-users --set acks=0 --percent 30 -y", exitFailed, "--force acks-0")
	})
}

func TestACanaryIsConfirmedForAThousandUsers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		report := func(hasValue func(decile) bool) {
			var all []pushconfig.Report
			for i := range 1000 {
				r := reportIn(decile(i%10), fmt.Sprint("team", i))
				if hasValue(decile(i % 10)) {
					r.Overrides = []pushconfig.Override{acksAllApplied()}
				}
				all = append(all, r)
			}
			fx.produceReports(all...)
		}
		fx.mustRunLine("setup")
		report(func(decile) bool { return false })
		fx.assertRefused(canaryForAll+"10 --max-clients 99", exitFailed, "affects 100 clients")
		fx.mustRunLine(canaryForAll + "10 --for 1h --max-clients 100")
		fx.outliveTrials()
		report(func(d decile) bool { return d == 0 })
		fx.mustRunLine("status --watch")

		fx.assertRefused(confirmYes+" --max-clients 899", exitFailed, "affects 900 clients")
		fx.mustRunLine(confirmYes)
		assert.Equal(fx, slices.Repeat([]string{"acks=all"}, 1000), fx.storedValues())
	})
}

// missesRemoval matches standard error if the only failure is a --delete that removes nothing.
var missesRemoval = regexp.MustCompile(`removes nothing.*\n$`)

// changeGeneratedFleet changes a generated fleet with --all-users, and returns the effective values of its clients.
// The seed decides the fleet, its earlier overrides and the change, whether or not a canary comes first.
func (fx *fixture) changeGeneratedFleet(seed uint64, hasCanary bool) (effective []map[string]string) {
	r := rand.New(rand.NewPCG(seed, 0))
	fx.mustRunLine("setup --interval 1m --name yes") // every prompt then accepts the same answer
	clients := []*client.Client{fx.startProducerIn(0, "team0"), fx.startGroupIn(0, "team0")}
	for i := range 2 + r.IntN(5) {
		user := fmt.Sprint("team", i+1)
		for _, d := range r.Perm(10)[:1+r.IntN(2)] {
			if r.IntN(3) == 0 {
				clients = append(clients, fx.startGroupIn(decile(d), user))
			} else {
				clients = append(clients, fx.startProducerIn(decile(d), user, kgo.ClientID(pickOne(r, "orders", "audit"))))
			}
		}
		if target := pickOne(r, "", " --user "+user, " --user "+user+" --client-id orders"); target != "" {
			fx.mustRunLine("alter --set " + pickOne(r, "acks=all", "acks=1", "session.timeout.ms=50000", "fetch.min.bytes=3") + target + unguarded)
		}
	}
	time.Sleep(4 * time.Minute)

	const force = " --force violation,refused-by-all,endless-trial,untested-trial,whole-group" // the canaries and their clients are arbitrary
	change := "alter --all-users " + pickOne(r, "", "", "--client-id orders ") + pickOne(r, "--set acks=all", "--set session.timeout.ms=60000",
		"--set fetch.min.bytes=2", "--set acks=all --set fetch.min.bytes=2", "--set acks=all --delete session.timeout.ms", "--delete acks")
	requireDone := func(line string, result runResult) {
		if !missesRemoval.MatchString(result.err) { // a generated client ID may keep the deleted key
			require.Equal(fx, exitOK, result.code, "%s: %s%s", line, result.out, result.err)
		}
	}
	if hasCanary {
		for range 1 + r.IntN(2) {
			line := fmt.Sprint(change, force, " --watch --percent ", 10+10*r.IntN(6), pickOne(r, "", " --for 1h"))
			requireDone(line, fx.runInteractive(strings.NewReader("yes\n"), strings.Fields(line)...))
			fx.outliveTrials()
		}
		change = "confirm"
	}
	requireDone(change, fx.runLine(change+force+" --yes"))
	time.Sleep(4 * time.Minute)
	for _, cl := range clients {
		effective = append(effective, cl.Status().Effective)
	}
	return effective
}

// The seed does not cover the jitter of the clients' syncs.
func TestAConfirmedCanaryEqualsTheChangeWithoutATrial(t *testing.T) {
	for seed := *canarySeedsFrom; seed < *canarySeedsFrom+testenv.Seeds(*canarySeeds); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			var want, got []map[string]string
			withCluster(t, func(fx *fixture) { want = fx.changeGeneratedFleet(seed, false) })
			withCluster(t, func(fx *fixture) { got = fx.changeGeneratedFleet(seed, true) })
			assert.Equal(t, want, got)
		})
	}
}

func TestAllUsersStandsOnlyForTheUsers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.assertRefused("alter --all-users --entity-type clients --set heartbeat.interval.ms=2500 --yes", exitUsage, "no name given for the entity type clients")
		assert.Contains(fx, fx.mustRunLine("alter --alter --all-users --set heartbeat.interval.ms=2500"), "Completed updating config for the selected users.\n")
	})
}
