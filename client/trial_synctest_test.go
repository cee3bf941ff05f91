//go:build synctests

package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestATrialEndsByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		acks := recordLast(c, kmsg.Produce, acksOf)
		cl := c.Client([]kgo.Opt{kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite(), kgo.ConnIdleTimeout(15 * minute)}, mayLowerAcks)
		produce := func() int32 {
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Key: []byte("k")}).FirstErr())
			return acks.Load()
		}
		produce()
		time.Sleep(time.Second)
		end := time.Now().Add(time.Hour)
		startTrial(c, "acks", "", dynconfig.Trial{Value: new("1"), Until: end})
		time.Sleep(10 * minute)
		for time.Now().Before(end) {
			require.EqualValues(t, 1, produce())
			time.Sleep(minute)
		}
		assert.EqualValues(t, -1, produce(), "the previous value is effective again")

		end = time.Now().Add(time.Hour)
		startTrial(c, "acks", "", dynconfig.Trial{Value: new("1"), Until: end})
		time.Sleep(30 * minute)
		require.EqualValues(t, 1, produce())
		c.Unreachable.Store(true) // syncs fail, but the open produce connection still works
		time.Sleep(10 * minute)
		require.EqualValues(t, 1, produce())
		time.Sleep(10 * minute)
		require.EqualValues(t, 1, produce())
		time.Sleep(time.Until(end) + time.Second)
		assert.EqualValues(t, -1, produce(), "the trial also expires while syncs fail")
	})
}

func TestAConfirmedTrialDoesNotFlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		cl := c.Client([]kgo.Opt{kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite()}, mayLowerAcks)
		seenAcks := make(map[int32]bool)
		c.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			seenAcks[int32(r.(*kmsg.ProduceRequest).Acks)] = true
			return nil, nil, false
		})
		require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
		time.Sleep(time.Second)
		startTrial(c, "acks", "", dynconfig.Trial{Value: new("1"), Until: time.Now().Add(30 * minute)})
		time.Sleep(29 * minute)
		c.Override("acks", "1")
		time.Sleep(30 * time.Second)
		synctest.Wait()
		clear(seenAcks)
		for range 100 {
			require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
			time.Sleep(time.Second)
		}
		synctest.Wait()
		delete(seenAcks, -1) // kcfg's reports use acks=all
		assert.Equal(t, map[int32]bool{1: true}, seenAcks)
	})
}

func TestCanaryTrialAppliesToAPercentageOfClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		trial := dynconfig.Trial{Value: new("9"), Percent: 30}
		startTrial(c, "fetch.min.bytes", "5", trial)
		var selected, others int
		for selected < 12 || others < 12 { // instance IDs are random
			cl := c.Client([]kgo.Opt{kgo.ClientID("orders"), kgo.ConsumeTopics("orders")})
			require.NoError(t, cl.Ping(t.Context()))
			if trial.Covers(cl.Status().Instance) {
				selected++
			} else {
				others++
			}
			require.Less(t, selected+others, 300)
		}
		count := func() map[string]int {
			time.Sleep(2 * minute)
			n := make(map[string]int)
			for _, r := range c.Reports("orders") {
				n[r.Overrides[0].InForce]++
			}
			return n
		}
		assert.Equal(t, map[string]int{"9": selected, "5": others}, count())
		startTrial(c, "fetch.min.bytes", "5", dynconfig.Trial{Value: new("9"), Percent: 100})
		assert.Equal(t, map[string]int{"9": selected + others}, count())
	})
}

func TestSuspendRestoresConfiguredValuesUntilResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override("fetch.min.bytes", "5")
		cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")})
		go testcluster.Poll(cl.Client)
		effective := func() string {
			time.Sleep(2 * minute)
			o, _ := cl.Status().Override("fetch.min.bytes")
			return o.InForce
		}
		require.Equal(t, "5", effective())
		all, err := c.Admin.Overrides(t.Context())
		require.NoError(t, err)
		for _, suspended := range []bool{true, false} {
			all.Header.Suspended = suspended
			writeOverrideRecords(c, func(string) ([]byte, []byte) { return all.Header.Encode() })
			assert.Equal(t, map[bool]string{true: "", false: "5"}[suspended], effective())
		}
	})
}

func TestRecordsOfOtherClustersAndGarbageChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override("fetch.min.bytes", "5")
		cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")})
		go testcluster.Poll(cl.Client)
		time.Sleep(minute)
		o := dynconfig.Override{Entity: dynconfig.User("ANONYMOUS"), Key: "fetch.min.bytes", Setting: dynconfig.Setting{Standing: new("7")}}
		garbage := func(string) ([]byte, []byte) {
			return []byte(`[1,"ANONYMOUS",null,"fetch.min.bytes"]`), []byte("garbage")
		}
		writeOverrideRecords(c, func(string) ([]byte, []byte) { return o.Encode("mirrored") }, garbage, func(string) ([]byte, []byte) { return nil, nil })
		time.Sleep(5 * minute)
		s, _ := cl.Status().Override("fetch.min.bytes")
		assert.Equal(t, "5", s.InForce)
		require.NoError(t, cl.Status().Err)
		c.Override("fetch.min.bytes", "8")
		time.Sleep(2 * minute)
		s, _ = cl.Status().Override("fetch.min.bytes")
		assert.Equal(t, "8", s.InForce, "records after the garbage are still applied")
	})
}

// A trial expires by the brokers' clock, because a client's clock may be minutes off.
func TestATrialEndsByTheClockOfTheBrokers(t *testing.T) {
	for _, brokerClockOffset := range []time.Duration{-5 * minute, 5 * minute} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			startTrial(c, "fetch.min.bytes", "", dynconfig.Trial{Value: new("9"), Until: time.Now().Add(30*minute + brokerClockOffset)})
			c.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				topic := r.(*kmsg.ProduceRequest).Topics[0]
				resp := r.ResponseKind().(*kmsg.ProduceResponse)
				rt, rp := kmsg.NewProduceResponseTopic(), kmsg.NewProduceResponseTopicPartition()
				rt.Topic, rt.TopicID = topic.Topic, topic.TopicID
				rp.Partition = topic.Partitions[0].Partition
				rp.LogAppendTime = time.Now().Add(brokerClockOffset).UnixMilli()
				rt.Partitions = append(rt.Partitions, rp)
				resp.Topics = append(resp.Topics, rt)
				return resp, nil, true
			})
			cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")})
			go testcluster.Poll(cl.Client)
			effective := func() string {
				o, _ := cl.Status().Override("fetch.min.bytes")
				return o.InForce
			}
			time.Sleep(29 * minute)
			assert.Equal(t, "9", effective(), "%v", brokerClockOffset)
			time.Sleep(2 * minute)
			assert.Empty(t, effective(), "%v", brokerClockOffset)
		})
	}
}
