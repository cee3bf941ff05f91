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

// answer has the broker ask f about each request of a kind. It goes on as usual after a nil.
func answer[R kmsg.Request](w *world, key kmsg.Key, f func(R) kmsg.Response) {
	w.kfake.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.kfake.KeepControl()
		resp := f(r.(R))
		return resp, nil, resp != nil
	})
}

// line runs the command with the words of a line.
func (w *world) line(args string) result { return w.run(strings.Fields(args)...) }

// refuses checks that a line ends with a code and a message, also as a dry run, and changes nothing.
func (w *world) refuses(args string, code int, message string) {
	w.Helper()
	before := w.ok("history")
	for _, args := range []string{args + " --dry-run", args} {
		r := w.line(args)
		assert.Equal(w, code, r.code, "%s: %s", args, r.err)
		assert.Contains(w, r.err, message, args)
	}
	assert.Equal(w, before, w.ok("history"))
}

const aChange = "alter --user alice --set heartbeat.interval.ms=2000 --yes"

func TestAThrottleCountsOnlyAgainstATimeoutThatWasGiven(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		w.report(aReport("one", nil))
		throttled := false
		answer(w, kmsg.Fetch, func(r *kmsg.FetchRequest) kmsg.Response {
			if throttled = !throttled; !throttled {
				return nil
			}
			return &kmsg.FetchResponse{Version: r.Version, ThrottleMillis: 8000}
		})
		began := time.Now()
		r := w.line("clients")
		assert.Equal(t, codeDone, r.code)
		assert.Contains(t, r.out, "1 client.")
		assert.Contains(t, r.err, "still waiting after 5s: a quota throttles")
		assert.Contains(t, r.err, "still waiting after 20s: a quota throttles")
		assert.Greater(t, time.Since(began), time.Minute)
		w.report(aReport("one", nil))
		assert.Equal(t, codeDone, w.line(aChange).code)
		began = time.Now()
		assert.Equal(t, codeTimedOut, w.line("clients --timeout 5s").code)
		assert.LessOrEqual(t, time.Since(began), 5*time.Second)
	})
}

func TestYesChangesNothingOnHalfAView(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		w.report(aReport("one", nil))
		w.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Partitions: []int32{10}, Err: kerr.KafkaStorageError, Count: -1})
		w.refuses(aChange, codeUnsure, "some clients are missing")
		r := w.asked(strings.NewReader("yes\n"), strings.Fields(strings.TrimSuffix(aChange, "--yes"))...)
		assert.Equal(t, codeDone, r.code, r.err)
		assert.Contains(t, r.err, "some clients are missing")
	})
}

func TestMembersThatDoNotReportCountForMaxClients(t *testing.T) {
	for _, protocol := range []kgo.Opt{kgo.Balancers(kgo.RangeBalancer()), kgo.ServerSideBalancer()} {
		inWorld(t, func(w *world) {
			w.ok("setup")
			for range 6 {
				cl, err := kgo.NewClient(append(w.connect, protocol, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))...)
				require.NoError(t, err)
				w.Cleanup(cl.Close)
			}
			time.Sleep(time.Minute)
			w.report(aReport("one", nil))
			w.refuses(aChange+" --max-clients 5", codeFailed, "the change affects 6 clients")
			assert.Equal(t, codeDone, w.line(aChange+" --max-clients 6").code)
		})
	}
}

// onWrite calls f before the first thing is printed.
type onWrite struct {
	sync.Once
	f func()
}

func (o *onWrite) Write(b []byte) (int, error) { o.Do(o.f); return len(b), nil }

func TestYesDoesNotOverwriteAnotherOperator(t *testing.T) {
	for _, other := range []string{"alter --user alice --set heartbeat.interval.ms=1000", "alter --client-id orders --set session.timeout.ms=9000"} {
		inWorld(t, func(w *world) {
			w.ok("setup")
			w.report(aReport("one", nil))
			afterThePlan := &onWrite{f: func() { w.ok(strings.Fields(other + " --yes")...) }}
			assert.Equal(t, codeUnsure, Run(w.Context(), afterThePlan, io.Discard, strings.Fields(aChange), w.connect...))
			assert.NotContains(t, w.ok("history"), " 2000 ")
		})
	}
}

func TestAWholeGroupIsNoTenth(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		w.report(aReport("one", nil), aReport("two", nil), aReport("three", nil))
		for _, percent := range []string{"1", "66"} {
			w.refuses(aChange+" --percent "+percent, codeFailed, "a whole group: billing has 3 of the 3 clients")
		}
		r := w.asked(strings.NewReader("yes\n"), "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2000", "--percent", "1")
		assert.Equal(t, codeDone, r.code, r.err)
		assert.Contains(t, r.out, "a whole group")
	})
}

func TestTheClockOfTheBrokersDecides(t *testing.T) {
	for _, ahead := range []time.Duration{-3 * time.Hour, 3 * time.Hour} {
		inWorld(t, func(w *world) {
			answer(w, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response { // kfake has no quorum
				resp := &kmsg.ApiVersionsResponse{Version: r.Version}
				v := kversion.V3_9_0()
				v.SetMaxKeyVersion(kmsg.DescribeQuorum.Int16(), 1)
				v.EachMaxKeyVersion(func(key, version int16) {
					resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
				})
				return resp
			})
			answer(w, kmsg.DescribeQuorum, func(r *kmsg.DescribeQuorumRequest) kmsg.Response {
				voters := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{LastCaughtUpTimestamp: time.Now().Add(ahead).UnixMilli()}}
				return &kmsg.DescribeQuorumResponse{Version: r.Version, Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{CurrentVoters: voters}}}}}
			})
			w.ok("setup", "--interval", "1m")
			w.ahead = ahead
			w.report(aReport("one", nil))
			assert.Contains(t, w.ok("clients"), "reporting")
			end := moment(time.Now().Add(ahead + time.Hour + time.Minute))
			assert.Contains(t, w.line("alter --client-id orders --set heartbeat.interval.ms=1000 --for 1h --yes").out, "Done.")
			assert.Contains(t, w.line(aChange+" --dry-run").out, "When a trial ends at "+end+", heartbeat.interval.ms of 1 client goes from 1000 to 2000.")
			time.Sleep(62 * time.Minute)
			assert.Contains(t, w.ok("clients"), "0 clients")
			assert.Contains(t, w.ok("history"), "ended")
		})
	}
}

func TestAPrincipalHasOneSpelling(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		w.report(aReport("one", nil))
		w.line(aChange)
		for _, args := range []string{"clients --user ", "status --user ", "describe --entity-type users --entity-name ", "acls --operator ", "setup --application "} {
			assert.Contains(t, w.line(args+"alice").out, "alice")
			assert.Equal(t, w.line(args+"alice"), w.line(args+"User:alice"), args)
			assert.Equal(t, codeUsage, w.line(args+"user:alice").code, args)
		}
	})
}
