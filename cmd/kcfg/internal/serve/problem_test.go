package serve

import (
	"crypto/tls"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

func TestEveryPageShowsProblemsAndSuspensions(t *testing.T) {
	reader := newSmallReader(t)
	began := time.Date(2026, 12, 1, 3, 4, 0, 0, time.UTC)
	tm := reader.teams[0]
	reader.logProblem = func(string) {}
	tm.overrides.Suspension = &admin.Suspension{By: "night-shift", At: began, Reason: "is it us"}
	tm.update(admin.Reports{}, admin.Overrides{}, io.EOF, reader.rules, began.Add(time.Minute))
	for err, words := range map[error]string{
		kerr.SaslAuthenticationFailed:                  "Authentication to the brokers failed",
		kerr.LeaderNotAvailable:                        "A broker is down",
		kerr.FencedLeaderEpoch:                         "has a new leader",
		kerr.UnknownLeaderEpoch:                        "has a new leader",
		new(cfgerrors.NotSetUpError):                   "Run &#34;kcfg setup&#34;",
		&connect.CredentialsError{}:                    "cannot obtain a token",
		&tls.CertificateVerificationError{Err: io.EOF}: "A certificate",
	} {
		tm.update(admin.Reports{}, admin.Overrides{}, err, reader.rules, time.Now())
		reader.rebuildModel(t.Context())
		h := newHandler(reader)
		for _, r := range routes {
			if r.template != "" {
				assert.Regexp(t, "(?s)"+words+".*Since 2026-12-01 03:05 UTC.*suspended.*night-shift at 2026-12-01 03:04.*is it us", get(t, h, r.Path).Body.String(), r.Path)
			}
		}
		assert.Contains(t, get(t, h, "/api/overview").Body.String(), `"by":"night-shift"`)
	}
}

func TestTheBannerNamesAnIllegalPrefix(t *testing.T) {
	assert.Contains(t, explain(control.CheckTopicNames("team/a._kcfg_clients"), "the reports"), "--topics-prefix")
}
