package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// This test takes real time, because the example connects over TCP.
func TestARejectedReceiptCommitsNoOrder(t *testing.T) {
	kafka := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "receipts"))
	defer kafka.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka.ListenAddrs()...), kgo.ConsumeTopics("receipts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, cl.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("order 1")}).FirstErr())

	kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "receipts", Err: kerr.InvalidRecord, Count: 1})
	err = runUntilCommit(ctx, kafka)
	require.False(t, isOrderCommitted(kafka), "the order is committed without its receipt")
	require.ErrorIs(t, err, kerr.InvalidRecord)

	// The broker accepts the receipt now, so a restart processes the same order.
	err = runUntilCommit(ctx, kafka)
	require.True(t, isOrderCommitted(kafka), "the example ended with: %v", err)
	receipts := cl.PollFetches(ctx).Records()
	require.Len(t, receipts, 1)
	assert.Equal(t, "receipt for order 1", string(receipts[0].Value))
}

// runUntilCommit runs the example until it fails, or has committed an order.
func runUntilCommit(ctx context.Context, kafka *kfake.Cluster) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error)
	go func() { done <- run(ctx, kafka.ListenAddrs()[0]) }()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(10 * time.Millisecond):
			if isOrderCommitted(kafka) {
				cancel()
			}
		}
	}
}

func isOrderCommitted(kafka *kfake.Cluster) bool {
	group := kafka.GroupInfo("receipts")
	return group != nil && group.Commits["orders"][0].Offset > 0
}
