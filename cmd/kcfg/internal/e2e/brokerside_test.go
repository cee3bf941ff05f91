package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
)

// testBrokerSide changes nothing that the other tests on the broker use.
func (b *broker) testBrokerSide(t *testing.T) {
	t.Parallel()
	configs := map[string]*string{"cleanup.policy": new("compact,delete"), "min.compaction.lag.ms": new("86400000")}
	_, err := kadm.NewClient(b.kafka).CreateTopic(t.Context(), 1, 1, configs, "ledger")
	require.NoError(t, err)
	require.NoError(t, b.AwaitTopic(t.Context(), "ledger"))
	const blocked = "Blocked unless you add --force deletes-records: "
	for _, step := range []struct {
		line string
		code int
		want string
	}{
		{"--alter --topic ledger --add-config retention.ms=6m", 2, blocked + "retention.ms of topic ledger falls"},
		{"alter -y --topic ledger --set retention.ms=7D", 1, "the units are"},
		{"alter -y --topic ledger --set min.compaction.lag.ms=1h", 2, blocked + "min.compaction.lag.ms of topic ledger falls from 86400000"},
		{"alter -y --topic ledger --delete min.compaction.lag.ms", 2, blocked + "min.compaction.lag.ms of topic ledger falls from 86400000 (1d) to 0"},
		{"alter -y --topic ledger --set min.compaction.lag.ms=2d", 0, "it will meet the guard"},
		{"alter --dry-run --topic ledger --set leader.replication.throttled.replicas=0:1", 0, `  "" [inherited]  0:1`},
		{"alter -y --client-id ledger --set producer_byte_rate=52428800", 0, "Completed"},
		{"alter --dry-run --user-defaults --set producer_byte_rate=1048576", 0, "producer_byte_rate=52428800 of client-id ledger, which stops applying"},
	} {
		cmd := exec.CommandContext(t.Context(), *kcfgPath, strings.Fields(step.line)...)
		cmd.Env = append(cmd.Environ(), "KCFG_BOOTSTRAP_SERVER="+b.Addrs()[0])
		out, _ := cmd.CombinedOutput()
		assert.Equal(t, step.code, cmd.ProcessState.ExitCode(), "%s: %s", step.line, out)
		assert.Contains(t, string(out), step.want, step.line)
	}
}
