//go:build synctests

package admin_test

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

var anonymousUser = dynconfig.User("ANONYMOUS")

func TestConcurrentChangesToTheSameKeyConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		for range 20 {
			seen, err := c.Admin.Overrides(t.Context())
			require.NoError(t, err)
			var wg sync.WaitGroup
			errs := make([]error, 2)
			for i, value := range []string{"5", "6"} {
				a := adminOf(t, c.PlainClient())
				wg.Go(func() {
					_, errs[i] = a.AlterOverrides(t.Context(), admin.Change{Seen: seen.Seen}, set(alice, "fetch.min.bytes", value, "fetch.max.wait.ms", value))
				})
			}
			wg.Wait()
			want := map[bool]string{true: "fetch.max.wait.ms=5 fetch.min.bytes=5 ", false: "fetch.max.wait.ms=6 fetch.min.bytes=6 "}[errs[0] == nil]
			assert.Equal(t, want, formatOverrides(t, c, alice))
			_, conflict := errors.AsType[*cfgerrors.ConflictError](errors.Join(errs...))
			assert.True(t, conflict, "%v", errs)
			assert.True(t, errs[0] == nil || errs[1] == nil, "%v", errs)

			_, err = c.Admin.AlterOverrides(t.Context(), admin.Change{Seen: seen.Seen}, set(orders, "acks", "1"))
			require.NoError(t, err, "changes to other keys do not conflict")
			c.Alter(set(orders, "session.timeout.ms", "60000"), admin.Alteration{Entity: orders, Delete: []string{"session.timeout.ms"}})
			_, err = c.Admin.AlterOverrides(t.Context(), admin.Change{Seen: seen.Seen}, set(orders, "heartbeat.interval.ms", "20000"))
			require.ErrorContains(t, err, "session.timeout.ms", "the two must fit each other")
			_, err = c.Admin.AlterOverrides(t.Context(), admin.Change{},
				admin.Alteration{Entity: alice, Delete: dynconfig.Keys()}, admin.Alteration{Entity: orders, Delete: dynconfig.Keys()})
			require.NoError(t, err, "without Seen there is no check")
		}
	})
}

func TestSetOverridesIsAtomic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		acks := func(e dynconfig.Entity, value string) dynconfig.Override {
			return dynconfig.Override{Entity: e, Key: "acks", Setting: dynconfig.Setting{Standing: &value}}
		}
		seen, err := c.Admin.Overrides(t.Context())
		require.NoError(t, err)
		c.Alter(set(alice, "acks", "1"))
		for why, other := range map[string]dynconfig.Override{
			"outdated": acks(alice, "all"), "twice": acks(anonymousUser, "1"), "invalid": acks(dynconfig.User("bob"), "2"), "no user": acks(dynconfig.Entity{}, "1"),
		} {
			_, err = c.Admin.SetOverrides(t.Context(), admin.Change{Seen: seen.Seen}, acks(anonymousUser, "-1"), other)
			require.Error(t, err, why)
			assert.Empty(t, formatOverrides(t, c, anonymousUser), why)
		}
		_, err = c.Admin.SetOverrides(t.Context(), admin.Change{}, acks(anonymousUser, "-1"), dynconfig.Override{Entity: alice, Key: "acks"})
		require.NoError(t, err)
		assert.Equal(t, "acks=all ", formatOverrides(t, c, anonymousUser)+formatOverrides(t, c, alice))
	})
}

// abandonTransaction writes an override without committing it, like a tool that dies during a change.
func abandonTransaction(c *testcluster.Cluster, o dynconfig.Override) {
	c.T.Helper()
	all, err := c.Admin.Overrides(c.T.Context())
	require.NoError(c.T, err)
	cl, err := kgo.NewClient(c.Opts(kgo.Dialer(c.Net.DialContext), kgo.TransactionalID(overridesTopic), kgo.TransactionTimeout(15*time.Second))...)
	require.NoError(c.T, err)
	defer cl.Close()
	require.NoError(c.T, cl.BeginTransaction())
	key, value := o.Encode(all.Header.Cluster)
	require.NoError(c.T, cl.ProduceSync(c.T.Context(), &kgo.Record{Topic: overridesTopic, Key: key, Value: value}).FirstErr())
}

func TestClientsIgnoreAnUncommittedChange(t *testing.T) {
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
		abandonTransaction(c, dynconfig.Override{Entity: anonymousUser, Key: "fetch.min.bytes", Setting: dynconfig.Setting{Standing: new("7")}})
		assert.Equal(t, "5", effective())

		// The connection fails whenever the admin client tries to commit.
		c.ControlKey(kmsg.EndTxn.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			return nil, errors.New("lost"), true
		})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := c.Admin.AlterOverrides(ctx, admin.Change{}, set(anonymousUser, "fetch.min.bytes", "8"))
		require.ErrorContains(t, err, `check "kcfg history"`)
		assert.Equal(t, "5", effective())
	})
}

func TestTheHistoryKeepsTheLastChangeOfEachKeyAfterCompaction(t *testing.T) {
	c := testcluster.New(t).Setup(admin.Setup{})
	reasons := func() (out []string) {
		h, err := c.Admin.History(t.Context())
		require.NoError(t, err)
		for _, e := range h {
			out = append(out, e.Reason)
		}
		return out
	}
	for _, change := range []struct {
		reason string
		admin.Alteration
	}{
		{"one", set(alice, "acks", "1", "fetch.min.bytes", "5")},
		{"two", set(alice, "acks", "all")},
		{"three", admin.Alteration{Entity: alice, Delete: []string{"acks"}}},
	} {
		_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{Reason: change.reason}, change.Alteration)
		require.NoError(t, err)
	}
	assert.Equal(t, []string{"three", "two", "one", ""}, reasons())
	c.Compact()
	assert.Equal(t, []string{"three", "one", ""}, reasons())
	assert.Equal(t, "fetch.min.bytes=5 ", formatOverrides(t, c, alice))

	h, err := c.Admin.History(t.Context())
	require.NoError(t, err)
	_, err = c.Admin.Undo(t.Context(), admin.Change{}, h[0].ID)
	require.NoError(t, err)
	assert.Equal(t, "acks=all fetch.min.bytes=5 ", formatOverrides(t, c, alice), "the record stores the previous setting")
}

func TestConfirmMakesATrialPermanent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		trial := set(alice, "acks", "1", "fetch.min.bytes", "5")
		trial.Percent = 10
		trial.Until = time.Now().Add(time.Hour)
		c.Alter(set(alice, "acks", "all"), trial)
		require.Equal(t, "acks=all trial=1 10% fetch.min.bytes=- trial=5 10% ", formatOverrides(t, c, alice))

		_, err := c.Admin.Confirm(t.Context(), admin.Change{}, alice, "acks", "fetch.max.wait.ms")
		require.ErrorContains(t, err, `no trial of fetch.max.wait.ms is running for user "alice"`)
		out, err := c.Admin.Confirm(t.Context(), admin.Change{ValidateOnly: true}, alice)
		require.NoError(t, err)
		assert.Equal(t, "5", *out[0].Overrides[1].Standing, "the result shows what would be set")
		_, err = c.Admin.Confirm(t.Context(), admin.Change{}, alice, "acks")
		require.NoError(t, err)
		assert.Equal(t, "acks=1 fetch.min.bytes=- trial=5 10% ", formatOverrides(t, c, alice))
		time.Sleep(time.Hour)
		_, err = c.Admin.Confirm(t.Context(), admin.Change{}, alice)
		require.ErrorContains(t, err, "no trial is running")
		assert.Equal(t, "acks=1 ", formatOverrides(t, c, alice))
	})
}

func TestATrialPreservesTheFallbackOfARefusedValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")})
		go testcluster.Poll(cl.Client)
		trial := set(anonymousUser, "fetch.max.wait.ms", "3000")
		trial.Until = time.Now().Add(10 * minute)
		effective := func() string {
			time.Sleep(2 * minute)
			o, _ := cl.Status().Override("fetch.max.wait.ms")
			return o.InForce
		}
		c.Alter(set(anonymousUser, "fetch.max.wait.ms", "2000"), set(anonymousUser, "fetch.max.wait.ms", "999999"))
		require.Equal(t, "2000", effective())
		c.Alter(trial)
		require.Equal(t, "3000", effective())
		time.Sleep(10 * minute)
		assert.Equal(t, "2000", effective())
	})
}

func TestSuspendRequiresSetupAndAppearsInTheHistory(t *testing.T) {
	c := testcluster.New(t)
	var notSetUp *cfgerrors.NotSetUpError
	require.ErrorAs(t, adminOf(t, c.PlainClient()).Suspend(t.Context(), admin.Change{}, true), &notSetUp)
	c.Setup(admin.Setup{Name: "prod"})
	require.NoError(t, c.Admin.Suspend(t.Context(), admin.Change{ValidateOnly: true}, true))
	require.NoError(t, c.Admin.Suspend(t.Context(), admin.Change{By: "bob", Reason: "incident 7"}, true))
	require.NoError(t, c.Admin.Suspend(t.Context(), admin.Change{By: "carol"}, true))
	h, err := c.Admin.History(t.Context())
	require.NoError(t, err)
	require.Len(t, h, 2, "the second time nothing changes")
	assert.Equal(t, []string{"bob", "incident 7", "prod"}, []string{h[0].By, h[0].Reason, h[0].Header.Name})
	assert.True(t, h[0].Header.Suspended)
}

func TestATimedTrialIsRefusedIfTheLocalClockIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var batch []byte // the produced batch, with the timestamps of a broker whose clock is ahead
		c.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			batch = append(batch[:0], r.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records...)
			brokerTimeMillis := uint64(time.Now().Add(5 * minute).UnixMilli())
			// Overwrite the batch's first timestamp (at byte 27) and maximum timestamp (35), and then correct
			// its CRC (17), which covers everything from byte 21.
			binary.BigEndian.PutUint64(batch[27:], brokerTimeMillis)
			binary.BigEndian.PutUint64(batch[35:], brokerTimeMillis)
			binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
			return nil, nil, false
		})
		c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			req := r.(*kmsg.FetchRequest)
			// Only the clock check reads uncommitted records. Answer that Fetch with the modified batch.
			if req.IsolationLevel != 0 {
				return nil, nil, false
			}
			binary.BigEndian.PutUint64(batch, uint64(req.Topics[0].Partitions[0].FetchOffset))
			resp := req.ResponseKind().(*kmsg.FetchResponse)
			rt := kmsg.NewFetchResponseTopic()
			rp := kmsg.NewFetchResponseTopicPartition()
			rt.Topic = req.Topics[0].Topic
			rt.TopicID = req.Topics[0].TopicID
			rp.RecordBatches = batch
			rt.Partitions = append(rt.Partitions, rp)
			resp.Topics = append(resp.Topics, rt)
			return resp, nil, true
		})
		trial := set(alice, "acks", "1")
		trial.Until = time.Now().Add(time.Hour)
		_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{}, trial)
		require.ErrorContains(t, err, "the local clock differs by -5m0s")
		assert.Empty(t, formatOverrides(t, c, alice))
		c.Alter(set(alice, "acks", "1"))
	})
}
