//go:build synctests

package control_test

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	reportsTopic   = "_kcfg_clients"
	overridesTopic = "_kcfg_dynamic_configs"

	always = -1 // as the Count of a fault
)

// anonymous is the user of every client in these tests.
var anonymous = dynconfig.User("ANONYMOUS")

// cluster is a test cluster whose responses can be scripted.
type cluster struct {
	*testcluster.Cluster
	brokers *fakebroker.Cluster
}

// withBrokers runs a subtest in virtual time on a cluster without kcfg's topics. It has one broker by default.
func withBrokers(t *testing.T, name string, test func(*cluster), opts ...fakebroker.Option) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &testcluster.Cluster{T: t}
			brokers, err := fakebroker.New(append(opts, fakebroker.Listen(c.Net.Listen))...)
			require.NoError(t, err)
			t.Cleanup(brokers.Close)
			c.Cluster = brokers.Kfake()
			c.Admin, err = admin.New(c.PlainClient())
			require.NoError(t, err)
			test(&cluster{c, brokers})
		})
	})
}

// withTopics is like withBrokers, but sets up the topics first.
func withTopics(t *testing.T, name string, test func(*cluster), opts ...fakebroker.Option) {
	t.Helper()
	withBrokers(t, name, func(c *cluster) {
		c.Setup(admin.Setup{})
		test(c)
	}, opts...)
}

// fail applies a fault to the requests with a key.
func (c *cluster) fail(key kmsg.Key, f fakebroker.Fault) {
	f.Keys = []int16{key.Int16()}
	c.brokers.Script(f)
}

// edit passes the next count responses for a key to change, one at a time.
func edit[R kmsg.Response](c *cluster, key kmsg.Key, count int, change func(kmsg.Request, R)) {
	var mu sync.Mutex
	c.fail(key, fakebroker.Fault{Count: count, Edit: func(req kmsg.Request, resp kmsg.Response) {
		mu.Lock()
		defer mu.Unlock()
		change(req, resp.(R))
	}})
}

// editTopic changes a topic in all Metadata responses.
func (c *cluster) editTopic(name string, change func(*kmsg.MetadataResponseTopic)) {
	edit(c, kmsg.Metadata, always, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
		for i := range resp.Topics {
			if *resp.Topics[i].Topic == name {
				change(&resp.Topics[i])
			}
		}
	})
}

// changeBatches passes each record batch of a response to change, and then corrects the batch's checksum.
func changeBatches(resp *kmsg.FetchResponse, change func(*kmsg.RecordBatch)) {
	const sizeAt, sizeEnd, crcAt, crcEnd = 8, 12, 17, 21
	p := &resp.Topics[0].Partitions[0]
	var changed []byte
	for raw := p.RecordBatches; len(raw) > 0; {
		size := sizeEnd + binary.BigEndian.Uint32(raw[sizeAt:])
		var b kmsg.RecordBatch
		_ = b.ReadFrom(raw[:size])
		change(&b)
		encoded := b.AppendTo(nil)
		binary.BigEndian.PutUint32(encoded[crcAt:], crc32.Checksum(encoded[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
		changed = append(changed, encoded...)
		raw = raw[size:]
	}
	p.RecordBatches = changed
}

// discovered returns a Session that has selected its transport.
func (c *cluster) discovered(kopts ...kgo.Opt) *control.Session {
	c.T.Helper()
	s := newSession(c.Cluster, control.Config{}, kopts...)
	require.NoError(c.T, s.Discover(c.T.Context(), control.QueryAll))
	return s
}

// operator is like discovered, but returns an Operator.
func (c *cluster) operator(kopts ...kgo.Opt) *control.Operator {
	c.T.Helper()
	op := newOperator(c.Cluster, kopts...)
	require.NoError(c.T, op.Discover(c.T.Context(), control.QueryAll))
	return op
}

// stored returns the overrides that a new admin call reads.
func (c *cluster) stored() admin.Overrides {
	c.T.Helper()
	stored, err := c.Admin.Overrides(c.T.Context())
	require.NoError(c.T, err)
	return stored
}

// permanent returns a permanent override for anonymous.
func permanent(key, value string) []dynconfig.Override {
	return []dynconfig.Override{{Entity: anonymous, Key: key, Setting: dynconfig.Setting{Standing: &value}}}
}

// values formats permanent overrides as key=value.
func values(overrides []dynconfig.Override) (out []string) {
	for _, o := range overrides {
		out = append(out, o.Key+"="+*o.Standing)
	}
	return out
}

func newReport(instance string) *pushconfig.Report {
	return &pushconfig.Report{Version: 1, Cluster: "kfake", Instance: instance, IntervalMillis: control.DefaultInterval.Milliseconds()}
}

// reportRecord returns a report for partition 0 that was sent some time ago.
func reportRecord(instance string, ago time.Duration) *kgo.Record {
	value, _ := json.Marshal(newReport(instance))
	return &kgo.Record{Topic: reportsTopic, Key: []byte(instance), Value: value, Timestamp: time.Now().Add(-ago)}
}

// produce writes each record as a separate batch. kfake keeps the timestamps.
func (c *cluster) produce(records ...*kgo.Record) {
	c.T.Helper()
	cl := c.PlainClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	for _, r := range records {
		require.NoError(c.T, cl.ProduceSync(c.T.Context(), r).FirstErr())
	}
}

func instances(reports admin.Reports) (out []string) {
	for i := range reports.Clients {
		out = append(out, reports.Clients[i].Instance)
	}
	return out
}

// listed returns the instances that a new admin call lists.
func (c *cluster) listed() []string {
	c.T.Helper()
	reports, err := c.Admin.Reports(c.T.Context())
	require.NoError(c.T, err)
	return instances(reports)
}

// follow returns a function that reads with one Follower.
func (c *cluster) follow() func() (admin.Reports, admin.Overrides) {
	f := c.Admin.Follow()
	c.T.Cleanup(f.Close)
	return func() (admin.Reports, admin.Overrides) {
		c.T.Helper()
		reports, overrides, err := f.Read(c.T.Context())
		require.NoError(c.T, err)
		return reports, overrides
	}
}
