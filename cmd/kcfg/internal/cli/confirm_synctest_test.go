//go:build synctests

package cli

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	canaryOfHalf     = setAcksAll + " -y --percent 50"
	needsSurvivors   = "add --force silent-client\n"
	canaryOfHalfFile = "{version: 1, cluster: kfake, overrides: [{user: alice, key: acks, trial: {value: all, percent: 50%s}}]}"
)

// pods stands for producers of alice with acks=1, whose reports a test writes. Those below decile 5 run acks=all.
type pods struct {
	*fixture
	running []pushconfig.Report
	started int
}

// withPods calls fn on a cluster with an interval of one minute, on which a pod has reported for each decile.
func withPods(t *testing.T, deciles []decile, fn func(p *pods)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		p := &pods{fixture: fx}
		for _, d := range deciles {
			p.start(d)
		}
		p.live(time.Minute)
		fn(p)
	})
}

func (p *pods) start(d decile) {
	r := reportIn(d, "alice")
	if d < 5 {
		r = reportIn(d, "alice", acksAllApplied())
	}
	p.started++
	r.Instance, r.Since = d.name(fmt.Sprint("pod", p.started)), time.Now()
	p.running = append(p.running, r)
}

// kill ends the reports of the oldest pod.
func (p *pods) kill() { p.running = p.running[1:] }

// live lets time pass, in which the running pods report twice a minute.
func (p *pods) live(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(30*time.Second, time.Until(end)))
		p.produceReports(p.running...)
	}
}

// changeID runs a command that must succeed, and returns the ID of its change.
func (fx *fixture) changeID(operator, line string) int64 {
	fx.Helper()
	r := fx.runAs(operator, splitArgs(line+" -o json")...)
	require.Equal(fx, exitOK, r.code, "%s: %s%s", line, r.out, r.err)
	var printed struct{ ID *int64 }
	require.NoError(fx, json.Unmarshal([]byte(r.out), &printed))
	require.NotNil(fx, printed.ID, line)
	return *printed.ID
}

// printedRecount returns the command that a refused confirmation prints, with --yes.
func (fx *fixture) printedRecount() string {
	fx.Helper()
	out := fx.runLine(confirmYes).out
	_, command, found := strings.Cut(out, "count anew with: kcfg ")
	require.True(fx, found, out)
	command, _, _ = strings.Cut(command, "\n")
	return command + " -y"
}

// retryTime returns the time that a refused confirmation names.
func (fx *fixture) retryTime() time.Time {
	fx.Helper()
	out := fx.runLine(confirmYes).out
	match := regexp.MustCompile(`too early.*try again at ([0-9T:-]+Z)`).FindStringSubmatch(out)
	require.NotNil(fx, match, out)
	at, err := time.Parse(time.RFC3339, match[1])
	require.NoError(fx, err)
	return at
}

func TestConfirmNeedsNineTenthsOfTheCountedClients(t *testing.T) {
	eleven := slices.Repeat([]decile{0}, 11)
	for name, tt := range map[string]struct {
		deciles []decile
		event   func(*pods)
		blocks  bool
	}{
		"nothing happens":             {[]decile{0, 1, 8}, func(*pods) {}, false},
		"a scale-up":                  {[]decile{0, 1, 8}, func(p *pods) { p.start(2); p.start(9) }, false},
		"a pod outside the canary":    {[]decile{8, 0, 1}, (*pods).kill, false},
		"one of eleven":               {eleven, (*pods).kill, false},
		"one of ten":                  {eleven[1:], (*pods).kill, true},
		"a restart into the canary":   {[]decile{0, 1, 8}, func(p *pods) { p.kill(); p.start(0) }, true},
		"a restart out of the canary": {[]decile{0, 1, 8}, func(p *pods) { p.kill(); p.start(9) }, true},
		"an idle pod":                 {[]decile{0, 1}, func(p *pods) { p.running[0].Overrides[0].State = pushconfig.Pending }, false},
	} {
		t.Run(name, func(t *testing.T) {
			withPods(t, tt.deciles, func(p *pods) {
				p.mustRunLine(canaryOfHalf)
				p.live(3 * time.Minute)
				tt.event(p)
				p.live(6 * time.Minute) // a killed pod is no longer listed
				keepsTrial := strings.Replace(fmt.Sprintf(canaryOfHalfFile, ""), "trial:", "value: all, trial:", 1)
				for _, line := range []string{
					confirmYes, setAcksAll + " -y", setAcksAll + " -y --percent 60", setAcksAll + " -y --for 1h",
					"apply -y " + p.writeTempFile(acksAllFile), "apply -y " + p.writeTempFile(keepsTrial),
				} {
					if tt.blocks {
						p.assertRefused(line, exitFailed, needsSurvivors)
						line += " --force silent-client"
					}
					p.mustRunLine(line + " --dry-run")
				}
			})
		})
	}
}

func TestConfirmNamesATimeAtWhichItKnowsTheSurvivors(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		p.mustRunLine(canaryOfHalf)
		p.live(110 * time.Second) // the value may have arrived less than a minute ago
		retry := p.retryTime()
		p.live(time.Until(retry))
		p.mustRunLine(confirmYes)
	})
}

func TestConfirmCallsALateClientLostOnlyOnceItIsSilent(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		p.mustRunLine(canaryOfHalf)
		p.live(110 * time.Second)
		p.kill()
		p.live(time.Until(p.retryTime()))
		p.live(time.Until(p.retryTime()))
		assert.Contains(p, p.runLine(confirmYes).out, "began with 2 clients, and has lost 1")
	})
}

func TestConfirmCountsNeitherAPromptNorASuspensionAsTested(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		hesitate := slowReader{func() { p.live(5 * time.Minute) }, strings.NewReader("yes\n")}
		require.Equal(p, exitOK, p.runInteractive(hesitate, strings.Fields(setAcksAll+" --percent 50")...).code)
		p.live(time.Second)
		assert.WithinDuration(p, time.Now().Add(3*time.Minute), p.retryTime(), 2*time.Second)

		p.mustRunLine("suspend -y")
		p.live(10 * time.Minute)
		assert.Contains(p, p.blockedPlan(setAcksAll+" --percent 90"), "no client has the value until")
		p.mustRunLine("resume -y")
		p.live(30 * time.Second)
		p.live(time.Until(p.retryTime()))
		p.mustRunLine(confirmYes)
	})
}

func TestConfirmSaysHowToExtendATrialThatEndsTooSoon(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		until := time.Now().Add(3*time.Minute + time.Second).UTC().Format(time.RFC3339)
		p.mustRunLine("apply -y " + p.writeTempFile(fmt.Sprintf(canaryOfHalfFile, ", until: "+until)))
		assert.Contains(p, p.runLine(confirmYes).out, "ends too soon to tell, so extend it with: kcfg alter --user alice --set acks=all --percent 50 --for 3m0s\n")
	})
}

func TestConfirmPassesAfterADeploymentOnceThePrintedCommandHasCountedAnew(t *testing.T) {
	for _, flags := range []string{"", " --for 1h"} {
		withPods(t, []decile{0, 1, 8}, func(p *pods) {
			first := p.changeID(anonymous, canaryOfHalf+flags)
			p.running = nil
			p.start(2)
			p.live(5 * time.Minute)
			recount := p.printedRecount()
			assert.Equal(p, strings.Replace(setAcksAll+" --percent 50"+flags+" -y", "1h", "1h0m0s", 1), recount)
			assert.Contains(p, p.mustRunLine(recount), "Warning: the trial of acks for user alice began with 2 clients, and has lost 2")

			p.live(time.Until(p.retryTime()))
			p.mustRunLine(confirmYes + " --dry-run")
			p.mustRunLine(fmt.Sprint("undo -y ", first))
			assert.Empty(p, p.storedValues())
		})
	}
}

func TestConfirmAdvisesANewTrialIfTheOldOneSelectsNobody(t *testing.T) {
	withPods(t, []decile{0, 8}, func(p *pods) {
		p.mustRunLine(canaryOfHalf)
		p.kill()
		p.live(5 * time.Minute)
		out := p.runLine(confirmYes).out
		assert.Contains(p, out, "it selects no running client, so end the trial, and start it again")
		assert.NotContains(p, out, "kcfg alter")
	})
}

func TestConfirmPrintsACommandForTheSameTopicsAndNames(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m --topics-prefix team.")
		cohort := dynconfig.Cohort{Clients: 2, LastStart: time.Now().Add(time.Hour), TestedAt: time.Now()}
		cl := fx.startPrefixedProducer("team.", "a b")
		entity := dynconfig.User("alice").Client("a b")
		edit := admin.AlterEdit(admin.Alteration{Entity: entity, Set: map[string]string{"acks": "all"}, Until: time.Now().Add(time.Hour)})
		fx.writeEdit(edit.WithCohorts(map[dynconfig.Target]dynconfig.Cohort{{Entity: entity, Key: "acks"}: cohort}), admin.TopicsPrefix("team."))
		require.NoError(fx, cl.Refresh(fx.Context()))
		assert.Contains(fx, fx.runLine(confirmYes+" --topics-prefix team.").out,
			"with: kcfg alter --topics-prefix team. --user alice --client-id 'a b' --set acks=all --for 1h1m0s\n")
	})
}

func (fx *fixture) startPrefixedProducer(prefix, clientID string) *client.Client {
	kopts := []kgo.Opt{kgo.ClientID(clientID), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	cl, err := client.New(slices.Concat(kopts, fx.clientOpts), client.Principal("alice"), client.TopicsPrefix(prefix))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	return cl
}

// writeEdit stores an edit as a program with package admin does.
func (fx *fixture) writeEdit(edit admin.Edit, opts ...admin.Option) {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	adm, err := admin.New(cl, opts...)
	require.NoError(fx, err)
	snapshot, err := adm.Snapshot(fx.Context())
	require.NoError(fx, err)
	_, err = snapshot.Write(fx.Context(), admin.Change{By: anonymous}, edit)
	require.NoError(fx, err)
}

func TestConfirmWarnsOfATrialWithoutACount(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		p.writeEdit(admin.AlterEdit(admin.Alteration{Entity: dynconfig.User("alice"), Set: map[string]string{"acks": "all"}, Percent: 50}))
		assert.Contains(p, p.mustRunLine(confirmYes+" --dry-run"), "Warning: no count of clients is stored for the trial of acks for user alice")
		p.kill()
		p.live(150 * time.Second)
		p.assertRefused(confirmYes, exitFailed, needsSurvivors) // the pod is silent

		p.live(2 * time.Minute)
		assert.Contains(p, p.mustRunLine(canaryOfHalf), "starts anew, with 1 client.")
		p.retryTime()
	})
}

func TestAlterCountsATrialAnewOnlyIfItsClientsHaveChanged(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		p.mustRunLine(canaryOfHalf)
		history := p.mustRunLine("history")
		p.live(3 * time.Minute)
		assert.Equal(p, "There is nothing to change.\n", p.mustRunLine(canaryOfHalf))
		p.mustRunLine(confirmYes + " --dry-run")

		p.start(2)
		p.live(time.Second)
		p.mustRunLine(canaryOfHalf + " --dry-run")
		p.mustRunLine(confirmYes + " --dry-run")
		assert.NotContains(p, p.mustRunLine(canaryOfHalf), "kcfg undo")
		p.retryTime()
		assert.Equal(p, history, p.mustRunLine("history"))

		p.mustRunLine("undo LAST -y")
		assert.Empty(p, p.storedValues())
	})
}

func TestAlterGivesAChangeItsIDBesideANewCount(t *testing.T) {
	withPods(t, []decile{0}, func(p *pods) {
		p.mustRunLine(canaryForAll + "50")
		p.start(1)
		p.running = append(p.running, reportIn(0, "bob"))
		p.live(time.Second)
		p.mustRunLine(fmt.Sprint("undo -y ", p.changeID(anonymous, canaryForAll+"50")))
		assert.NotContains(p, p.exportedYAML(), "bob")
		assert.Equal(p, []string{"trial of acks=all"}, p.storedValues())
	})
}

func TestRollbacksOfATrialNeedNoSurvivors(t *testing.T) {
	withPods(t, []decile{0, 1, 2}, func(p *pods) {
		p.mustRunLine(canaryOfHalf + " --for 1h")
		p.kill()
		p.live(5 * time.Minute)
		p.mustRunLine("alter --user alice --delete acks -y --dry-run")
		p.mustRunLine(setAcksAll + " -y --percent 20")
		p.mustRunLine("undo LAST -y") // widens the trial again, and counts its two pods
		p.kill()
		p.live(5 * time.Minute)
		assert.Contains(p, p.runLine(confirmYes).out, "began with 2 clients, and has lost 1")
	})
}

func TestApplyKeepsTheCountOfATrialThatItDoesNotChange(t *testing.T) {
	withPods(t, []decile{0, 1, 2}, func(p *pods) {
		file := fmt.Sprintf(canaryOfHalfFile, ", until: 2000-01-01T02:00:00Z")
		apply := func(file string) { p.mustRunLine("apply -y " + p.writeTempFile(file)) }
		apply(file)
		p.kill()
		p.live(5 * time.Minute)
		apply(file)
		apply(strings.Replace(file, "trial:", "reason: edited, trial:", 1))
		p.mustRunLine(p.printedRecount()) // moves the end

		p.kill()
		p.live(5 * time.Minute)
		apply(file)
		assert.Contains(p, p.runLine(confirmYes).out, "began with 2 clients, and has lost 1")

		p.mustRunLine(canaryOfHalf + " --for 10m") // moves the end the other way
		p.kill()
		p.start(3)
		p.live(5 * time.Minute)
		apply(file)
		assert.Contains(p, p.runLine(confirmYes).out, "began with 1 client, and has lost 1")
		apply(strings.Replace(file, "T02", "T03", 1))
		p.retryTime()

		r := p.runAs("ci", "apply", "--prune", "-y", p.writeTempFile(emptyFileOfAlice))
		assert.Equal(p, exitOK, r.code, "it is still the trial of a file: %s", r.out)
	})
}

func TestUndoEndsATrialThatWasRepeated(t *testing.T) {
	for _, wait := range []time.Duration{time.Minute, 6 * time.Minute} { // the second outlasts the first end
		withPods(t, []decile{0, 1}, func(p *pods) {
			first := p.changeID(anonymous, canaryOfHalf+" --for 5m")
			p.live(time.Minute)
			p.mustRunLine(canaryOfHalf + " --for 1h")
			p.live(wait)
			p.mustRunLine(canaryOfHalf + " --for 2h")
			repeated := p.exportedYAML()

			undo := p.changeID(anonymous, fmt.Sprint("undo -y ", first))
			assert.Empty(p, p.storedValues())
			assert.Contains(p, p.mustRunLine("history"), fmt.Sprint("undoes ", first, "\n"))
			assert.Equal(p, exitFailed, p.runLine("undo --dry-run").code, "no step is left to undo")
			p.mustRunLine(fmt.Sprint("undo -y ", undo))
			assert.Equal(p, repeated, p.exportedYAML())
		})
	}
}

func TestUndoOfAnEndedTrialLeavesALaterOneAlone(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		first := p.changeID(anonymous, canaryOfHalf+" --for 3m")
		p.live(5 * time.Minute)
		p.mustRunLine(canaryOfHalf + " --for 1h")
		p.mustRunLine(canaryOfHalf + " --for 2h")
		p.runLine(fmt.Sprint("undo -y ", first))
		assert.Equal(p, []string{"trial of acks=all"}, p.storedValues())
	})
}

func TestRepeatingACanaryOfAWholeGroupNeedsNoForce(t *testing.T) {
	for _, flags := range []string{"", " --for 1h"} {
		withCluster(t, func(fx *fixture) {
			member := func(instance string) pushconfig.Report {
				return newReport(instance, func(r *pushconfig.Report) { r.Group = decile(0).name("group") })
			}
			fx.mustRunLine("setup --interval 1m")
			fx.produceReports(member("a"), member("b"))
			fx.mustRunLine(alterHeartbeat + " --percent 10 --force whole-group" + flags)
			time.Sleep(5 * time.Minute)
			fx.produceReports(member("c"), member("d"))
			fx.mustRunLine(fx.printedRecount())
			fx.retryTime()
		})
	}
}

func TestUndoRefusesAnExpiredTrialWhoseValueALaterChangeCarriesOn(t *testing.T) {
	for _, later := range []string{setAcksAll + " -y --percent 30", setAcksAll + " -y --percent 90 --for 1h", confirmYes} {
		withPods(t, []decile{0, 1}, func(p *pods) {
			first := p.changeID(anonymous, canaryOfHalf+" --for 5m")
			p.mustRunLine(canaryOfHalf + " --for 1h")
			p.live(7 * time.Minute)
			p.mustRunLine(later)
			p.assertRefused(fmt.Sprint("undo -y ", first), exitFailed, "has a newer change")
		})
	}
}

func TestConfirmPrintsOneCommandForTheKeysOfATrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const trial = "alter --user alice --set heartbeat.interval.ms=1000 --set session.timeout.ms=6000 --for 1h0m0s -y"
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(newReport("old", nil))
		fx.mustRunLine(trial)
		time.Sleep(5 * time.Minute)
		fx.produceReports(newReport("new", nil))
		assert.ElementsMatch(fx, strings.Fields(trial), strings.Fields(fx.printedRecount()))
		fx.mustRunLine(fx.printedRecount())
	})
}

func TestConfirmNotesATrialThatBeganWithoutClients(t *testing.T) {
	withPods(t, nil, func(p *pods) {
		p.mustRunLine(canaryOfHalf + " --force unknown-target")
		p.start(0)
		p.live(time.Minute)
		assert.Contains(p, p.mustRunLine(confirmYes), "No client was running when the trial of acks for user alice began")
	})
}

func TestAnUnchangedFileLeavesATrialWithoutACount(t *testing.T) {
	withPods(t, []decile{0, 1}, func(p *pods) {
		file := p.writeTempFile(fmt.Sprintf(canaryOfHalfFile, ", until: 2000-01-01T02:00:00Z"))
		p.mustRunLine("apply -y " + file)
		p.writeEdit(admin.AlterEdit(admin.Alteration{
			Entity: dynconfig.User("alice"), Set: map[string]string{"acks": "all"}, Percent: 50, Until: time.Now().Add(time.Hour),
		}))
		hesitate := slowReader{func() { p.live(time.Minute) }, strings.NewReader("yes\n")}
		require.Equal(p, exitOK, p.runInteractive(hesitate, "apply", file).code)
		assert.Contains(p, p.mustRunLine(confirmYes), "Warning: no count of clients is stored")
	})
}
