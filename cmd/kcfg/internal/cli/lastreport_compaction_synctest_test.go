//go:build synctests

package cli

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// These tests show that real clients leave the reports by which a merge is checked, long after its trial has ended.

const (
	trialOfAcksAll = "alter --user alice --set acks=all -y --for 20m"
	mergedAcksAll  = "{user: alice, key: acks, value: all}"
)

// compactsOnRequest keeps kfake's cleaner from running by itself.
var compactsOnRequest = kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "31536000000"})

// compactReportsAfter lets some time pass, and compacts. The last batch of a partition is never compacted, so it adds one to each.
func (fx *fixture) compactReportsAfter(d time.Duration) {
	time.Sleep(d)
	cl, err := kgo.NewClient(fx.withOpts(kgo.RecordPartitioner(kgo.ManualPartitioner())).clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	for _, p := range fx.kfake.PartitionInfos("_kcfg_clients") {
		tombstone := &kgo.Record{Topic: "_kcfg_clients", Partition: p.Partition, Key: []byte(rand.Text())}
		require.NoError(fx, cl.ProduceSync(fx.Context(), tombstone).FirstErr())
	}
	fx.kfake.Compact()
}

// startProcess starts a producer in a new process on this host, and waits until it has sent a record with its overrides.
func (fx *fixture) startProcess() *client.Client {
	time.Sleep(2 * time.Second)
	timex.RestartProcess()
	cl := fx.newLeaderAckProducer()
	require.NoError(fx, cl.WaitForOverrides(fx.Context()))
	fx.repeat(func() { cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}) })
	time.Sleep(3 * time.Minute)
	return cl
}

func TestARestartDuringATrialStillRefusesItsValueAfterCompaction(t *testing.T) {
	for isRestarted, code := range map[bool]int{true: exitFailed, false: exitOK} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup --interval 1m")
			pod := fx.startProcess()
			fx.mustRunLine(trialOfAcksAll)
			time.Sleep(3 * time.Minute)
			if isRestarted {
				pod.Close()
				pod = fx.startProcess()
			}
			time.Sleep(30 * time.Minute)
			pod.Close()
			fx.startProcess().Close() // its copy replaces the application's last run
			fx.compactReportsAfter(2 * time.Hour)
			fx.assertExit(fx.mergeOf(mergedAcksAll), code, "")
		}, compactsOnRequest)
	}
}

func TestANewLeaderDuringAHealthyTrialDoesNotRefuseItsValueADayLater(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		pod := fx.startProcess()
		fx.mustRunLine(trialOfAcksAll)
		time.Sleep(3 * time.Minute)
		node, _, err := fx.kfake.AddNode(-1, 1)
		require.NoError(fx, err)
		for _, p := range fx.kfake.PartitionInfos("_kcfg_clients") {
			require.NoError(fx, fx.kfake.MoveTopicPartition("_kcfg_clients", p.Partition, node))
		}
		time.Sleep(30 * time.Minute)
		pod.Close()
		fx.compactReportsAfter(2 * time.Hour)
		fx.compactReportsAfter(25 * time.Hour)
		fx.assertExit(fx.mergeOf(mergedAcksAll), exitOK, "")
	}, compactsOnRequest)
}
