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

func TestThrottlingCountsOnlyAgainstAnExplicitTimeout(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		throttled := false
		intercept(fx, kmsg.Fetch, func(r *kmsg.FetchRequest) kmsg.Response {
			throttled = !throttled
			if !throttled {
				return nil
			}
			return &kmsg.FetchResponse{Version: r.Version, ThrottleMillis: 8000}
		})
		began := time.Now()
		r := fx.runLine("clients")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.out, "1 client.")
		assert.Contains(t, r.err, "still waiting after 5s: a quota throttles")
		assert.Contains(t, r.err, "still waiting after 20s: a quota throttles")
		assert.Greater(t, time.Since(began), time.Minute)
		fx.produceReports(newReport("one", nil))
		assert.Equal(t, exitOK, fx.runLine(alterHeartbeat).code)
		began = time.Now()
		assert.Equal(t, exitTimedOut, fx.runLine("clients --timeout 5s").code)
		assert.LessOrEqual(t, time.Since(began), 5*time.Second)
	})
}

func TestYesChangesNothingIfReportsAreIncomplete(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Partitions: []int32{10}, Err: kerr.KafkaStorageError, Count: -1})
		fx.assertRefused(alterHeartbeat, exitUnreliablePlan, "some clients are missing")
		r := fx.runInteractive(strings.NewReader("yes\n"), strings.Fields(strings.TrimSuffix(alterHeartbeat, "--yes"))...)
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "some clients are missing")
	})
}

func TestMembersThatDoNotReportCountForMaxClients(t *testing.T) {
	for _, protocol := range []kgo.Opt{kgo.Balancers(kgo.RangeBalancer()), kgo.ServerSideBalancer()} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			for range 6 {
				cl, err := kgo.NewClient(append(fx.clientOpts, protocol, kgo.ClientID("orders"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))...)
				require.NoError(t, err)
				fx.Cleanup(cl.Close)
			}
			time.Sleep(time.Minute)
			fx.produceReports(newReport("one", nil))
			fx.assertRefused(alterHeartbeat+" --max-clients 5", exitFailed, "the change affects 6 clients")
			assert.Equal(t, exitOK, fx.runLine(alterHeartbeat+" --max-clients 6").code)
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
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			afterThePlan := &firstWriteHook{hook: func() { fx.mustRun(strings.Fields(other + " --yes")...) }}
			assert.Equal(t, exitUnreliablePlan, Run(fx.Context(), afterThePlan, io.Discard, strings.Fields(alterHeartbeat), fx.clientOpts...))
			assert.NotContains(t, fx.mustRun("history"), " 2000 ")
		})
	}
}

func TestAGuardStopsACanaryOfAnOversizedGroupEvenAtAPrompt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil), newReport("two", nil), newReport("three", nil))
		fx.mustRunLine(alterHeartbeat + " --percent 99 --dry-run")
		for _, percent := range []string{"1", "66"} {
			fx.assertRefused(alterHeartbeat+" --percent "+percent, exitFailed, "--force whole-group")
		}
		r := fx.runInteractive(strings.NewReader("yes\n"), "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2000", "--percent", "1")
		assert.Equal(t, exitFailed, r.code, r.err)
		assert.Contains(t, r.out, "a whole group: billing has 3 of the 3 clients")
		fx.mustRunLine(alterHeartbeat + " --percent 99")
		assert.Contains(t, fx.mustRunLine(alterHeartbeat+" --percent 66"), "a whole group", "a narrowing is a rollback")
	})
}

// shiftBrokersClock sets the brokers' clock ahead of the local clock.
func (fx *fixture) shiftBrokersClock(offset time.Duration) {
	fx.clockOffset = offset
	// The command reads the brokers' clock from DescribeQuorum, which kfake does not implement. Offer
	// the request, and answer it with a shifted time.
	intercept(fx, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response {
		resp := &kmsg.ApiVersionsResponse{Version: r.Version}
		v := kversion.V3_9_0()
		v.SetMaxKeyVersion(kmsg.DescribeQuorum.Int16(), 1)
		v.EachMaxKeyVersion(func(key, version int16) {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
		})
		return resp
	})
	intercept(fx, kmsg.DescribeQuorum, func(r *kmsg.DescribeQuorumRequest) kmsg.Response {
		voters := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{LastCaughtUpTimestamp: time.Now().Add(offset).UnixMilli()}}
		return &kmsg.DescribeQuorumResponse{Version: r.Version, Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{CurrentVoters: voters}}}}}
	})
}

func TestCommandsUseTheBrokersClock(t *testing.T) {
	for _, offset := range []time.Duration{-3 * time.Hour, 3 * time.Hour} {
		withCluster(t, func(fx *fixture) {
			fx.shiftBrokersClock(offset)
			fx.mustRun("setup", "--interval", "1m")
			fx.produceReports(newReport("one", nil))
			assert.Contains(t, fx.mustRun("clients"), "reporting")
			end := formatTime(time.Now().Add(offset + time.Hour + time.Minute))
			assert.Contains(t, fx.runLine("alter --client-id orders --set heartbeat.interval.ms=1000 --for 1h --yes").out, "Done.")
			assert.Contains(t, fx.runLine(alterHeartbeat+" --dry-run").out, "When a trial ends at "+end+", heartbeat.interval.ms of 1 client goes from 1000 to 2000.")
			time.Sleep(62 * time.Minute)
			assert.Contains(t, fx.mustRun("clients"), "0 clients")
			assert.Contains(t, fx.mustRun("history"), "ended")
		})
	}
}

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
