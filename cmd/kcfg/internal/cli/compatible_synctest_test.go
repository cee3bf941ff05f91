//go:build synctests

package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// withoutRequest makes the broker stop offering a request.
func (w *world) withoutRequest(missing kmsg.Key) {
	answer(w, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response {
		resp := &kmsg.ApiVersionsResponse{Version: r.Version}
		kversion.V3_5_0().EachMaxKeyVersion(func(key, version int16) {
			if key != missing.Int16() {
				resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
			}
		})
		return resp
	})
}

func TestDescribeWorksWithoutTheQuotaAPI(t *testing.T) {
	for _, offered := range []bool{false, true} {
		inWorld(t, func(w *world) {
			w.ok("setup")
			w.report(aReport("one", nil))
			require.Equal(t, codeDone, w.line(aChange).code)
			want := w.ok("describe", "--entity-type", "users")
			if offered {
				answer(w, kmsg.DescribeClientQuotas, func(r *kmsg.DescribeClientQuotasRequest) kmsg.Response {
					return &kmsg.DescribeClientQuotasResponse{Version: r.Version, ErrorCode: kerr.UnsupportedVersion.Code}
				})
			} else {
				w.withoutRequest(kmsg.DescribeClientQuotas)
			}
			r := w.line("describe --entity-type users")
			assert.Equal(t, codeDone, r.code, r.err)
			assert.Equal(t, want, r.out)
			assert.Contains(t, r.err, "quotas are not shown")
			assert.Equal(t, codeFailed, w.line("describe --entity-type ips").code)
		})
	}
}

func TestSetupAndRestoreOfferReportsOnlyWithoutTransactions(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		file := filepath.Join(t.TempDir(), "overrides.yaml")
		require.NoError(t, os.WriteFile(file, []byte(w.ok("describe", "--entity-type", "overrides", "-o", "yaml")), 0o600))
		require.NoError(t, w.kfake.DeleteTopic("_kcfg_dynamic_configs"))
		w.withoutRequest(kmsg.EndTxn)
		for _, args := range [][]string{{"setup"}, {"restore", file, "--dry-run"}, {"restore", file, "--yes"}} {
			r := w.run(args...)
			assert.Equal(t, codeFailed, r.code)
			assert.Regexp(t, "transactions.*--reports-only", r.err)
		}
		w.ok("setup", "--topics-prefix", "kcfg.", "--reports-only")
	})
}
