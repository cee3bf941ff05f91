//go:build synctests

package control_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// grow raises the number of a topic's partitions.
func (c *cluster) grow(topic string, partitions int) {
	c.T.Helper()
	resp, err := kadm.NewClient(c.PlainClient()).UpdatePartitions(c.T.Context(), partitions, topic)
	require.NoError(c.T, err)
	require.NoError(c.T, resp.Error())
}

func TestEveryWriteToAGrownOverridesTopicGoesToPartitionZero(t *testing.T) {
	for name, othersAreOffline := range map[string]bool{"a healthy topic": false, "added partitions without a leader": true} {
		withTopics(t, name, func(c *cluster) {
			c.grow(overridesTopic, 6)
			c.editTopic(overridesTopic, func(topic *kmsg.MetadataResponseTopic) {
				for i := range topic.Partitions {
					if p := &topic.Partitions[i]; othersAreOffline && p.Partition > 0 {
						p.Leader, p.ErrorCode = -1, kerr.LeaderNotAvailable.Code
					}
				}
			})
			_, err := c.Admin.Restore(c.T.Context(), admin.Change{}, admin.Backup{Cluster: "kfake", Overrides: permanent(dynconfig.Acks, "all")})
			require.NoError(c.T, err)
			for i := range 10 {
				c.OverrideFor(fmt.Sprint("app", i), dynconfig.Acks, "1")
			}
			c.Setup(admin.Setup{Name: "grown"})
			require.NoError(c.T, c.Admin.Suspend(c.T.Context(), admin.Change{}, true))

			stored := c.stored()
			assert.Len(c.T, stored.All, 11)
			assert.Equal(c.T, "grown", stored.Header.Name)
			assert.True(c.T, stored.Header.Suspended)
			for _, p := range c.PartitionInfos(overridesTopic) {
				assert.Equal(c.T, p.Partition == 0, p.HighWatermark > 0, "partition %d", p.Partition)
			}
		})
	}
}

func TestOverridesInAddedPartitionsStayIgnored(t *testing.T) {
	withTopics(t, "a write that is partitioned by key", func(c *cluster) {
		c.grow(overridesTopic, 2)
		for partition, want := range map[int32]string{0: "fetch.min.bytes", 1: "fetch.max.wait.ms"} {
			r := &kgo.Record{Topic: overridesTopic, Partition: partition}
			r.Key, r.Value = permanent(want, "9")[0].Encode("kfake")
			c.produce(r)
		}
		assert.Equal(c.T, []string{"fetch.min.bytes=9"}, values(c.stored().All))
	})
}

// reportToAddedPartition adds one partition to the reports topic, and writes a report to it.
func (c *cluster) reportToAddedPartition(instance string) {
	r := reportRecord(instance, 0)
	r.Partition = int32(len(c.PartitionInfos(reportsTopic)))
	c.grow(reportsTopic, int(r.Partition)+1)
	c.produce(r)
}

func TestAFollowerNoticesAddedPartitionsWithinTwoMinutes(t *testing.T) {
	withTopics(t, "twice", func(c *cluster) {
		c.produce(reportRecord("old", 0))
		read := c.follow()
		read()
		want := []string{"old"}
		for _, instance := range []string{"second", "third"} {
			c.reportToAddedPartition(instance)
			want = append(want, instance)
			var reports admin.Reports
			for range 60 {
				time.Sleep(2 * time.Second)
				reports, _ = read()
			}
			assert.ElementsMatch(c.T, want, instances(reports))
		}
	})
}

func TestThePartitionCheckKeepsTheHourlyDiscoveryAndClockCheck(t *testing.T) {
	withTopics(t, "an idle cluster", func(c *cluster) {
		read := c.follow()
		read()
		var byTopicCount [3]atomic.Int32
		edit(c, kmsg.Metadata, always, func(req kmsg.Request, _ *kmsg.MetadataResponse) {
			byTopicCount[len(req.(*kmsg.MetadataRequest).Topics)].Add(1)
		})
		for range 61 * 6 {
			time.Sleep(10 * time.Second)
			read()
		}
		assert.EqualValues(c.T, 30, byTopicCount[1].Load(), "checks")
		assert.EqualValues(c.T, 1, byTopicCount[2].Load(), "discoveries, each of which reads the clock")
	})
}

func TestAFailedPartitionCheckFailsNoReadAndIsNotRepeatedEarly(t *testing.T) {
	for name, fault := range map[string]fakebroker.Fault{"no answer": {Delay: -1}, "a closed connection": {Close: fakebroker.CloseOnReceipt}} {
		withTopics(t, name, func(c *cluster) {
			read := c.follow()
			read()
			c.reportToAddedPartition("new")
			time.Sleep(2 * time.Minute)
			c.fail(kmsg.Metadata, fault)
			began := time.Now()
			for range 2 {
				reports, _ := read()
				assert.Empty(c.T, reports.Clients)
			}
			assert.LessOrEqual(c.T, time.Since(began), 3*time.Second)
			time.Sleep(2 * time.Minute)
			reports, _ := read()
			assert.Equal(c.T, []string{"new"}, instances(reports))
		})
	}
}

func TestThePartitionCheckLeavesHalfOfAShortDeadline(t *testing.T) {
	withTopics(t, "no answer", func(c *cluster) {
		f := c.Admin.Follow()
		defer f.Close()
		_, _, err := f.Read(c.T.Context())
		require.NoError(c.T, err)
		time.Sleep(2 * time.Minute)
		c.fail(kmsg.Metadata, fakebroker.Fault{Delay: -1})
		ctx, cancel := context.WithTimeout(c.T.Context(), 2*time.Second)
		defer cancel()
		began := time.Now()
		_, _, err = f.Read(ctx)
		require.NoError(c.T, err)
		assert.Equal(c.T, time.Second, time.Since(began))
	})
}

func TestADuePartitionCheckHidesNoLostOrRepairedTopic(t *testing.T) {
	withTopics(t, "a deleted topic", func(c *cluster) {
		f := c.Admin.Follow()
		defer f.Close()
		readLater := func() error {
			time.Sleep(2 * time.Minute)
			_, _, err := f.Read(c.T.Context())
			return err
		}
		require.NoError(c.T, readLater())
		_, err := kadm.NewClient(c.PlainClient()).DeleteTopic(c.T.Context(), reportsTopic)
		require.NoError(c.T, err)
		require.ErrorContains(c.T, readLater(), `run "kcfg setup"`)
		c.Setup(admin.Setup{})
		_ = readLater() // it begins with the route that lacks the topic
		require.NoError(c.T, readLater())
	})
}
