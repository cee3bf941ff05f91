//go:build synctests

package cli

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestCommandsWorkOnAGrownOverridesTopic(t *testing.T) {
	const topic, export = "_kcfg_dynamic_configs", "describe --entity-type overrides --output yaml"
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		grown, err := kadm.NewClient(cl).UpdatePartitions(fx.Context(), 6, topic)
		require.NoError(fx, err)
		require.NoError(fx, grown.Error())

		fx.mustRunLine(alterHeartbeat + " --force unknown-target")
		for _, args := range []string{"setup", "setup --interval 1m", "suspend --dry-run", "suspend --yes", "resume --yes --output json"} {
			fx.mustRunLine(args)
		}

		exported := fx.mustRunLine(export)
		require.Contains(fx, exported, "heartbeat.interval.ms")
		fx.dropTopic(topic)
		fx.mustRun("restore", "--yes", fx.writeTempFile(exported))
		assert.Equal(fx, exported, fx.mustRunLine(export))
	})
}

func TestSetupRefusesSeveralPartitionsWithoutAHeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		require.NoError(fx, fx.kfake.CreateTopic("_kcfg_dynamic_configs", 3, nil))
		got := fx.run("setup")
		assert.Equal(fx, exitFailed, got.code)
		assert.Contains(fx, got.err, "it has 3 partitions instead of 1; delete it")
		assert.Equal(fx, 1, strings.Count(got.err, "\n"), "no warning precedes the error")
	})
}

func TestMessagesAboutReplicasDescribePartitionZeroOfTheOverridesTopic(t *testing.T) {
	const topic = "_kcfg_dynamic_configs"
	for name, tt := range map[string]struct {
		first, added []int32 // the replicas in sync
		warns        bool
	}{
		"only partition 0 lacks replicas": {[]int32{0}, []int32{0, 1, 2}, true},
		"partition 0 lacks more":          {[]int32{0}, []int32{0, 1}, true},
		"only the others lack replicas":   {[]int32{0, 1, 2}, []int32{0}, false},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.mustRunLine(alterHeartbeat + " --force unknown-target")
			fx.mustRunLine("alter -y --topic " + topic + " --set min.insync.replicas=2")
			replicas := []int32{0, 1, 2}
			fx.describeReplicas(0, map[string][]int32{topic: tt.first}, kmsg.MetadataResponseTopicPartition{Partition: 1, Replicas: replicas, ISR: tt.added})
			assert.Equal(fx, tt.warns, strings.Contains(fx.mustRunLine("undo --dry-run"), topic+" has 1 of 3 replicas in sync and needs 2"), name)

			var down atomic.Bool
			down.Store(true)
			fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
			assert.Equal(fx, tt.warns, strings.Contains(fx.runLine("undo LAST --yes").err, "replicas are missing: topic "+topic+" has 1 of 3"), name)
		})
	}
}
