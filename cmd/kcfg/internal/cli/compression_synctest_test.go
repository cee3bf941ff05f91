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

func TestACodecIsTriedGuardedExportedAndRolledBack(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		cl, err := client.New(w.connect, client.Principal("alice"), client.AcceptOverrides(dynconfig.CompressionType))
		require.NoError(w, err)
		defer cl.Close()
		expect := func(codec string) {
			w.Helper()
			require.NoError(w, cl.Refresh(w.Context()))
			require.NoError(w, cl.ProduceSync(w.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			require.NoError(w, cl.Refresh(w.Context()))
			assert.Contains(w, w.ok("clients", "--where", `compression.type == "`+codec+`"`), "alice")
			w.ok("status")
		}
		const alter = "alter --user alice --yes --set compression.type="
		expect("snappy")
		assert.Contains(w, w.ok(words(alter+"zstd --for 1h")...), "Kafka 2.1")
		expect("zstd")
		w.ok("confirm", "--yes")
		file := filepath.Join(w.TempDir(), "overrides.yaml")
		require.NoError(w, os.WriteFile(file, []byte(w.ok(words("describe --entity-type overrides -o yaml")...)), 0o600))

		for _, codec := range []string{"lz4", "none"} {
			refused := w.run(words(alter + codec)...)
			assert.Equal(w, codeFailed, refused.code, codec)
			assert.Contains(w, refused.out, "MESSAGE_TOO_LARGE", codec)
		}
		w.ok(words(alter + "lz4 --force weaker-compression")...)
		expect("lz4")
		w.ok("undo", "--yes")
		expect("zstd")
		w.ok(words("alter --user alice --yes --delete compression.type")...)
		expect("snappy")
		w.ok("apply", file, "--yes")
		expect("zstd")
	})
}
