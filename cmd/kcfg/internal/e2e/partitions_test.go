package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

func TestChangesReachAProducerAfterTheOverridesTopicHasGrown(t *testing.T) {
	s := newScenario(t)
	s.runSetup("--interval 2s")
	var counter acksCounter
	s.startProducer(&counter)
	s.awaitOutput("clients", "1 client.")

	topic := s.name + "_kcfg_dynamic_configs"
	grown, err := s.admin.UpdatePartitions(t.Context(), 6, topic)
	require.NoError(t, err)
	require.NoError(t, grown.Error())
	var ends kadm.ListedOffsets
	listEnds := func() bool {
		ends, err = s.admin.ListEndOffsets(t.Context(), topic)
		return err == nil && ends.Error() == nil && len(ends[topic]) == 6
	}
	s.await("the added partitions have leaders", listEnds)

	var out string
	for _, step := range []struct {
		line     string
		wantsAll bool
	}{
		{"alter --client-id loaded --set acks=all", true},
		{"alter --client-id loaded --set acks=1 --for 1h --force violation", false},
		{"undo ID", true},
		{"suspend", false},
		{"resume", true},
	} {
		out = s.mustRun(kafkatest.Bob, withPrintedID(step.line, out)+" --yes --watch --timeout 2m")
		wanted, unwanted := &counter.all, &counter.other
		if !step.wantsAll {
			wanted, unwanted = unwanted, wanted
		}
		sent, unwantedBefore := wanted.Load(), unwanted.Load()
		s.await("requests after "+step.line, func() bool { return wanted.Load() > sent+10 })
		assert.Equal(t, unwantedBefore, unwanted.Load(), "requests with the previous acks after %s", step.line)
	}

	s.await("the end offsets", listEnds)
	ends.Each(func(end kadm.ListedOffset) {
		assert.Equal(t, end.Partition == 0, end.Offset > 0, "partition %d", end.Partition)
	})
}
