//go:build synctests

package control_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// limitFetches replaces the size limit of each Fetch, as consumer_byte_rate does.
func (c *cluster) limitFetches(bytes int32) {
	c.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		fetch := req.(*kmsg.FetchRequest)
		fetch.MaxBytes, fetch.Topics[0].Partitions[0].PartitionMaxBytes = bytes, bytes
		return nil, nil, false
	})
}

// bothValues is what anonymous gets from a largeChange.
func bothValues(value string) []string {
	return []string{"fetch.min.bytes=" + value, "fetch.max.wait.ms=" + value}
}

// changeDuringNextRead stores a change that takes two responses to read. It commits a second change, of that many
// records, before the first of those responses arrives.
func (c *cluster) changeDuringNextRead(records int) {
	require.NoError(c.T, c.alterAll(largeChange(35, "2")))
	c.limitFetches(30 << 10)
	edit(c, kmsg.Fetch, 1, func(kmsg.Request, *kmsg.FetchResponse) {
		assert.NoError(c.T, c.alterAll(largeChange(records, "3")))
	})
}

func TestAPollEndsBetweenTwoChanges(t *testing.T) {
	for name, tt := range map[string]struct {
		records int
		want    string
	}{
		"its last response has a part of the new change": {100, "2"},
		"its last response has all of the new change":    {2, "3"},
	} {
		for _, hasPolled := range []bool{false, true} {
			withTopics(t, fmt.Sprintf("%s, polled before: %t", name, hasPolled), func(c *cluster) {
				t := c.T
				s := c.discovered()
				if hasPolled {
					require.Empty(t, c.poll(s))
				}
				c.changeDuringNextRead(tt.records)
				assert.ElementsMatch(t, bothValues(tt.want), c.poll(s))
				assert.ElementsMatch(t, bothValues("3"), c.poll(s))
				before := c.fetches()
				c.poll(s)
				assert.Equal(t, before+1, c.fetches(), "an ordinary poll")
			})
		}
	}
}

func TestAnOperatorsReadEndsBetweenTwoChanges(t *testing.T) {
	withTopics(t, "and continues there", func(c *cluster) {
		t := c.T
		op := c.operator()
		c.changeDuringNextRead(100)
		first, err := op.ReadLog(t.Context())
		require.NoError(t, err)
		assert.Len(t, first.All, 35)
		assert.Len(t, first.History, 2)
		require.ErrorIs(t, op.Alter(t.Context(), first, permanent("acks", "1")), control.ErrBusy)

		before := c.fetches()
		second, err := op.ReadLog(t.Context())
		require.NoError(t, err)
		assert.LessOrEqual(t, c.fetches()-before, 4, "it does not start over")
		fresh, err := c.operator().ReadLog(t.Context())
		require.NoError(t, err)
		assert.Equal(t, fresh, second)
		assert.Len(t, second.History[2].Overrides, 100)
		assert.Equal(t, first.End, second.History[2].ID)
	})
}

func TestADamagedBatchAfterTheEndOfAReadIsCountedOnce(t *testing.T) {
	withTopics(t, "by the next read", func(c *cluster) {
		t := c.T
		op := c.operator()
		damagedAt := c.stored().Seen + 35 + 1 // after the first change and its marker
		c.changeDuringNextRead(100)
		edit(c, kmsg.Fetch, always, func(_ kmsg.Request, resp *kmsg.FetchResponse) {
			const sizeAt, sizeEnd, crcAt = 8, 12, 17
			for raw := resp.Topics[0].Partitions[0].RecordBatches; len(raw) > 0; raw = raw[sizeEnd+binary.BigEndian.Uint32(raw[sizeAt:]):] {
				if int64(binary.BigEndian.Uint64(raw)) == damagedAt {
					raw[crcAt]++
				}
			}
		})
		for _, want := range []int{0, 1} {
			l, err := op.ReadLog(t.Context())
			require.NoError(t, err)
			assert.Equal(t, want, l.Skipped)
		}
	})
}

func TestASlowReadOfABusyTopicEnds(t *testing.T) {
	withTopics(t, "more reports arrive than a response holds", func(c *cluster) {
		t := c.T
		sent := 0
		report := func() {
			for range 10 {
				sent++
				c.produce(reportRecord(fmt.Sprint("instance-", sent), 0))
			}
		}
		report()
		c.limitFetches(600)
		id := c.TopicInfo(reportsTopic).TopicID
		c.fail(kmsg.Fetch, fakebroker.Fault{Count: always, Delay: time.Second, Edit: func(req kmsg.Request, _ kmsg.Response) {
			if topic := req.(*kmsg.FetchRequest).Topics[0]; topic.TopicID == id && topic.Partitions[0].Partition == 0 {
				report()
			}
		}})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		reports, err := c.Admin.Reports(ctx)
		require.NoError(t, err)
		assert.Len(t, reports.Clients, 10)
	})
}

func TestReadersFollowTheCompactionOfSeveralBatches(t *testing.T) {
	withTopics(t, "a poll was interrupted inside the change", func(c *cluster) {
		t := c.T
		interrupted, current := c.discovered(), c.discovered()
		require.NoError(t, c.alterAll(largeChange(100, "2")))
		require.ElementsMatch(t, bothValues("2"), c.poll(current))
		c.limitFetches(30 << 10)
		c.fail(kmsg.Fetch, fakebroker.Fault{Skip: 1, Close: fakebroker.CloseBeforeResponse})
		_, err := interrupted.PollOverrides(t.Context(), nil)
		require.Error(t, err)

		require.NoError(t, c.alterAll(largeChange(100, "3")[:60])) // replaces whole batches, and a part of one
		c.Override("acks", "1")
		before := c.stored()
		c.Compact()
		assert.Equal(t, before.All, c.stored().All)
		assert.Equal(t, []int{40, 60, 1}, c.changeSizes())
		for _, s := range []*control.Session{interrupted, current, c.discovered()} {
			assert.ElementsMatch(t, []string{"acks=1", "fetch.min.bytes=3", "fetch.max.wait.ms=2"}, c.poll(s))
		}
	})
}
