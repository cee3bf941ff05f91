package integration_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
)

// storedReports returns the keys of the reports in the topic. It first appends a tombstone to each partition, which marks the
// end and lets the brokers start a new segment.
func (c *cluster) storedReports(t require.TestingT) (keys []string) {
	cl, err := kgo.NewClient(c.opts(kgo.ConsumeTopics(c.reports), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	require.NoError(t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	const reportsPartitions = 12
	marker := fmt.Sprint("end-", time.Now().UnixNano())
	var markers []*kgo.Record
	for partition := range int32(reportsPartitions) {
		markers = append(markers, &kgo.Record{Topic: c.reports, Partition: partition, Key: []byte(marker)})
	}
	require.NoError(t, cl.ProduceSync(ctx, markers...).FirstErr())
	for unread := reportsPartitions; unread > 0; {
		fetches := cl.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if r.Value != nil {
				keys = append(keys, string(r.Key))
			} else if string(r.Key) == marker {
				unread--
			}
		}
	}
	return keys
}

// This test waits for the log cleaner, which looks for work every 15 seconds.
func TestCompactionKeepsTheLastRunOfAJobUntilAPurge(t *testing.T) {
	t.Parallel()
	c := setUp(t, "memory.", admin.Setup{})
	host, err := os.Hostname()
	require.NoError(t, err)
	var lastID string
	for pid := range 15 { // more runs than partitions, and fewer than the limit of a process
		lastID = fmt.Sprintf("job-%s-%d", host, 1000+pid)
		cl, err := client.New(c.opts(kgo.ClientID(lastID)), client.TopicsPrefix(c.prefix))
		require.NoError(t, err)
		require.NoError(t, cl.Refresh(t.Context()))
		cl.Close()
	}
	for key, value := range map[string]string{"segment.ms": "100", "min.cleanable.dirty.ratio": "0.01", "min.compaction.lag.ms": "0"} {
		c.alterConfig(topicResource(c.reports), key, &value)
	}
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		keys := c.storedReports(t)
		require.NotEmpty(t, keys)
		require.LessOrEqual(t, len(keys), 12, "one for each partition")
		require.True(t, strings.HasPrefix(keys[0], "last-run-"))
		for _, key := range keys {
			require.Equal(t, keys[0], key)
		}
	}, waitTimeout, time.Second)
	all, err := c.admin.ReportsWithPast(t.Context())
	require.NoError(t, err)
	require.NoError(t, all.PastErr)
	assert.Empty(t, all.Clients)
	var ids []string
	for _, r := range all.Closed {
		ids = append(ids, r.ClientID)
	}
	assert.Contains(t, ids, lastID)

	var ends kadm.Offsets
	for partition := range int32(12) {
		ends.AddOffset(c.reports, partition, -1, -1)
	}
	deleted, err := c.kafka.DeleteRecords(t.Context(), ends)
	require.NoError(t, err)
	require.NoError(t, deleted.Error())
	assert.Empty(t, c.storedReports(t))
	all, err = c.admin.ReportsWithPast(t.Context())
	require.NoError(t, err)
	require.NoError(t, all.PastErr)
	assert.Empty(t, all.Closed)
}
