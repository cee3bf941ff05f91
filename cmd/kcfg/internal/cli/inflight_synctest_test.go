//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// sendSlowly produces a record that the broker answers after four seconds.
func (s sensor) sendSlowly() <-chan error {
	s.fx.kfake.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		s.fx.kfake.DropControl()
		s.fx.kfake.SleepControl(func() { time.Sleep(4 * time.Second) })
		return nil, nil, false
	})
	done := make(chan error, 1)
	s.Produce(s.fx.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 5000)}, func(_ *kgo.Record, err error) { done <- err })
	time.Sleep(time.Second)
	return done
}

func TestARejectionAfterTheUndoCountsInTheSecondTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const trial = alterSensor + "acks=all --for 1h"
		fx.mustRun("setup")
		s := fx.withOpts(kgo.RecordRetries(0)).newAcksSensor()
		s.follow(alterSensor+"acks=1", trial)
		require.NoError(fx, s.send(1))
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.NotEnoughReplicas, Count: -1})
		fx.mustRun(splitArgs("undo LAST --force violation --yes")...)
		done := s.sendSlowly()
		require.NoError(fx, s.Refresh(fx.Context()))
		require.ErrorIs(fx, <-done, kerr.NotEnoughReplicas)
		s.follow(trial)
		assert.False(fx, s.canConfirm())
	})
}

func TestARollbackCountsABatchThatWasAcceptedDuringTheTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		s := fx.newAcksSensor()
		s.follow(alterSensor + "acks=all")
		fx.mustRun(splitArgs(alterSensor + "acks=1 --for 1h --yes")...)
		done := s.sendSlowly()
		require.NoError(fx, s.Refresh(fx.Context()))
		require.NoError(fx, <-done)
		s.follow("undo LAST")
		assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1")
		assert.Equal(fx, "all", s.Status().Effective["acks"])
	})
}

func TestARollbackIgnoresARejectionThatHasExpired(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		s := fx.newAcksSensor()
		s.follow(alterSensor + "compression.type=lz4")
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.MessageTooLarge, Count: 1})
		require.Error(fx, s.send(5000))
		require.NoError(fx, s.send(5000))
		s.follow(alterSensor + "compression.type=zstd --for 1h")
		time.Sleep(10 * time.Minute)
		s.follow("undo LAST")
		assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1")
	})
}

func TestARollbackDoesNotBlameAProvenCodecForAnInvalidRecord(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		s := fx.newAcksSensor()
		s.follow(alterSensor + "compression.type=lz4")
		require.NoError(fx, s.send(5000))
		fx.mustRun(splitArgs(alterSensor + "compression.type=zstd --for 1h --yes")...)
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.InvalidRecord, Count: 1})
		done := s.sendSlowly()
		require.NoError(fx, s.Refresh(fx.Context()))
		require.ErrorIs(fx, <-done, kerr.InvalidRecord)
		s.follow("undo LAST")
		assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1")
	})
}
