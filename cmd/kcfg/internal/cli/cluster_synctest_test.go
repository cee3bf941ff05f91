//go:build synctests

package cli

import (
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// intercept makes the broker answer every request with the given key by calling respond. If respond returns
// nil, the broker handles the request as usual.
func intercept[R kmsg.Request](w *fixture, key kmsg.Key, respond func(R) kmsg.Response) {
	w.kfake.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.kfake.KeepControl()
		resp := respond(r.(R))
		return resp, nil, resp != nil
	})
}

// runLine splits args at spaces and runs kcfg.
func (w *fixture) runLine(args string) runResult { return w.run(strings.Fields(args)...) }

// assertRefused checks that a command fails with the given exit code and message, both with and without
// --dry-run, and that it adds nothing to the history.
func (w *fixture) assertRefused(args string, code int, message string) {
	w.Helper()
	before := w.mustRun("history")
	for _, args := range []string{args + " --dry-run", args} {
		r := w.runLine(args)
		assert.Equal(w, code, r.code, "%s: %s", args, r.err)
		assert.Contains(w, r.err, message, args)
	}
	assert.Equal(w, before, w.mustRun("history"))
}

const alterHeartbeat = "alter --user alice --set heartbeat.interval.ms=2000 --yes"

func TestThrottlingCountsOnlyAgainstAnExplicitTimeout(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("one", nil))
		throttled := false
		intercept(w, kmsg.Fetch, func(r *kmsg.FetchRequest) kmsg.Response {
			throttled = !throttled
			if !throttled {
				return nil
			}
			return &kmsg.FetchResponse{Version: r.Version, ThrottleMillis: 8000}
		})
		began := time.Now()
		r := w.runLine("clients")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.out, "1 client.")
		assert.Contains(t, r.err, "still waiting after 5s: a quota throttles")
		assert.Contains(t, r.err, "still waiting after 20s: a quota throttles")
		assert.Greater(t, time.Since(began), time.Minute)
		w.produceReports(newReport("one", nil))
		assert.Equal(t, exitOK, w.runLine(alterHeartbeat).code)
		began = time.Now()
		assert.Equal(t, exitTimedOut, w.runLine("clients --timeout 5s").code)
		assert.LessOrEqual(t, time.Since(began), 5*time.Second)
	})
}

func TestYesChangesNothingIfReportsAreIncomplete(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("one", nil))
		w.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Partitions: []int32{10}, Err: kerr.KafkaStorageError, Count: -1})
		w.assertRefused(alterHeartbeat, exitUnreliablePlan, "some clients are missing")
		r := w.runInteractive(strings.NewReader("yes\n"), strings.Fields(strings.TrimSuffix(alterHeartbeat, "--yes"))...)
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "some clients are missing")
	})
}

func TestMembersThatDoNotReportCountForMaxClients(t *testing.T) {
	for _, protocol := range []kgo.Opt{kgo.Balancers(kgo.RangeBalancer()), kgo.ServerSideBalancer()} {
		withCluster(t, func(w *fixture) {
			w.mustRun("setup")
			for range 6 {
				cl, err := kgo.NewClient(append(w.clientOpts, protocol, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))...)
				require.NoError(t, err)
				w.Cleanup(cl.Close)
			}
			time.Sleep(time.Minute)
			w.produceReports(newReport("one", nil))
			w.assertRefused(alterHeartbeat+" --max-clients 5", exitFailed, "the change affects 6 clients")
			assert.Equal(t, exitOK, w.runLine(alterHeartbeat+" --max-clients 6").code)
		})
	}
}

// firstWriteHook is a writer that calls hook on the first write and discards all output.
type firstWriteHook struct {
	sync.Once
	hook func()
}

func (o *firstWriteHook) Write(b []byte) (int, error) {
	o.Do(o.hook)
	return len(b), nil
}

func TestYesDoesNotOverwriteAnotherOperator(t *testing.T) {
	for _, other := range []string{"alter --user alice --set heartbeat.interval.ms=1000", "alter --client-id orders --set session.timeout.ms=9000"} {
		withCluster(t, func(w *fixture) {
			w.mustRun("setup")
			w.produceReports(newReport("one", nil))
			afterThePlan := &firstWriteHook{hook: func() { w.mustRun(strings.Fields(other + " --yes")...) }}
			assert.Equal(t, exitUnreliablePlan, Run(w.Context(), afterThePlan, io.Discard, strings.Fields(alterHeartbeat), w.clientOpts...))
			assert.NotContains(t, w.mustRun("history"), " 2000 ")
		})
	}
}

func TestPercentAsksBeforeSelectingAnOversizedGroup(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("one", nil), newReport("two", nil), newReport("three", nil))
		for _, percent := range []string{"1", "66"} {
			w.assertRefused(alterHeartbeat+" --percent "+percent, exitFailed, "a whole group: billing has 3 of the 3 clients")
		}
		r := w.runInteractive(strings.NewReader("yes\n"), "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2000", "--percent", "1")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.out, "a whole group")
	})
}

func TestCommandsUseTheBrokersClock(t *testing.T) {
	for _, offset := range []time.Duration{-3 * time.Hour, 3 * time.Hour} {
		withCluster(t, func(w *fixture) {
			intercept(w, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response { // kfake has no quorum
				resp := &kmsg.ApiVersionsResponse{Version: r.Version}
				v := kversion.V3_9_0()
				v.SetMaxKeyVersion(kmsg.DescribeQuorum.Int16(), 1)
				v.EachMaxKeyVersion(func(key, version int16) {
					resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
				})
				return resp
			})
			intercept(w, kmsg.DescribeQuorum, func(r *kmsg.DescribeQuorumRequest) kmsg.Response {
				voters := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{LastCaughtUpTimestamp: time.Now().Add(offset).UnixMilli()}}
				return &kmsg.DescribeQuorumResponse{Version: r.Version, Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{CurrentVoters: voters}}}}}
			})
			w.mustRun("setup", "--interval", "1m")
			w.clockOffset = offset
			w.produceReports(newReport("one", nil))
			assert.Contains(t, w.mustRun("clients"), "reporting")
			end := formatTime(time.Now().Add(offset + time.Hour + time.Minute))
			assert.Contains(t, w.runLine("alter --client-id orders --set heartbeat.interval.ms=1000 --for 1h --yes").out, "Done.")
			assert.Contains(t, w.runLine(alterHeartbeat+" --dry-run").out, "When a trial ends at "+end+", heartbeat.interval.ms of 1 client goes from 1000 to 2000.")
			time.Sleep(62 * time.Minute)
			assert.Contains(t, w.mustRun("clients"), "0 clients")
			assert.Contains(t, w.mustRun("history"), "ended")
		})
	}
}

func TestUserFlagsAcceptAnOptionalUserPrefix(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("one", nil))
		w.runLine(alterHeartbeat)
		for _, args := range []string{"clients --user ", "status --user ", "describe --entity-type users --entity-name ", "acls --operator ", "setup --application "} {
			assert.Contains(t, w.runLine(args+"alice").out, "alice")
			assert.Equal(t, w.runLine(args+"alice"), w.runLine(args+"User:alice"), args)
			assert.Equal(t, exitUsage, w.runLine(args+"user:alice").code, args)
		}
	})
}
