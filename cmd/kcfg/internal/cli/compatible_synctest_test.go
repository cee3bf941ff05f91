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
func (w *fixture) withoutRequest(missing kmsg.Key) {
	intercept(w, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response {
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
		withCluster(t, func(w *fixture) {
			w.mustRun("setup")
			w.produceReports(newReport("one", nil))
			require.Equal(t, exitOK, w.runLine(alterHeartbeat).code)
			want := w.mustRun("describe", "--entity-type", "users")
			if offered {
				intercept(w, kmsg.DescribeClientQuotas, func(r *kmsg.DescribeClientQuotasRequest) kmsg.Response {
					return &kmsg.DescribeClientQuotasResponse{Version: r.Version, ErrorCode: kerr.UnsupportedVersion.Code}
				})
			} else {
				w.withoutRequest(kmsg.DescribeClientQuotas)
			}
			r := w.runLine("describe --entity-type users")
			assert.Equal(t, exitOK, r.code, r.err)
			assert.Equal(t, want, r.out)
			assert.Contains(t, r.err, "quotas are not shown")
			assert.Equal(t, exitFailed, w.runLine("describe --entity-type ips").code)
		})
	}
}

func TestSetupAndRestoreOfferReportsOnlyWithoutTransactions(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		file := filepath.Join(t.TempDir(), "overrides.yaml")
		require.NoError(t, os.WriteFile(file, []byte(w.mustRun("describe", "--entity-type", "overrides", "-o", "yaml")), 0o600))
		require.NoError(t, w.kfake.DeleteTopic("_kcfg_dynamic_configs"))
		w.withoutRequest(kmsg.EndTxn)
		for _, args := range [][]string{{"setup"}, {"restore", file, "--dry-run"}, {"restore", file, "--yes"}} {
			r := w.run(args...)
			assert.Equal(t, exitFailed, r.code)
			assert.Regexp(t, "transactions.*--reports-only", r.err)
		}
		w.mustRun("setup", "--topics-prefix", "kcfg.", "--reports-only")
	})
}
