package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

const (
	raiseAcks       = "alter --user alice --client-id loaded --set acks=all --yes --force unknown-target"
	exportOverrides = "describe --entity-type overrides --output yaml"
)

func (s *scenario) export() (path string) {
	out, err := s.command(kafkatest.Admin, exportOverrides).Output()
	require.NoError(s, err)
	return s.writeFile("export.yaml", string(out))
}

func TestAWatchFailsIfAJobPrunesItsOverride(t *testing.T) {
	s := newScenario(t)
	s.runSetup("--interval 1h") // the producer stays pending
	var counter acksCounter
	s.startProducer(&counter)
	s.awaitOutput("clients", "1 client.")
	empty := s.export()

	var stderr strings.Builder
	watch := s.command(kafkatest.Bob, raiseAcks+" --watch --timeout 2m")
	watch.Stderr = &stderr
	require.NoError(t, watch.Start())
	s.awaitOutput("history", "acks")
	s.mustRun(kafkatest.Admin, "apply --prune --overwrite --yes --force unlisted-user,violation "+empty)
	require.EqualError(t, watch.Wait(), "exit status 4")
	assert.Regexp(t, "removed the override of acks for user alice, client-id loaded.*kcfg history", stderr.String())
	assert.Zero(t, counter.all.Load())
}

func TestAnOpenTransactionFailsAChangeAndBlocksTheNext(t *testing.T) {
	s := newScenario(t)
	s.runSetup("--interval 2s")
	var counter acksCounter
	s.startProducer(&counter)
	s.awaitOutput("clients", "1 client.")
	topic := s.name + "_kcfg_dynamic_configs"
	openTransaction := func(id string) *kgo.Client {
		cl, err := kgo.NewClient(append(s.clientOpts(kafkatest.Admin),
			kgo.TransactionalID(id), kgo.TransactionTimeout(5*time.Minute))...)
		require.NoError(t, err)
		t.Cleanup(cl.Close)
		require.NoError(t, cl.BeginTransaction())
		record := &kgo.Record{Topic: topic, Key: []byte("x"), Value: []byte("x")}
		require.NoError(t, cl.ProduceSync(t.Context(), record).FirstErr())
		return cl
	}
	openTransaction(topic) // as a killed command does
	s.mustRun(kafkatest.Bob, raiseAcks+" --watch")
	other := openTransaction(s.name)
	s.mustRun(kafkatest.Bob, raiseAcks)

	before := counter.other.Load()
	out, code := s.run(kafkatest.Bob, "suspend --yes")
	assert.Equal(t, 4, code)
	assert.Regexp(t, "the change is stored.*offset [0-9]+.*kafka-transactions.sh", out)
	for _, line := range []string{"suspend --yes", "resume --yes", "undo 2 --yes", "setup --interval 3s"} {
		out, code := s.run(kafkatest.Admin, line)
		assert.Equal(t, 4, code, line)
		assert.Contains(t, out, "nothing was written", line)
	}
	assert.Equal(t, before, counter.other.Load())

	require.NoError(t, other.EndTransaction(t.Context(), kgo.TryAbort))
	s.await("the suspension arrives", func() bool { return counter.other.Load() > before })
	assert.Equal(t, 1, strings.Count(s.mustRun(kafkatest.Bob, "history"), "overrides suspended"))
	assert.Contains(t, s.mustRun(kafkatest.Bob, "resume --yes --watch"), "acks=all: applied by 1 of 1")
}

func TestExpiringOverridesCauseAWarningWhoseAdviceWorks(t *testing.T) {
	const admin, warning = kafkatest.Admin, "cleanup.policy=delete"
	s := newScenario(t)
	s.runSetup("")
	topic := s.name + "_kcfg_dynamic_configs"
	s.mustRun(admin, raiseAcks)
	backup := s.export()
	// expire resets the policy with the old AlterConfigs, and deletes all records before those of a command.
	expire := func(line string) {
		ends, err := s.admin.ListEndOffsets(t.Context(), topic)
		require.NoError(t, err)
		s.mustRun(admin, line)
		oneDay := []kadm.AlterConfig{{Name: "retention.ms", Value: new("86400000")}}
		_, err = s.admin.AlterTopicConfigsState(t.Context(), oneDay, topic)
		require.NoError(t, err)
		for _, line := range []string{"status", exportOverrides, raiseAcks + " --dry-run"} {
			s.awaitOutput(line, warning)
		}
		s.await("the records are deleted", func() bool {
			deleted, err := s.admin.DeleteRecords(t.Context(), ends.Offsets())
			return err == nil && deleted.Error() == nil
		})
	}

	expire("setup --name renamed") // the header survives
	out, code := s.run(admin, "status")
	require.Equal(t, 2, code, out)
	require.NotContains(t, out, "acks=all")
	s.mustRun(admin, "setup")
	s.mustRun(admin, "apply --yes --force unknown-target "+backup)
	s.await("the warning ends", func() bool {
		out, _ := s.run(admin, "status")
		return strings.Contains(out, "acks=all") && !strings.Contains(out, warning)
	})

	expire(raiseAcks + " --set fetch.min.bytes=2")
	s.awaitOutput("status", warning)
	out, code = s.run(admin, "setup")
	assert.Equal(t, 2, code, out)
	_, err := s.admin.DeleteTopic(t.Context(), topic)
	require.NoError(t, err)
	s.await("the restore", func() bool { _, code := s.run(admin, "restore --yes "+backup); return code == 0 })
	s.awaitOutput("status", "acks=all")
}
