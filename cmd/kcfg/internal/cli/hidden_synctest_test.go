//go:build synctests

package cli

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// openTransaction writes records of half a Fetch each to the overrides topic, and leaves their transaction open.
func (fx *fixture) openTransaction(id string, records int) (abort func()) {
	cl, err := kgo.NewClient(append(fx.clientOpts, kgo.TransactionalID(id),
		kgo.TransactionTimeout(10*time.Minute), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.BeginTransaction())
	for range records {
		r := &kgo.Record{Topic: "_kcfg_dynamic_configs", Key: []byte("x"), Value: make([]byte, 1<<19)}
		require.NoError(fx, cl.ProduceSync(fx.Context(), r).FirstErr())
	}
	return func() { require.NoError(fx, cl.EndTransaction(fx.Context(), kgo.TryAbort)) }
}

func TestAHiddenChangeFailsAndBlocksEveryWrite(t *testing.T) {
	for _, line := range []string{
		setAcksAll + " -y", setAcksAll + " -y --set producer_byte_rate=1000000", "suspend -y", "setup --interval 2m",
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(producerReport("one", nil))
			abort := fx.openTransaction("other", 3)
			var requests atomic.Int32
			intercept(fx, kmsg.ListOffsets, func(*kmsg.ListOffsetsRequest) kmsg.Response { requests.Add(1); return nil })
			began := time.Now()
			r := fx.runLine(line)
			assert.Equal(fx, exitTimedOut, r.code, line)
			assert.Regexp(fx, "the change is stored.*offset 2 .*kafka-transactions.sh", r.err)
			assert.NotContains(fx, r.out, "Done")
			assert.InDelta(fx, 5, time.Since(began).Seconds(), 0.5)
			assert.Less(fx, requests.Load(), int32(150))

			end := fx.kfake.PartitionInfo("_kcfg_dynamic_configs", 0).HighWatermark
			file := fx.writeTempFile(emptyBackup)
			for _, next := range []string{
				line, "resume -y", "undo LAST -y", "confirm -y", "setup", "apply -y " + file, "restore -y " + file,
			} {
				r := fx.runLine(next)
				assert.Equal(fx, exitTimedOut, r.code, next)
				assert.Regexp(fx, "nothing was written.*offset 2 .*kafka-transactions.sh", r.err, next)
			}
			abort()
			fx.runLine(line)
			fx.mustRun("setup")
			newEnd := fx.kfake.PartitionInfo("_kcfg_dynamic_configs", 0).HighWatermark
			assert.Equal(fx, end+1, newEnd, "only the abort marker follows")
		})
	}
}

func TestAChangeThatIsHiddenAtThePromptAlsoBlocksTheQuota(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", nil))
		fx.openTransaction("other", 1)
		in, operator := io.Pipe()
		go func() {
			time.Sleep(time.Second)
			fx.runLine("suspend -y")
			_, _ = io.WriteString(operator, "yes\n")
		}()
		r := fx.runInteractive(in, strings.Fields(setAcksAll+" --set producer_byte_rate=1000000")...)
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.err, "nothing was written")
		assert.NotContains(fx, fx.mustRunLine("describe --user alice"), "producer_byte_rate")
	})
}

func TestAWriterThatReadBeforeAHiddenChangeWritesNothing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.openTransaction("other", 1)
		var hasPaused atomic.Bool
		intercept(fx, kmsg.InitProducerID, func(*kmsg.InitProducerIDRequest) kmsg.Response {
			if !hasPaused.Swap(true) {
				fx.kfake.SleepControl(func() { time.Sleep(3 * time.Second) })
			}
			return nil
		})
		slow := fx.start(setAcksAll + unguarded)
		time.Sleep(time.Second)
		assert.Contains(fx, fx.runLine("suspend -y").err, "the change is stored")
		assert.Contains(fx, (<-slow).err, "nothing was written")
	})
}

func TestAReadStaysStaleIfTheTransactionEndsDuringTheCheck(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		abort := fx.openTransaction("other", 1)
		fx.runLine("suspend -y")
		var hasAborted atomic.Bool
		intercept(fx, kmsg.Fetch, func(req *kmsg.FetchRequest) kmsg.Response {
			if req.IsolationLevel == 0 && !hasAborted.Swap(true) {
				fx.kfake.SleepControl(abort)
			}
			return nil
		})
		assert.Equal(fx, exitTimedOut, fx.runLine("resume -y").code)
		assert.Contains(fx, fx.mustRunLine("resume -y"), "Done")
	})
}

func TestATransactionThatHidesNoChangeFailsNothing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.openTransaction("_kcfg_dynamic_configs", 1) // as a killed command does
		fx.mustRunLine(setAcksAll + unguarded)

		abort := fx.openTransaction("other", 1)
		fx.openTransaction("aborted", 1)()
		fx.openTransaction("_kcfg_dynamic_configs", 1)
		assert.Contains(fx, fx.mustRunLine(setAcksAll+unguarded), "nothing to change")
		result := fx.start("suspend -y")
		time.Sleep(4 * time.Second)
		abort()
		assert.Equal(fx, exitOK, (<-result).code)
	})
}

func TestASlowMarkerOrANewLeaderAfterTheCommitIsSuccess(t *testing.T) {
	for _, answer := range []kmsg.ListOffsetsResponseTopicPartition{
		{Offset: 2},
		{ErrorCode: kerr.NotLeaderForPartition.Code},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			var hasCommitted atomic.Bool
			intercept(fx, kmsg.EndTxn, func(*kmsg.EndTxnRequest) kmsg.Response { hasCommitted.Store(true); return nil })
			intercept(fx, kmsg.ListOffsets, func(req *kmsg.ListOffsetsRequest) kmsg.Response {
				if !hasCommitted.Load() {
					return nil
				}
				resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
				partitions := []kmsg.ListOffsetsResponseTopicPartition{answer}
				resp.Topics = []kmsg.ListOffsetsResponseTopic{{Partitions: partitions}}
				return resp
			})
			r := fx.runLine(setAcksAll + unguarded)
			assert.Equal(fx, exitOK, r.code, r.err)
		})
	}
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
