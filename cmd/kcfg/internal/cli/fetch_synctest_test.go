//go:build synctests

package cli

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// withSuspendedOverride calls fn with a cluster that has a name, an interval, a report and a suspended override.
func withSuspendedOverride(t *testing.T, fn func(*fixture, *fakebroker.Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		b, err := fakebroker.New(fakebroker.Listen(network.Listen))
		require.NoError(t, err)
		t.Cleanup(b.Close)
		fx := &fixture{T: t, kfake: b.Kfake(), clientOpts: []kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(network.DialContext)}}
		fx.mustRunLine("setup --name production --interval 1m")
		fx.produceReports(newReport("a", nil))
		fx.mustRunLine(alterHeartbeat)
		fx.mustRunLine("suspend --yes")
		fn(fx, b)
	})
}

// editFetches passes the partition of each Fetch response to edit.
func editFetches(b *fakebroker.Cluster, edit func(*kmsg.FetchResponseTopicPartition)) {
	b.Script(fakebroker.Fault{Keys: []int16{kmsg.Fetch.Int16()}, Count: -1, Edit: func(_ kmsg.Request, resp kmsg.Response) {
		edit(&resp.(*kmsg.FetchResponse).Topics[0].Partitions[0])
	}})
}

func TestRedirectedCommandsNameTheSelectorAndChangeNothing(t *testing.T) {
	withSuspendedOverride(t, func(fx *fixture, b *fakebroker.Cluster) {
		exported, history := fx.runLine(exportOverrides).out, fx.mustRunLine("history")
		require.Contains(fx, exported, "suspension:")
		editFetches(b, func(p *kmsg.FetchResponseTopicPartition) {
			p.RecordBatches = nil
			p.PreferredReadReplica = 1
		})
		for _, line := range []string{
			"status", "clients", "history", exportOverrides, alterHeartbeat, "suspend --yes", "resume --yes",
			"setup", "setup --interval 2m", "restore --yes " + fx.writeTempFile(exported),
		} {
			r := fx.runLine(line)
			assert.Equal(fx, exitFailed, r.code, line)
			assert.Contains(fx, r.err, "replica.selector.class", line)
			assert.NotRegexp(fx, `kcfg (setup|restore)`, r.out+r.err, line)
		}
		b.ClearScript()
		assert.Equal(fx, exported, fx.runLine(exportOverrides).out)
		assert.Equal(fx, history, fx.mustRunLine("history"))
	})
}

func TestCommandsPrintTheSameAfterADamagedResponse(t *testing.T) {
	for line, word := range map[string]string{exportOverrides: "heartbeat.interval.ms", "history": "production", "clients": "host-1"} {
		withSuspendedOverride(t, func(fx *fixture, b *fakebroker.Cluster) {
			want := fx.runLine(line)
			require.Equal(fx, exitOK, want.code, want.err)
			var wasDamaged atomic.Bool
			editFetches(b, func(p *kmsg.FetchResponseTopicPartition) {
				if i := bytes.Index(p.RecordBatches, []byte(word)); i >= 0 && !wasDamaged.Swap(true) {
					p.RecordBatches = bytes.Clone(p.RecordBatches)
					p.RecordBatches[i] ^= 1
				}
			})
			assert.Equal(fx, want, fx.runLine(line), line)
			assert.True(fx, wasDamaged.Load(), line)
		})
	}
}
