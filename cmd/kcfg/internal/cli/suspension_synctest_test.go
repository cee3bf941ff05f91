//go:build synctests

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSuspendIsQuickWithoutReports(t *testing.T) {
	const reports = "_kcfg_clients"
	fails := func(key kmsg.Key, err *kerr.Error) func(*fixture) {
		return func(fx *fixture) {
			fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: reports, Err: err, Count: -1})
		}
	}
	for name, breakReports := range map[string]func(*fixture){
		"missing":     func(fx *fixture) { fx.dropTopic(reports) },
		"hidden":      fails(kmsg.Metadata, kerr.TopicAuthorizationFailed),
		"unreadable":  fails(kmsg.Fetch, kerr.TopicAuthorizationFailed),
		"no metadata": fails(kmsg.Metadata, kerr.LeaderNotAvailable),
		"no leader":   fails(kmsg.ListOffsets, kerr.LeaderNotAvailable),
		"throttled": func(fx *fixture) {
			id := fx.kfake.TopicInfo(reports).TopicID
			fx.kfake.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				return &kmsg.FetchResponse{Version: r.GetVersion(), ThrottleMillis: 2000}, nil, r.(*kmsg.FetchRequest).Topics[0].TopicID == id
			})
		},
		"no response": func(fx *fixture) {
			fx.kfake.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				return nil, nil, r.(*kmsg.ListOffsetsRequest).Topics[0].Topic == reports
			})
		},
	} {
		for _, args := range []string{"suspend", "suspend --yes", "suspend --yes --timeout 2s"} {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup")
				fx.produceReports(newReport("one", nil))
				fx.mustRun(splitArgs(alterHeartbeat)...)
				breakReports(fx)
				start := time.Now()
				r := fx.runInteractive(strings.NewReader("yes\n"), splitArgs(args)...)
				assert.Equal(fx, exitOK, r.code, "%s: %s", name, r.err)
				assert.Contains(fx, r.err, "some clients are missing", name)
				assert.Less(fx, time.Since(start), 5*time.Second, name)
				assert.Contains(fx, fx.mustRun("history"), "suspended", name)
			})
		}
	}
}

func TestSuspendAndResumeWorkWithoutTheReportsTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRun(splitArgs("alter --user app --force unknown-target --set acks=all -y")...)
		fx.dropTopic("_kcfg_clients")
		for _, command := range []string{"suspend", "resume"} {
			assert.NotZero(fx, fx.run(command, "-y", "--max-clients", "9").code)
			r := fx.run(command, "-y")
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Contains(fx, r.out, "The plan is incomplete")
			assert.NotContains(fx, r.out, "No reporting client")
		}
		assert.Contains(fx, fx.mustRun("history"), "resumed")
	})
}
