//go:build synctests

package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// keepHeaders stops kfake from removing earlier headers, which it does despite min.compaction.lag.ms.
func keepHeaders() kfake.Opt {
	return kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "999999999"})
}

// hiddenUntil returns until when the guard hidden-clients says that clients can be missing.
func (fx *fixture) hiddenUntil(r runResult) time.Time {
	match := regexp.MustCompile(`could miss running clients for (\w+)`).FindStringSubmatch(r.err)
	require.NotNil(fx, match, r.err)
	d, err := time.ParseDuration(match[1])
	require.NoError(fx, err)
	return time.Now().Add(d)
}

func TestAWatchWaitsForAClientThatHasMissedTwoIntervals(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 30m")
		slow := producerReport("slow", func(r *pushconfig.Report) { r.IntervalMillis = 30 * 60_000 })
		fx.produceReports(slow)
		time.Sleep(10 * time.Minute)
		fx.mustRunLine("setup --interval 1m")
		fx.mustRunLine("setup --interval 30s")
		fx.produceReports(producerReport("quick", nil))
		watch := fx.start("alter --user alice --set acks=all --yes --watch --timeout 1m")
		time.Sleep(5 * time.Second)
		fx.produceReports(producerReport("quick", withAcksAll("")))
		r := <-watch
		assert.Equal(fx, exitTimedOut, r.code, r.err)
		assert.Contains(fx, r.out, "applied by 1 of 2 clients")
	}, keepHeaders())
}

func TestSetupRefusesIfALiveClientsIntervalExceedsTheNewRetention(t *testing.T) {
	const h = time.Hour
	onlyReports := func(r *pushconfig.Report) { r.Accepts = nil }
	for name, test := range map[string]struct {
		from, to, age time.Duration
		modify        func(*pushconfig.Report)
		want          time.Duration // for how long clients would be hidden
	}{
		"above the hour":       {from: 2 * h, to: 5 * time.Minute, want: 2 * h},
		"exactly the hour":     {from: h, to: 5 * time.Minute},
		"above four intervals": {from: 24 * h, to: 2 * h, want: 24 * h},
		"four intervals":       {from: 8 * h, to: 2 * h},
		"lengthened":           {from: 2 * h, to: 24 * h},
		"overdue":              {from: 2 * h, to: 5 * time.Minute, age: 3 * h, want: 2 * h},
		"silent":               {from: 2 * h, to: 5 * time.Minute, age: 5 * h},
		"only reports":         {from: 2 * h, to: 5 * time.Minute, modify: onlyReports, want: 3 * h},
		"overrides are off":    {from: 2 * h, to: 5 * time.Minute, modify: func(r *pushconfig.Report) { r.PollProblem = "off" }, want: 3 * h},
		"never read it":        {from: 2 * h, to: 5 * time.Minute, modify: func(r *pushconfig.Report) { r.IntervalMillis = 300_000 }},
		"an absurd interval":   {from: 2 * h, to: 5 * time.Minute, modify: func(r *pushconfig.Report) { r.IntervalMillis = 1e12 }, want: 24 * h},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup", "--interval", test.from.String())
				report := producerReport("one", func(r *pushconfig.Report) { r.IntervalMillis = test.from.Milliseconds() })
				if test.modify != nil {
					test.modify(&report)
				}
				fx.produceReports(report)
				time.Sleep(test.age)
				fx.produceReports(producerReport("restarted", onlyReports))
				r := fx.run("setup", "--interval", test.to.String(), "--output", "json")
				if test.want == 0 {
					require.Equal(fx, exitOK, r.code, r.err)
					return
				}
				assert.Equal(fx, exitFailed, r.code)
				assert.WithinDuration(fx, time.Now().Add(test.want), fx.hiddenUntil(r), time.Second)
				fx.mustRunLine("setup " + regexp.MustCompile(`--interval \w+`).FindString(r.err))
				fx.mustRunLine("setup --force hidden-clients --interval " + test.to.String())
			})
		})
	}
}

func TestSetupWithoutAnIntervalKeepsTheReportsOfSlowerClients(t *testing.T) {
	for name, prepare := range map[string]string{"restored": "restore -y --interval 5m ", "lost": ""} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 6h")
				slow := producerReport("slow", func(r *pushconfig.Report) { r.IntervalMillis = 6 * time.Hour.Milliseconds() })
				fx.produceReports(slow)
				time.Sleep(2 * time.Hour)
				fx.mustRunLine("setup")
				fx.dropTopic("_kcfg_dynamic_configs")
				if prepare != "" {
					require.Equal(fx, exitOK, fx.runLine(prepare+fx.writeTempFile(emptyBackup)).code)
				}
				for _, line := range []string{"setup", "setup --interval 5m"} {
					assert.Contains(fx, fx.runLine(line).err, "--force hidden-clients", line)
				}
				unreadable := fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition, Count: -1})
				assert.Contains(fx, fx.runLine("setup --force lost-overrides").err, "could not check whether a shorter retention")
				unreadable.Remove()
				fx.mustRunLine("setup --force hidden-clients")
				fx.produceReports(slow)
				fx.mustRunLine("setup --interval 5m") // a repeated job shortens nothing
			}, keepHeaders())
		})
	}
}

// A client that only reports can sync within an hour of its start, and does not read the interval in that sync.
func TestAllClientsAreListedFromTheTimeThatTheGuardNames(t *testing.T) {
	const count = 16
	for _, onlyReports := range []bool{false, true} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup --interval 90m")
			for i := range count {
				var hook kgo.Hook = client.NewReporter()
				if !onlyReports {
					plugin, err := client.NewPlugin(nil)
					require.NoError(fx, err)
					hook = plugin
				}
				cl, err := kgo.NewClient(slices.Concat(fx.clientOpts, []kgo.Opt{kgo.ClientID(fmt.Sprint("orders-", i)), kgo.WithHooks(hook)})...)
				require.NoError(fx, err)
				fx.Cleanup(client.From(cl).Close)
				require.NoError(fx, client.From(cl).Refresh(fx.Context()))
			}
			listed := func() int {
				fx.kfake.ApplyRetention()
				return strings.Count(fx.mustRunLine("clients --output json"), `"instance"`)
			}
			until := fx.hiddenUntil(fx.runLine("setup --interval 10m"))
			fx.mustRunLine("setup --interval 10m --force hidden-clients")
			time.Sleep(61 * time.Minute)
			require.Less(fx, listed(), count, "the retention has deleted current reports")
			time.Sleep(time.Until(until))
			for range 4 {
				assert.Equal(fx, count, listed())
				time.Sleep(15 * time.Minute)
			}
			fx.mustRunLine("setup --interval 10m") // no client has the old interval anymore
		}, keepHeaders())
	}
}

func TestSetupSaysWhenClientsLearnANewInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		reportEvery := func(interval time.Duration, accepts ...string) {
			fx.produceReports(producerReport("one", func(r *pushconfig.Report) { r.IntervalMillis, r.Accepts = interval.Milliseconds(), accepts }))
		}
		fx.mustRunLine("setup")
		reportEvery(5*time.Minute, "acks")
		for range 2 { // a repeated job says the same
			out := fx.mustRunLine("setup --interval 10s")
			assert.Contains(fx, out, "until they learn that, within 5m0s.")
			assert.NotContains(fx, out, "every 10s")
		}
		assert.Contains(fx, fx.mustRunLine("setup --interval 10s -o json"), `"intervalKnownWithinMs": 300000`)
		reportEvery(5 * time.Minute)
		assert.Contains(fx, fx.mustRunLine("setup --interval 10s"), "within 1h5m0s.", "the client only reports")
		reportEvery(10*time.Second, "acks")
		assert.Contains(fx, fx.mustRunLine("setup --interval 10s"), "poll for overrides every 10s.")
		assert.Contains(fx, fx.mustRunLine("setup --interval 5m"), "within 10s.")
	}, keepHeaders())
}
