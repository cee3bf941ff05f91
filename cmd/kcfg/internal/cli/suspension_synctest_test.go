//go:build synctests

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSuspendIsQuickWithoutReports(t *testing.T) {
	const reports = "_kcfg_clients"
	fails := func(key kmsg.Key, err *kerr.Error) func(*fixture) {
		return func(fx *fixture) {
			fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: reports, Err: err, Count: -1})
		}
	}
	for name, breakReports := range map[string]func(*fixture){
		"missing":     func(fx *fixture) { fx.dropTopic(reports) },
		"hidden":      fails(kmsg.Metadata, kerr.TopicAuthorizationFailed),
		"unreadable":  fails(kmsg.Fetch, kerr.TopicAuthorizationFailed),
		"no metadata": fails(kmsg.Metadata, kerr.LeaderNotAvailable),
		"no leader":   fails(kmsg.ListOffsets, kerr.LeaderNotAvailable),
		"throttled": func(fx *fixture) {
			id := fx.kfake.TopicInfo(reports).TopicID
			fx.kfake.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				return &kmsg.FetchResponse{Version: r.GetVersion(), ThrottleMillis: 2000}, nil, r.(*kmsg.FetchRequest).Topics[0].TopicID == id
			})
		},
		"no response": func(fx *fixture) {
			fx.kfake.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				return nil, nil, r.(*kmsg.ListOffsetsRequest).Topics[0].Topic == reports
			})
		},
	} {
		for _, args := range []string{"suspend", "suspend --yes", "suspend --yes --timeout 2s"} {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup")
				fx.produceReports(newReport("one", nil))
				fx.mustRun(splitArgs(alterHeartbeat)...)
				breakReports(fx)
				start := time.Now()
				r := fx.runInteractive(strings.NewReader("yes\n"), splitArgs(args)...)
				assert.Equal(fx, exitOK, r.code, "%s: %s", name, r.err)
				assert.Contains(fx, r.err, "some clients are missing", name)
				assert.Less(fx, time.Since(start), 5*time.Second, name)
				assert.Contains(fx, fx.mustRun("history"), "suspended", name)
			})
		}
	}
}

func TestSuspendAndResumeWorkWithoutTheReportsTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRun(splitArgs("alter --user app --force unknown-target --set acks=all -y")...)
		fx.dropTopic("_kcfg_clients")
		for _, command := range []string{"suspend", "resume"} {
			assert.NotZero(fx, fx.run(command, "-y", "--max-clients", "9").code)
			r := fx.run(command, "-y")
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Contains(fx, r.out, "The plan is incomplete")
			assert.NotContains(fx, r.out, "No reporting client")
		}
		assert.Contains(fx, fx.mustRun("history"), "resumed")
	})
}

func TestASuspendBehindAHiddenChangeSaysThatTheChangeArrives(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		abort := fx.openTransaction("other", 1)
		fx.runLine(setAcksAll + unguarded)
		r := fx.runLine("suspend -y")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Regexp(fx, "nothing was written.*the hidden change arrives.*run the command again", r.err)

		abort()
		assert.Contains(fx, fx.mustRun("status"), "acks=all")
		fx.mustRunLine("suspend -y")
		assert.Contains(fx, fx.mustRun("status"), "Overrides are suspended")
	})
}

func TestSuspensionIsShownWithAuthorTimeAndReasonUntilResumed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRun("suspend", "--yes", "--reason", "is it us")
		time.Sleep(time.Hour)
		fx.mustRun("setup", "--interval", "1m")
		views := []string{"status", "status -o json", "describe --user a", "describe --user a -o json", alterHeartbeat + " --dry-run"}
		for _, args := range views {
			for _, want := range []string{"ANONYMOUS", "2000-01-01T00:00:00", "is it us"} {
				assert.Contains(t, fx.runLine(args).out, want, args)
			}
		}
		fx.mustRun("resume", "--yes")
		for _, args := range views {
			assert.NotContains(t, fx.runLine(args).out, "is it us", args)
		}
	})
}

func TestSuspendAndResumeWorkWhileTheLeaderOfTheReportsIsSilent(t *testing.T) {
	for silence, dial := range silences {
		t.Run(silence, func(t *testing.T) {
			withSilentCluster(t, 0, otherNode, func(c *silentCluster) {
				c.lead(otherNode, "_kcfg_clients")
				for range 3 {
					c.runDuring(dial, "suspend --yes").assertStored(c.T, 10*time.Second)
					c.runDuring(dial, "resume --yes").assertStored(c.T, 16*time.Second)
				}

				r := c.runDuring(dial, "undo LAST --yes")
				assert.Equal(c, exitUnreliablePlan, r.code, r.err)
				assert.Zero(c, r.changes)

				c.dialers.Store(c.addrs[otherNode], dial)
				prompted := c.runInteractive(strings.NewReader("yes\n"), "undo", "LAST")
				assert.Equal(c, exitOK, prompted.code, prompted.err)
				assert.Contains(c, prompted.err, "some clients are missing")
			})
		})
	}
}

func TestSuspendPassesASilentBootstrapServer(t *testing.T) {
	for silence, dial := range silences {
		t.Run(silence, func(t *testing.T) {
			withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
				c.fixture = c.withOpts(kgo.SeedBrokers(c.addrs[otherNode], c.addrs[leaderNode]))
				c.runDuring(dial, "suspend --yes --max-clients 1").assertStored(c.T, 35*time.Second) // kgo tries the first seed for 20 seconds
			})
		})
	}
}

func TestAWatchedSuspendWaitsForAClientThatKeepsItsPreviousUsersOverride(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target -y")
		rotated := keepingAcksAll("rotated", "bob", lacksReadACL)
		fx.produceReports(rotated)
		r := fx.runLine("suspend -y --watch --timeout 10s")
		assert.Equal(fx, exitTimedOut, r.code, r.err)
		assert.Regexp(fx, "user bob, acks .* 1 pending: .*"+lacksReadACL, r.out)

		fx.mustRunLine("resume -y")
		fx.produceReports(keepingAcksAll("behind on an earlier removal", "carol", ""))
		start := time.Now()
		go func() {
			time.Sleep(10 * time.Second)
			rotated.PollProblem = ""
			fx.produceReports(rotated)
			time.Sleep(10 * time.Second)
			rotated.Overrides = nil
			fx.produceReports(rotated)
		}()
		assert.Contains(fx, fx.mustRunLine("suspend -y --watch"), "user bob, acks back to the configured value: applied by 1 of 1 client")
		assert.InDelta(fx, 23, time.Since(start).Seconds(), 3, "the watch ends when the client has dropped the value")
	})
}
