//go:build synctests

package control_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const day = 24 * time.Hour

// withPast is like withTopics, but the reports topic keeps every record until a test compacts it.
func withPast(t *testing.T, name string, test func(*cluster), opts ...fakebroker.Option) {
	t.Helper()
	withTopics(t, name, func(c *cluster) {
		c.configure(reportsTopic, "cleanup.policy", "compact")
		c.configure(reportsTopic, "retention.ms", "-1")
		c.configure(overridesTopic, "retention.ms", "-1")
		test(c)
	}, append(opts, fakebroker.KfakeOpts(kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "31536000000"})))...)
}

func (c *cluster) configure(topic, key, value string) {
	c.T.Helper()
	cl := c.PlainClient()
	defer cl.Close()
	_, err := kadm.NewClient(cl).AlterTopicConfigs(c.T.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	require.NoError(c.T, err)
}

// runRecord returns a report of the client ID that precedes the hyphen in instance.
func runRecord(instance string, partition int32, ago time.Duration, edits ...func(*pushconfig.Report)) *kgo.Record {
	r := newReport(instance)
	r.ClientID, _, _ = strings.Cut(instance, "-")
	for _, change := range edits {
		change(r)
	}
	value, _ := json.Marshal(r)
	return &kgo.Record{Topic: reportsTopic, Partition: partition, Key: []byte(instance), Value: value, Timestamp: time.Now().Add(-ago)}
}

func closed(r *pushconfig.Report) { r.Closed = true }

func tombstoneRecord(instance string, partition int32, ago time.Duration) *kgo.Record {
	r := runRecord(instance, partition, ago)
	r.Value = nil
	return r
}

// flood writes about the given number of MiB to a partition, in the reports of a client that then deregisters.
func (c *cluster) flood(partition int32, ago time.Duration, mib int) {
	r := runRecord("flood", partition, ago, large)
	var records []*kgo.Record
	for range 17 * mib {
		records = append(records, new(*r))
	}
	c.produce(append(records, tombstoneRecord("flood", partition, ago))...)
}

func (c *cluster) withPast() admin.Reports {
	c.T.Helper()
	reports, err := c.Admin.ReportsWithPast(c.T.Context())
	require.NoError(c.T, err)
	require.NoError(c.T, reports.PastErr)
	return reports
}

func (c *cluster) followPast() func() admin.Reports {
	f := c.Admin.FollowWithPast()
	c.T.Cleanup(f.Close)
	return func() admin.Reports {
		c.T.Helper()
		reports, _, err := f.Read(c.T.Context())
		require.NoError(c.T, err)
		require.NoError(c.T, reports.PastErr)
		return reports
	}
}

func stopped(reports admin.Reports) []string {
	return instances(admin.Reports{Clients: reports.Closed})
}

// countFetched returns the number of bytes that fetches of the reports topic get from now on.
func (c *cluster) countFetched() *atomic.Int64 {
	var n atomic.Int64
	edit(c, kmsg.Fetch, always, func(_ kmsg.Request, resp *kmsg.FetchResponse) {
		if topic := resp.Topics[0]; topic.TopicID == c.TopicInfo(reportsTopic).TopicID {
			n.Add(int64(len(topic.Partitions[0].RecordBatches)))
		}
	})
	return &n
}

func TestThePastHasTheLastRunOfEachClient(t *testing.T) {
	withPast(t, "in any partition", func(c *cluster) {
		hidden := func(r *pushconfig.Report) { r.ClientID, r.Withheld.ClientID = "", "secret" }
		mirrored := func(r *pushconfig.Report) { r.Cluster = "other" }
		c.produce(
			runRecord("expired-1", 0, control.Memory+time.Minute, closed),
			runRecord("weekly-1", 0, 7*day, closed),
			runRecord("nightly-1", 1, 2*day, closed), runRecord("nightly-2", 0, day), runRecord("nightly-2", 0, day-time.Minute, closed),
			runRecord("killed-1", 2, 2*day, closed), runRecord("killed-2", 3, day),
			runRecord("gone-1", 4, day), tombstoneRecord("gone-1", 5, day-time.Minute),
			tombstoneRecord("late-1", 5, 3*time.Hour), runRecord("late-1", 5, 2*time.Hour),
			runRecord("moved-1", 6, day), runRecord("moved-1", 7, 0),
			runRecord("left-1", 8, day), tombstoneRecord("left-1", 8, 0),
			runRecord("hidden-1", 9, 2*day, hidden, closed), runRecord("hidden-2", 9, day, hidden, closed),
			runRecord("weekly-1", 10, day, mirrored, closed),
			runRecord("fast-1", 11, time.Minute, func(r *pushconfig.Report) { r.IntervalMillis = 2000 }),
		)
		for _, reports := range []admin.Reports{c.withPast(), c.followPast()()} {
			assert.Equal(c.T, []string{"moved-1"}, instances(reports))
			assert.Equal(c.T, []string{"hidden-1", "hidden-2", "fast-1", "killed-2", "nightly-2", "weekly-1"}, stopped(reports))
			assert.WithinDuration(c.T, time.Now().Add(-control.Memory), reports.Since, time.Second)
			assert.False(c.T, reports.Truncated)
			assert.Zero(c.T, reports.Skipped)
			assert.False(c.T, slices.ContainsFunc(reports.Closed, func(r admin.ClientReport) bool { return r.Silent }))
		}
		recent, err := c.Admin.Reports(c.T.Context())
		require.NoError(c.T, err)
		assert.Empty(c.T, recent.Closed)
		assert.Equal(c.T, recent.ClosedSince, recent.Since)
	}, fakebroker.Brokers(3))
	withPast(t, "as far back as the topic reaches", func(c *cluster) {
		reports := c.withPast()
		assert.Equal(c.T, reports.ClosedSince, reports.Since)
		c.produce(tombstoneRecord("a", 3, 3*time.Hour))
		assert.WithinDuration(c.T, time.Now().Add(-3*time.Hour), c.withPast().Since, time.Second)
	})
	withPast(t, "after a purge", func(c *cluster) {
		c.produce(runRecord("job-1", 0, 10*time.Minute, closed))
		require.NoError(c.T, c.DeleteRecords(reportsTopic, 0, 1))
		assert.WithinDuration(c.T, time.Now(), c.withPast().Since, time.Second)
		c.produce(runRecord("job-2", 1, 2*time.Minute, closed), runRecord("service", 2, time.Minute))
		assert.WithinDuration(c.T, time.Now().Add(-2*time.Minute), c.withPast().Since, time.Second)
	})
}

// large makes a report take about a seventeenth of a MiB.
func large(r *pushconfig.Report) { r.Member = strings.Repeat("x", 60<<10) }

func TestThePastIsReadHoweverLargeItIs(t *testing.T) {
	withPast(t, "while the cleaner is dead", func(c *cluster) {
		c.produce(runRecord("job-1", 0, 7*day, closed), runRecord("weekly-1", 0, 7*day, closed))
		c.flood(0, 2*day, 24)
		c.produce(runRecord("job-2", 0, day, closed), runRecord("running-1", 0, 0))
		reports := c.withPast()
		assert.Equal(c.T, []string{"job-2", "weekly-1"}, stopped(reports))
		assert.False(c.T, reports.Truncated)
	})
	withPast(t, "except for the records that have expired", func(c *cluster) {
		c.flood(0, 9*day, 20)
		c.produce(runRecord("weekly", 0, 7*day, closed))
		fetched := c.countFetched()
		assert.Equal(c.T, []string{"weekly"}, stopped(c.withPast()))
		assert.Less(c.T, fetched.Load(), int64(5<<20))
	})
}

func TestAReaderSaysWhenKafkaHasDeletedRunsFromAFullPartition(t *testing.T) {
	withPast(t, "while the cleaner is dead", func(c *cluster) {
		c.produce(runRecord("nightly", 0, 10*time.Hour, closed), runRecord("weekly", 1, 7*day+time.Hour, closed))
		c.flood(0, 4*time.Hour, 20)
		require.NoError(c.T, c.DeleteRecords(reportsTopic, 0, 1))
		assert.False(c.T, c.withPast().Truncated, "as after a purge")
		var recent []*kgo.Record // by their number, they fill the partition
		for range 17 * 236 {
			recent = append(recent, runRecord("running", 0, 0))
		}
		c.produce(recent...)
		reports := c.withPast()
		assert.True(c.T, reports.Truncated)
		assert.WithinDuration(c.T, time.Now().Add(-4*time.Hour), reports.Since, time.Minute)
	})
}

// Each case writes more than a reader keeps.
func TestAReaderSaysWhenItsMemoryHasCostAKindOfRun(t *testing.T) {
	for name, tt := range map[string]struct {
		ago         time.Duration
		mib         int
		edit        func(r *pushconfig.Report)
		isTruncated bool
	}{
		"killed pods":       {day, 70, func(*pushconfig.Report) {}, false},
		"random client IDs": {day, 70, func(r *pushconfig.Report) { r.ClientID, r.Closed = r.Instance, true }, false},
		"random names":      {day, 70, func(r *pushconfig.Report) { r.ApplicationName, r.Closed = r.Instance, true }, true},
		"recent names":      {0, 35, func(r *pushconfig.Report) { r.ApplicationName, r.Closed = r.Instance, true }, true},
		"running clients":   {0, 35, func(*pushconfig.Report) {}, false},
	} {
		withPast(t, name, func(c *cluster) {
			job := func(r *pushconfig.Report) { r.Application = "job" }
			records := []*kgo.Record{runRecord("weekly-1", 0, 7*day, closed, job)}
			for i := range 17 * tt.mib {
				records = append(records, runRecord(fmt.Sprint("pod-", i), 0, tt.ago, large, tt.edit))
			}
			c.produce(append(records, runRecord("last-1", 0, 0, large, job))...)
			reports := c.withPast()
			assert.Equal(c.T, tt.isTruncated, reports.Truncated)
			assert.Contains(c.T, instances(reports), "last-1", "a running client is listed even if it finds no room")
			if tt.isTruncated {
				assert.WithinDuration(c.T, time.Now().Add(-tt.ago), reports.Since, time.Minute)
			} else {
				assert.Contains(c.T, stopped(reports), "weekly-1")
			}
		})
	}
}

func TestThePastFailsWhileOlderRecentReportsAreUnread(t *testing.T) {
	withPast(t, "after empty responses", func(c *cluster) {
		c.produce(runRecord("job", 0, 15*time.Minute, closed), runRecord("running", 0, 0))
		c.failOldFetches(0, func(p *kmsg.FetchResponseTopicPartition) { p.RecordBatches = nil })
		ctx, cancel := context.WithTimeout(c.T.Context(), 30*time.Second)
		defer cancel()
		reports, err := c.Admin.ReportsWithPast(ctx)
		require.NoError(c.T, err)
		assert.ErrorContains(c.T, reports.PastErr, "Fetch of topic "+reportsTopic)
	})
}

func TestASnapshotAddsASmallPastWithOneRequestForEachPartition(t *testing.T) {
	withPast(t, "as a distant cluster needs", func(c *cluster) {
		for partition := range int32(12) {
			for _, ago := range []time.Duration{7 * day, day, 2 * time.Hour, 30 * time.Minute, 0} {
				c.produce(runRecord(fmt.Sprint("job", partition, ago), partition, ago))
			}
		}
		snapshot, err := c.Admin.Snapshot(c.T.Context())
		require.NoError(c.T, err)
		recent, err := snapshot.Reports(c.T.Context())
		require.NoError(c.T, err)
		time.Sleep(30 * time.Minute) // the clients must not turn silent
		count := func() int {
			return c.brokers.Count(0, kmsg.Fetch.Int16()) + c.brokers.Count(0, kmsg.ListOffsets.Int16())
		}
		before := count()
		reports, err := snapshot.ReportsWithPast(c.T.Context())
		require.NoError(c.T, err)
		assert.Equal(c.T, 12, count()-before)
		assert.Equal(c.T, recent.Clients, reports.Clients)
		assert.Len(c.T, reports.Closed, 48)

		snapshot, err = c.Admin.Snapshot(c.T.Context())
		require.NoError(c.T, err)
		reports, err = snapshot.ReportsWithPast(c.T.Context())
		require.NoError(c.T, err)
		assert.Len(c.T, reports.Closed, 60, "without an earlier read")
	})
}

// failOldFetches passes the responses for the first record of a partition to change, while the result is set.
func (c *cluster) failOldFetches(partition int32, change func(*kmsg.FetchResponseTopicPartition)) *atomic.Bool {
	var fails atomic.Bool
	fails.Store(true)
	edit(c, kmsg.Fetch, always, func(req kmsg.Request, resp *kmsg.FetchResponse) {
		if p := req.(*kmsg.FetchRequest).Topics[0].Partitions[0]; fails.Load() && p.Partition == partition && p.FetchOffset == 0 {
			change(&resp.Topics[0].Partitions[0])
		}
	})
	return &fails
}

func TestAFailedReadOfThePastSparesTheRecentReports(t *testing.T) {
	for name, change := range map[string]func(*kmsg.FetchResponseTopicPartition){
		"an error":          func(p *kmsg.FetchResponseTopicPartition) { p.ErrorCode = kerr.KafkaStorageError.Code },
		"an empty response": func(p *kmsg.FetchResponseTopicPartition) { p.RecordBatches = nil },
	} {
		withPast(t, name, func(c *cluster) {
			t := c.T
			c.produce(runRecord("job-1", 0, 2*day, closed), runRecord("job-2", 1, day, closed), runRecord("running", 1, 0))
			fails := c.failOldFetches(1, change)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			once, err := c.Admin.ReportsWithPast(ctx)
			require.NoError(t, err)
			f := c.Admin.FollowWithPast()
			defer f.Close()
			followed, _, err := f.Read(t.Context())
			require.NoError(t, err)
			for _, reports := range []admin.Reports{once, followed} {
				assert.ErrorContains(t, reports.PastErr, "Fetch of topic "+reportsTopic)
				assert.Equal(t, []string{"running"}, instances(reports))
				assert.Empty(t, reports.Closed)
				assert.Equal(t, reports.ClosedSince, reports.Since)
			}

			fails.Store(false)
			followed, _, err = f.Read(t.Context())
			require.NoError(t, err)
			assert.NoError(t, followed.PastErr)
			assert.Equal(t, []string{"job-2"}, stopped(followed))
		})
	}
}

func TestThePastIsReadWhileRetentionDeletesItsStart(t *testing.T) {
	withPast(t, "between two reads", func(c *cluster) {
		c.produce(runRecord("old", 0, 7*day, closed), runRecord("job", 0, day, closed))
		snapshot, err := c.Admin.Snapshot(c.T.Context())
		require.NoError(c.T, err)
		_, err = snapshot.Reports(c.T.Context())
		require.NoError(c.T, err)
		require.NoError(c.T, c.DeleteRecords(reportsTopic, 0, 1))
		reports, err := snapshot.ReportsWithPast(c.T.Context())
		require.NoError(c.T, err)
		assert.NoError(c.T, reports.PastErr)
		assert.Equal(c.T, []string{"job"}, stopped(reports))
	})
}

func TestAFollowerRemembersWhatItHasSeen(t *testing.T) {
	withPast(t, "whatever the retention, and without fetching it again", func(c *cluster) {
		t := c.T
		read := c.followPast()
		c.produce(runRecord("job", 0, 0, closed), runRecord("killed", 0, 0), runRecord("gone", 0, 0), runRecord("back", 0, 0))
		read()
		c.produce(tombstoneRecord("gone", 1, 0))
		read()
		time.Sleep(time.Hour)
		assert.Equal(t, []string{"back", "job", "killed"}, stopped(read()))

		require.NoError(t, c.DeleteRecords(reportsTopic, 0, 4))
		c.produce(runRecord("back", 2, 0))
		assert.Equal(t, []string{"job", "killed"}, stopped(read()))
		assert.Empty(t, stopped(c.withPast()))
		time.Sleep(control.Memory - 30*time.Minute)
		assert.Equal(t, []string{"back"}, stopped(read()))
	})
	withPast(t, "and reads what it missed before it started over", func(c *cluster) {
		c.produce(runRecord("service", 0, 0), runRecord("job-1", 0, 0, closed))
		read := c.followPast()
		read()
		time.Sleep(time.Hour)
		c.produce(runRecord("service", 0, 0), tombstoneRecord("service", 0, 0), runRecord("job-2", 0, 0, closed))
		time.Sleep(time.Hour)
		require.NoError(c.T, c.DeleteRecords(reportsTopic, 0, 3))
		assert.Equal(c.T, []string{"job-2"}, stopped(read()))
	})
	withPast(t, "until the topic is recreated", func(c *cluster) {
		c.produce(runRecord("job", 0, day, closed))
		f := c.Admin.FollowWithPast()
		defer f.Close()
		reports, _, _ := f.Read(c.T.Context())
		assert.Len(c.T, reports.Closed, 1)
		require.NoError(c.T, c.DeleteTopic(reportsTopic))
		c.Setup(admin.Setup{})
		reports, _, err := f.Read(c.T.Context())
		require.NoError(c.T, err)
		assert.Empty(c.T, reports.Closed)
	})
}

// The model knows when each job last reported. A job is closed, killed, or deregisters beside a sibling.
func TestReadersOfThePastAgreeWithAModel(t *testing.T) {
	for seed := range uint64(4) {
		withPast(t, fmt.Sprint("seed ", seed), func(c *cluster) {
			t, random := c.T, rand.New(rand.NewPCG(seed, 0))
			follow, model := c.followPast(), make(map[string]time.Time)
			lastRuns := func(reports admin.Reports) map[string]time.Time {
				last := make(map[string]time.Time)
				for _, r := range slices.Concat(reports.Clients, reports.Closed) {
					if r.At.After(last[r.ClientID]) {
						last[r.ClientID] = r.At
					}
				}
				return last
			}
			for i := range 60 {
				cfg := completeConfig(c.Cluster, control.Config{})
				r, s := newReport(fmt.Sprint("instance-", i)), control.New(cfg).NewSession()
				require.NoError(t, s.Discover(t.Context(), control.QueryAll))
				r.ClientID, r.Application = fmt.Sprint("job", random.IntN(8)), fmt.Sprint("job@v", i)
				_, err := s.SendReport(t.Context(), r)
				require.NoError(t, err)
				switch ending := random.IntN(4); ending {
				case 0:
					require.NoError(t, s.Deregister(t.Context(), r.Instance))
				case 1, 2:
					time.Sleep(time.Minute)
					r.Closed = true
					_, err = s.SendClosedReport(t.Context(), r, ending == 1)
					require.NoError(t, err)
					fallthrough
				default:
					model[r.ClientID] = time.Now().UTC()
				}
				s.CloseConns()
				cfg.Client.Close() // its timers would slow the test
				time.Sleep([]time.Duration{time.Second, 7 * time.Minute, time.Hour, 5 * time.Hour}[random.IntN(4)])
				if random.IntN(4) == 0 {
					c.Compact()
				}
				if random.IntN(2) == 0 {
					require.Equal(t, model, lastRuns(follow()), "the follower, in step %d", i)
					require.Equal(t, model, lastRuns(c.withPast()), "a new reader, in step %d", i)
				}
			}
		})
	}
}

func TestARecentClosedReportIsListedOnceUnderItsOwnInstance(t *testing.T) {
	withPast(t, "until compaction", func(c *cluster) {
		r, s := newReport("a"), c.discovered()
		r.Closed = true
		_, err := s.SendClosedReport(c.T.Context(), r, false)
		require.NoError(c.T, err)
		assert.Equal(c.T, []string{"a"}, stopped(c.withPast()))
		time.Sleep(time.Hour)
		assert.Regexp(c.T, `^last-run-[0-9a-f]{32}$`, strings.Join(stopped(c.withPast()), " "))
	})
	withPast(t, "and only a run with the same shared key replaces it", func(c *cluster) {
		for i, run := range []string{"job web01 v1", "job web02 v1", "other web01 v1", "job web03 v2"} {
			r, fields := newReport(fmt.Sprint(i)), strings.Fields(run)
			r.ClientID, r.Host, r.Application, r.Closed = fields[0]+"-"+fields[1], fields[1], "job@"+fields[2], true
			_, err := c.discovered().SendClosedReport(c.T.Context(), r, false)
			require.NoError(c.T, err)
			time.Sleep(time.Second)
		}
		assert.Equal(c.T, []string{"3", "2"}, stopped(c.withPast()))
	})
	withPast(t, "and the later of two copies counts", func(c *cluster) {
		for i, partition := range []int32{1, 0, 0} {
			c.produce(runRecord("last-run-1", partition, time.Duration(3-i)*time.Second, closed, func(r *pushconfig.Report) { r.Application = fmt.Sprint("job@v", i) }))
		}
		reports := c.withPast()
		require.Len(c.T, reports.Closed, 1)
		assert.Equal(c.T, "job@v2", reports.Closed[0].Application)
	})
}

func TestReportsSinceHasEveryInstanceAndNoCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{Cluster: testcluster.New(t).Setup(admin.Setup{})}
		c.produce(
			runRecord("pod-old", 0, 3*time.Hour), runRecord("pod-killed", 0, 50*time.Minute),
			runRecord("last-run-1", 1, 45*time.Minute, closed), runRecord("pod-closed1", 1, 40*time.Minute, closed), runRecord("pod-closed2", 1, 30*time.Minute, closed),
			runRecord("pod-gone", 2, 40*time.Minute), tombstoneRecord("pod-gone", 2, 30*time.Minute), runRecord("pod-live", 3, 0),
		)
		since := func(ago time.Duration) (all []string, isComplete bool) {
			snapshot, err := c.Admin.Snapshot(t.Context())
			require.NoError(t, err)
			recent, endings, err := snapshot.ReportsSince(t.Context(), time.Now().Add(-ago))
			require.NoError(t, err)
			for _, r := range slices.Concat(endings.Clients, recent.Clients) {
				all = append(all, fmt.Sprint(r.Instance, " ", r.Silent))
			}
			return all, endings.IsComplete
		}
		all, isComplete := since(time.Hour)
		assert.Equal(t, []string{"pod-closed1 false", "pod-closed2 false", "pod-killed true", "pod-live false"}, all)
		assert.True(t, isComplete)
		_, isComplete = since(day)
		assert.True(t, isComplete, "the topic has never lost a record")

		require.NoError(t, c.DeleteRecords(reportsTopic, 0, 1))
		_, isComplete = since(day)
		assert.False(t, isComplete)
		_, isComplete = since(35 * time.Minute)
		assert.True(t, isComplete, "the topic has an older record")
	})
}

func TestReportsSinceDecodesOnlyWhatIsNewToTheSnapshot(t *testing.T) {
	withPast(t, "after Reports", func(c *cluster) {
		accepts := func(key string) func(*pushconfig.Report) {
			return func(r *pushconfig.Report) { r.Accepts = []string{key} }
		}
		c.produce(runRecord("again-1", 0, 0, accepts("old")), runRecord("moved-1", 1, time.Second, accepts("old")), runRecord("same-1", 2, 0, accepts("old")))
		snapshot, err := c.Admin.Snapshot(c.T.Context())
		require.NoError(c.T, err)
		first, err := snapshot.Reports(c.T.Context())
		require.NoError(c.T, err)
		c.produce(runRecord("again-1", 0, 0, accepts("new")), runRecord("moved-1", 3, 0, accepts("new")))
		recent, _, err := snapshot.ReportsSince(c.T.Context(), time.Now().Add(-time.Hour))
		require.NoError(c.T, err)
		second := recent.Clients
		require.Len(c.T, second, 3)
		assert.Equal(c.T, []string{"new", "new", "old"}, slices.Concat(second[0].Accepts, second[1].Accepts, second[2].Accepts))
		assert.Same(c.T, &first.Clients[2].Accepts[0], &second[2].Accepts[0])
	})
}
