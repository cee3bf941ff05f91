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
		return func(w *fixture) {
			w.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: reports, Err: err, Count: -1})
		}
	}
	for name, breakReports := range map[string]func(*fixture){
		"missing":     func(w *fixture) { w.dropTopic(reports) },
		"hidden":      fails(kmsg.Metadata, kerr.TopicAuthorizationFailed),
		"unreadable":  fails(kmsg.Fetch, kerr.TopicAuthorizationFailed),
		"no metadata": fails(kmsg.Metadata, kerr.LeaderNotAvailable),
		"no leader":   fails(kmsg.ListOffsets, kerr.LeaderNotAvailable),
		"throttled": func(w *fixture) {
			id := w.kfake.TopicInfo(reports).TopicID
			w.kfake.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				w.kfake.KeepControl()
				return &kmsg.FetchResponse{Version: r.GetVersion(), ThrottleMillis: 2000}, nil, r.(*kmsg.FetchRequest).Topics[0].TopicID == id
			})
		},
		"no response": func(w *fixture) {
			w.kfake.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				w.kfake.KeepControl()
				return nil, nil, r.(*kmsg.ListOffsetsRequest).Topics[0].Topic == reports
			})
		},
	} {
		for _, args := range []string{"suspend", "suspend --yes", "suspend --yes --timeout 2s"} {
			withCluster(t, func(w *fixture) {
				w.mustRun("setup")
				w.produceReports(newReport("one", nil))
				w.mustRun(splitArgs(alterHeartbeat)...)
				breakReports(w)
				start := time.Now()
				r := w.runInteractive(strings.NewReader("yes\n"), splitArgs(args)...)
				assert.Equal(w, exitOK, r.code, "%s: %s", name, r.err)
				assert.Contains(w, r.err, "some clients are missing", name)
				assert.Less(w, time.Since(start), 5*time.Second, name)
				assert.Contains(w, w.mustRun("history"), "suspended", name)
			})
		}
	}
}

func TestSuspendAndResumeWorkWithoutTheReportsTopic(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.mustRun(splitArgs("alter --user app --force unknown-target --set acks=all -y")...)
		w.dropTopic("_kcfg_clients")
		for _, command := range []string{"suspend", "resume"} {
			assert.NotZero(w, w.run(command, "-y", "--max-clients", "9").code)
			r := w.run(command, "-y")
			assert.Equal(w, exitOK, r.code, r.err)
			assert.Contains(w, r.out, "The plan is incomplete")
			assert.NotContains(w, r.out, "No reporting client")
		}
		assert.Contains(w, w.mustRun("history"), "resumed")
	})
}
