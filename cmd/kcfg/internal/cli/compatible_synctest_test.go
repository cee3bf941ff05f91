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

// disableRequest makes the broker stop offering a request.
func (fx *fixture) disableRequest(missing kmsg.Key) {
	intercept(fx, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response {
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
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			require.Equal(t, exitOK, fx.runLine(alterHeartbeat).code)
			want := fx.mustRun("describe", "--entity-type", "users")
			if offered {
				intercept(fx, kmsg.DescribeClientQuotas, func(r *kmsg.DescribeClientQuotasRequest) kmsg.Response {
					return &kmsg.DescribeClientQuotasResponse{Version: r.Version, ErrorCode: kerr.UnsupportedVersion.Code}
				})
			} else {
				fx.disableRequest(kmsg.DescribeClientQuotas)
			}
			r := fx.runLine("describe --entity-type users")
			assert.Equal(t, exitOK, r.code, r.err)
			assert.Equal(t, want, r.out)
			assert.Contains(t, r.err, "quotas are not shown")
			assert.Equal(t, exitFailed, fx.runLine("describe --entity-type ips").code)
		})
	}
}

func TestSetupAndRestoreOfferReportsOnlyWithoutTransactions(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		file := filepath.Join(t.TempDir(), "overrides.yaml")
		require.NoError(t, os.WriteFile(file, []byte(fx.mustRun("describe", "--entity-type", "overrides", "-o", "yaml")), 0o600))
		require.NoError(t, fx.kfake.DeleteTopic("_kcfg_dynamic_configs"))
		fx.disableRequest(kmsg.EndTxn)
		for _, args := range [][]string{{"setup"}, {"restore", file, "--dry-run"}, {"restore", file, "--yes"}} {
			r := fx.run(args...)
			assert.Equal(t, exitFailed, r.code)
			assert.Regexp(t, "transactions.*--reports-only", r.err)
		}
		fx.mustRun("setup", "--topics-prefix", "kcfg.", "--reports-only")
	})
}
