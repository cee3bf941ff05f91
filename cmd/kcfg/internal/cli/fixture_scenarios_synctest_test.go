//go:build synctests

package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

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

	const force = " --force violation,refused-by-all,endless-trial,untested-trial" // the canaries and their clients are arbitrary
	change := "alter --all-users " + pickOne(r, "", "", "--client-id orders ") + pickOne(r, "--set acks=all", "--set session.timeout.ms=60000",
		"--set fetch.min.bytes=2", "--set acks=all --set fetch.min.bytes=2", "--set acks=all --delete session.timeout.ms", "--delete acks")
	requireDone := func(line string, result runResult) {
		if !harmlessFailure.MatchString(result.err) {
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

// watchGeneratedProducer watches a change to acks=all, which the brokers reject. An active producer sends at least once
// in the time that fleet.Scope.arrivedRecently allows. A quiet producer sends only its first record.
func (fx *fixture) watchGeneratedProducer(r *rand.Rand, isActive bool) runResult {
	interval := pickOne(r, 5*time.Second, 30*time.Second, 3*time.Minute, 5*time.Minute, 12*time.Minute)
	earlierInterval := interval + pickOne(r, 0, 5*time.Minute)
	pause, outage := 24*time.Hour, time.Duration(0)
	if isActive {
		idleAfter := min(max(interval, 10*time.Second), 4*time.Minute)
		pause = pickOne(r, idleAfter/3, idleAfter-time.Second)
		outage = pickOne(r, 0, earlierInterval+20*time.Second)
	}
	fx.Logf("interval %v after %v, a record every %v, outage of %v", interval, earlierInterval, pause, outage)

	fx.mustRun("setup", "--interval", earlierInterval.String())
	topic := fx.newReplicatedTopic("short", 1, kerr.NotEnoughReplicas)
	topic.setLacksReplicas(true)
	var isDown atomic.Bool
	cl := fx.unreachableWhile(&isDown).newLeaderAckProducer()
	fx.produceEvery(cl, topic, pause, time.Minute)
	time.Sleep(earlierInterval + time.Duration(10+r.IntN(240))*time.Second)
	// A change just after a poll arrives last.
	for polled := cl.Status().Polled; cl.Status().Polled.Equal(polled); {
		time.Sleep(time.Second)
	}

	fx.mustRun("setup", "--interval", interval.String())
	if outage == 0 {
		return fx.runLine(raiseAcks)
	}
	isDown.Store(true)
	defer time.AfterFunc(outage, func() { isDown.Store(false) }).Stop()
	return fx.runLine(raiseAcks + " --timeout 1h")
}

// startGeneratedProducer starts a producer, and returns its topics.
func (fx *fixture) startGeneratedProducer(r *rand.Rand) (topics []*replicatedTopic) {
	cl := fx.newLeaderAckProducer(pickOne(r, nil, []kgo.Opt{kgo.RecordRetries(0)}, []kgo.Opt{kgo.RecordRetries(2)})...)
	const noDeadline = 24 * time.Hour
	deadline := pickOne(r, 5*time.Second, noDeadline)
	// All topics get the same error. While an expired record waits for metadata after NOT_ENOUGH_REPLICAS, kgo retries
	// the other two errors without a pause, which would stop virtual time.
	err := pickOne(r, kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend, kerr.RequestTimedOut)
	for i := range 1 + r.IntN(3) {
		topic := fx.newReplicatedTopic(fmt.Sprint("generated-", i), pickOne[int32](r, 1, 3, 20), err)
		fx.produceEvery(cl, topic, pickOne(r, 3*time.Second, 40*time.Second, 5*time.Minute, 11*time.Minute), deadline)
		topics = append(topics, topic)
	}
	return topics
}

// checkStatusAgainst runs kcfg status if the broker's answers decide its result, and reports whether it had to fail
// or to succeed.
func (fx *fixture) checkStatusAgainst(topics []*replicatedTopic) (mustFail, mustSucceed bool) {
	var runs []answerRun
	mustSucceed = true
	for _, topic := range topics {
		run := topic.latestAnswers()
		runs = append(runs, run)
		mustFail = mustFail || run.rejected && time.Since(run.first) > rejectionShowsWithin && time.Since(run.last) < time.Hour
		mustSucceed = mustSucceed && !run.rejected && !run.first.IsZero() && time.Since(run.first) > recoveryShowsWithin
	}
	if !mustFail && !mustSucceed {
		return false, false
	}
	r := fx.run("status")
	for i, topic := range topics {
		if !topic.latestAnswers().first.Equal(runs[i].first) { // the answers changed while the command ran
			return false, false
		}
	}
	want := []int{exitOK}
	if mustFail {
		want = []int{exitFailed, exitTimedOut}
	}
	require.Contains(fx, want, r.code, "%s%s", r.out, r.err)
	return mustFail, mustSucceed
}

// checkMergeHistory runs random merges and changes by hand, and counts the rows of the table that it meets.
func (fx *fixture) checkMergeHistory(random *rand.Rand, rows map[string]int) {
	force := " -y --force " + strings.Join(plan.Guards(), ",")
	value := func() string { return fmt.Sprint(2 + random.IntN(4)) }
	m := new(mergeModel)
	var file, beforeHand modelEntry
	fx.mustRunLine("setup --interval 1m")
	for range 40 {
		time.Sleep(time.Second)
		if random.IntN(2) == 0 {
			set := "alter --user alice --set fetch.min.bytes=" + value()
			steps := []string{set, set, set + " --percent 30", set + " --percent 60 --for 1h", "alter --user alice --delete fetch.min.bytes",
				"confirm --user alice", "undo LAST", "undo LAST", "undo LAST", "2h", "500h"}
			step, before := steps[random.IntN(len(steps))], m.stored
			if wait, err := time.ParseDuration(step); err == nil {
				time.Sleep(wait)
			} else {
				fx.runLine(step + force) // a refused change is as good as none
			}
			if m.stored = fx.storedEntry(); m.stored != before {
				beforeHand = before
			}
			if m.stored.trial != before.trial {
				m.isFilesTrial = m.stored.trial == m.lastGiven.trial && m.stored.percent == m.lastGiven.percent
			}
			fx.Logf("%s: %v", step, m.stored)
			continue
		}
		edits := []modelEntry{
			file, {}, {value: value()}, {value: value()}, {value: m.stored.value}, {value: m.stored.trial}, {value: beforeHand.value},
			{file.value, value(), 50}, {m.stored.value, cmp.Or(m.stored.trial, value()), 10 + 40*random.IntN(3)},
		}
		file = edits[random.IntN(len(edits))]
		row, want := m.merge(file)
		r := fx.runLine("apply --prune " + fx.writeTempFile(file.file()) + force)
		fx.Logf("apply %v: %s", file, row)
		rows[row]++
		wantCode := exitOK
		switch row {
		case "conflicts":
			wantCode = exitFailed
		case "agrees", "edits", "confirms":
			m.lastGiven = file
		}
		require.Equal(fx, wantCode, r.code, r.out+r.err)
		require.Equal(fx, want, fx.storedEntry(), r.out)
		m.stored, m.isFilesTrial = want, m.isFilesTrial || row == "edits"
	}
}

func (fx *fixture) runSteps(merge func(string) string, steps ...string) {
	fx.Helper()
	for _, step := range steps {
		switch {
		case step == undoStep:
			var listed struct{ History []struct{ ID int64 } }
			require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine("history -o json")), &listed))
			fx.changeID("oncall", fmt.Sprint("undo -y --reason incident ", listed.History[0].ID))
		case strings.HasPrefix(step, "alter"), strings.HasPrefix(step, "confirm"), strings.HasPrefix(step, "undo"):
			fx.changeID("oncall", step+" --reason incident")
		default:
			fx.mustRunLine(merge(step))
		}
		time.Sleep(4 * time.Minute) // the client survives
	}
}
