//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
)

// closeFailingProducer calls failAndClose for a new producer of alice.
func (fx *fixture) closeFailingProducer() {
	fx.failAndClose(fx.newLeaderAckProducer(kgo.RecordRetries(3), kgo.ConsumeTopics("orders")))
}

// failAndClose makes the brokers reject a producer's record, and closes the producer.
func (fx *fixture) failAndClose(cl *client.Client) {
	id := fx.kfake.TopicInfo("orders").TopicID
	intercept(fx, kmsg.Produce, func(r *kmsg.ProduceRequest) kmsg.Response {
		if r.Topics[0].TopicID != id {
			return nil
		}
		partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.NotEnoughReplicas.Code}}
		return &kmsg.ProduceResponse{Version: r.Version, Topics: []kmsg.ProduceResponseTopic{{TopicID: id, Partitions: partitions}}}
	})
	time.Sleep(30 * time.Second) // for the first fetch
	require.Error(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	cl.Close()
}

func TestAClosedClientFailsStatusOnlyWhileItsValueIsStored(t *testing.T) {
	for rollback, again := range map[string]string{
		"alter --user alice --delete acks": "alter --user alice --set acks=all --force unknown-target",
		"suspend":                          "resume",
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.mustRunLine("alter --user alice --set acks=all --set fetch.min.bytes=2 --yes --force unknown-target")
			fx.closeFailingProducer()
			for _, wait := range []time.Duration{3 * time.Minute, 9 * time.Minute} { // a killed client is silent after 10
				time.Sleep(wait)
				fx.assertStatusSays(exitFailed, "1 failing: .*NOT_ENOUGH_REPLICAS; the client has closed")
			}
			assert.Regexp(fx, `orders .* closed`, fx.run("clients").out)

			start := time.Now()
			fx.assertPrints(exitOK, "alter --user alice --delete fetch.min.bytes --yes --watch", unconfirmed)
			fx.assertStatusSays(exitFailed, "1 failing")
			r := fx.runLine(rollback + " --yes --watch")
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Less(fx, time.Since(start), 10*time.Second, "no watch waits for the client")
			assert.Equal(fx, exitOK, fx.run("status").code)
			assert.Regexp(fx, `orders .* stopped`, fx.run("clients").out)

			fx.mustRunLine(again + " --yes")
			assert.NotContains(fx, fx.run("status").out, "failing", "the failure belongs to the earlier attempt")
		})
	}
}

func TestAClosedClientKeepsAFailingTrialFromBeingConfirmed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --for 2h --yes --force unknown-target")
		fx.closeFailingProducer()
		time.Sleep(12 * time.Minute)
		r := fx.runLine("confirm --user alice --yes")
		assert.NotZero(fx, r.code)
		assert.Contains(fx, r.err, "--force failing")
	})
}

func TestAClosedClientDoesNotVouchForItsOtherTrials(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		fx.mustRunLine("alter --user alice --set fetch.min.bytes=2 --for 2h --yes --force unknown-target")
		fx.closeFailingProducer()
		for _, wait := range []time.Duration{time.Minute, 11 * time.Minute} {
			time.Sleep(wait)
			r := fx.runLine("confirm --user alice --yes")
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.err, "silent-client")
			assert.Contains(fx, r.err, "untested-trial")
		}
	})
}

func TestAClientThatClosedBeforeATrialDoesNotBlockItsConfirmation(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		fx.closeFailingProducer()
		fx.newLeaderAckProducer(kgo.ConsumeTopics("orders"), kgo.ClientID("reader"))
		time.Sleep(time.Minute)
		fx.mustRunLine("alter --user alice --set fetch.min.bytes=2 --for 2h --yes")
		time.Sleep(7 * time.Minute)
		fx.mustRunLine("confirm --user alice --yes")
	})
}

func TestAClientThatClosedBeforeACanaryIsNoMemberOfIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user bob --set acks=all --yes --force unknown-target")
		fx.failAndClose(fx.newClientIn(1, "bob", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordRetries(3), kgo.ConsumeTopics("orders")))
		fx.newClientIn(0, "alice", kgo.ConsumeTopics("orders"))
		time.Sleep(time.Minute)
		fx.mustRunLine("alter --all-users --set fetch.min.bytes=2 --percent 30 --yes")
		time.Sleep(7 * time.Minute)
		fx.mustRunLine("confirm --yes")
	})
}

func TestAClosedClientStillFailsStatusAfterASetup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		fx.closeFailingProducer()
		time.Sleep(time.Minute)
		fx.mustRunLine("setup --name production")
		fx.assertStatusSays(exitFailed, "1 failing: .*the client has closed")
	})
}

func TestAClosedClientDoesNotBlockTheSetupOfALostTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		fx.closeFailingProducer()
		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(fx, exitOK, fx.run("setup").code)
	})
}
