//go:build synctests

package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestCompressionOverrideSupportsTrialGuardExportAndUndo(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		cl, err := client.New(w.clientOpts, client.Principal("alice"), client.AcceptOverrides(dynconfig.CompressionType))
		require.NoError(w, err)
		defer cl.Close()
		expect := func(codec string) {
			w.Helper()
			require.NoError(w, cl.Refresh(w.Context()))
			require.NoError(w, cl.ProduceSync(w.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			require.NoError(w, cl.Refresh(w.Context()))
			assert.Contains(w, w.mustRun("clients", "--where", `compression.type == "`+codec+`"`), "alice")
			w.mustRun("status")
		}
		const alter = "alter --user alice --yes --set compression.type="
		expect("snappy")
		assert.Contains(w, w.mustRun(splitArgs(alter+"zstd --for 1h")...), "Kafka 2.1")
		expect("zstd")
		w.mustRun("confirm", "--yes")
		file := filepath.Join(w.TempDir(), "overrides.yaml")
		require.NoError(w, os.WriteFile(file, []byte(w.mustRun(splitArgs("describe --entity-type overrides -o yaml")...)), 0o600))

		for _, codec := range []string{"lz4", "none"} {
			refused := w.run(splitArgs(alter + codec)...)
			assert.Equal(w, exitFailed, refused.code, codec)
			assert.Contains(w, refused.out, "MESSAGE_TOO_LARGE", codec)
		}
		w.mustRun(splitArgs(alter + "lz4 --force weaker-compression")...)
		expect("lz4")
		w.mustRun("undo", "--yes")
		expect("zstd")
		w.mustRun(splitArgs("alter --user alice --yes --delete compression.type")...)
		expect("snappy")
		w.mustRun("apply", file, "--yes")
		expect("zstd")
	})
}
