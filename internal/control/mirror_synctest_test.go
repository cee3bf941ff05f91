//go:build synctests

package control_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// mirrorHeader writes the header of another cluster, which has an interval of one hour and is suspended.
func (c *cluster) mirrorHeader() {
	r := &kgo.Record{Topic: overridesTopic}
	r.Key, r.Value = (&dynconfig.Header{Version: 1, Cluster: "east", IntervalMillis: time.Hour.Milliseconds(), Suspended: true}).Encode()
	c.produce(r)
}

func TestAMirroredHeaderChangesNothing(t *testing.T) {
	withBrokers(t, "after the cluster's own header", func(c *cluster) {
		t := c.T
		c.Setup(admin.Setup{Interval: time.Minute}).Override("acks", "1")
		running := c.discovered()
		c.poll(running)
		c.mirrorHeader()
		assert.Equal(t, []string{"acks=1"}, c.poll(running))
		assert.Equal(t, time.Minute, running.Interval())
		assert.Equal(t, []string{"acks=1"}, c.poll(c.discovered()))
		assert.Equal(t, 1, c.stored().Skipped)
		require.NoError(t, c.Admin.Suspend(t.Context(), admin.Change{}, true))
		assert.Empty(t, c.poll(running))
	})
}

func TestSetupKeepsCompactionFromPreferringAMirroredHeader(t *testing.T) {
	withTopics(t, "the settings are unchanged", func(c *cluster) {
		t := c.T
		c.Override("acks", "1")
		c.mirrorHeader()
		end := c.Setup(admin.Setup{}).PartitionInfo(overridesTopic, 0).HighWatermark
		c.Compact()
		assert.Equal(t, []string{"acks=1"}, c.poll(c.discovered()))
		c.Setup(admin.Setup{})
		assert.Equal(t, end, c.stored().Seen, "the second setup writes nothing")
	})
}

// mirrorOverride writes another cluster's record with the key of o.
func (c *cluster) mirrorOverride(o dynconfig.Override) {
	r := &kgo.Record{Topic: overridesTopic}
	r.Key, r.Value = o.Encode("east")
	c.produce(r)
}

func TestSetupKeepsCompactionFromPreferringAMirroredOverride(t *testing.T) {
	for name, before := range map[string]func(*cluster){
		"with the header":    (*cluster).mirrorHeader,
		"without the header": func(*cluster) {},
		"after a suspension": func(c *cluster) {
			end := c.stored().Seen
			require.NoError(c.T, c.Admin.Suspend(c.T.Context(), admin.Change{}, true))
			assert.Equal(c.T, end+2, c.stored().Seen, "only the header and the commit marker")
			require.NoError(c.T, c.Admin.Suspend(c.T.Context(), admin.Change{}, false))
		},
	} {
		withTopics(t, name, func(c *cluster) {
			t := c.T
			c.Override("acks", "all")
			c.Override("fetch.min.bytes", "2")
			want := c.stored().All
			c.mirrorOverride(want[0])
			before(c)
			end := c.Setup(admin.Setup{}).PartitionInfo(overridesTopic, 0).HighWatermark
			assert.Equal(t, want, c.stored().All)
			c.Setup(admin.Setup{})
			assert.Equal(t, end, c.stored().Seen, "the second setup writes nothing")
			c.Compact()
			assert.Equal(t, want, c.stored().All)
			assert.Equal(t, []string{"acks=all", "fetch.min.bytes=2"}, c.poll(c.discovered()))
		})
	}
}

func TestARewrittenOverrideIsNoChangeInTheHistory(t *testing.T) {
	withTopics(t, "the change can still be undone", func(c *cluster) {
		t := c.T
		c.Override("acks", "all")
		c.Override("acks", "1")
		want, err := c.Admin.History(t.Context())
		require.NoError(t, err)
		c.mirrorOverride(c.stored().All[0])
		c.Setup(admin.Setup{})
		got, err := c.Admin.History(t.Context())
		require.NoError(t, err)
		assert.NotNil(t, got[0].Header)
		assert.Equal(t, want, got[1:])
		_, err = c.Admin.Undo(t.Context(), admin.Change{}, want[0].ID)
		require.NoError(t, err)
		assert.Equal(t, []string{"acks=all"}, c.poll(c.discovered()))
	})
}

func TestOnlyAMirroredHeaderIsALostTopic(t *testing.T) {
	withBrokers(t, "the cluster's own header is deleted", func(c *cluster) {
		t := c.T
		c.Setup(admin.Setup{Interval: time.Minute})
		running := c.discovered()
		c.poll(running)
		end := c.stored().Seen
		c.mirrorHeader()
		require.NoError(t, c.DeleteRecords(overridesTopic, 0, end))
		_, pollErr := running.PollOverrides(t.Context(), nil)
		_, setupErr := c.Admin.Setup(t.Context(), admin.Setup{})
		for _, err := range []error{pollErr, setupErr} {
			var notSetUp *cfgerrors.NotSetUpError
			require.ErrorAs(t, err, &notSetUp)
			assert.Regexp(t, "another cluster; if the topic is mirrored, exclude it.*delete it.*this cluster's own export", notSetUp.Reason)
			assert.Equal(t, 1, strings.Count(notSetUp.Reason, "delete it"))
			assert.Equal(t, `topic "_kcfg_dynamic_configs" is not set up: it was set up for another cluster`, control.Cause(err))
			assert.False(t, notSetUp.NoHeader)
		}
		assert.Equal(t, time.Minute, running.Interval())
	})
}

// The Java reporter does that.
func TestAClientThatAdoptsAMirroredIntervalStaysListed(t *testing.T) {
	withTopics(t, "an hour", func(c *cluster) {
		c.mirrorHeader()
		r := reportRecord("a", 50*time.Minute)
		r.Value = bytes.Replace(r.Value, []byte("300000"), []byte("3600000"), 1)
		c.produce(r)
		assert.Equal(c.T, []string{"a"}, c.listed())
		c.Setup(admin.Setup{})
		assert.Equal(c.T, []string{"a"}, c.listed(), "the client has yet to read the new header")

		time.Sleep(6 * time.Hour)
		c.produce(reportRecord("b", 50*time.Minute))
		all, _, err := c.operator().ReadReports(c.T.Context())
		require.NoError(c.T, err)
		assert.Empty(c.T, all, "readers are back to the cluster's own interval")
	}, fakebroker.KfakeOpts(kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "86400000"}))) // keeps the mirrored header
}

func TestAMirroredReportHidesNoLocalClient(t *testing.T) {
	mirrored := func(instance, replaces string) *kgo.Record {
		report := newReport(instance)
		report.Cluster = "east"
		report.ClientID = `"cluster":"kfake"`
		r := reportRecord(instance, 0)
		r.Value, _ = json.Marshal(report)
		r.Headers = []kgo.RecordHeader{{Key: "replaces", Value: []byte(replaces)}}
		return r
	}
	for name, record := range map[string]func() *kgo.Record{
		"it replaces the offset":           func() *kgo.Record { return mirrored("remote", "0") },
		"it has the key of a moved client": func() *kgo.Record { return mirrored("running", "") },
		"a tombstone replaces the offset": func() *kgo.Record {
			r := mirrored("remote", "0")
			r.Value = nil
			return r
		},
		"a tombstone names its cluster": func() *kgo.Record {
			r := mirrored("running", "0")
			r.Value = nil
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "cluster", Value: []byte("east")})
			return r
		},
	} {
		withTopics(t, name, func(c *cluster) {
			c.produce(reportRecord("silent", 15*time.Minute), reportRecord("running", 0), record())
			assert.Equal(c.T, []string{"running", "silent"}, c.listed())
		})
	}
}

func TestALocalReportIsListedWhateverItsLayout(t *testing.T) {
	withTopics(t, "indented", func(c *cluster) {
		r := reportRecord("a", 0)
		r.Value, _ = json.MarshalIndent(newReport("a"), "", " ")
		c.produce(r)
		assert.Equal(c.T, []string{"a"}, c.listed())
	})
}
