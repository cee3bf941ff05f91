//go:build synctests

package admin_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	freshSeeds = flag.Uint64("fresh.seeds", uint64(len(faultMixes)), "compare running and new readers with this `number` of seeds")
	freshFrom  = flag.Uint64("fresh.from", 0, "the first seed")
)

// faultMixes lists the faults that a seed can select. None combines mirror and compact, because compaction then
// removes records that a running reader rightly remembers.
var faultMixes = []string{
	"restore", "recreate", "compact", "trim", "expire", "mirror",
	"restore recreate compact trim expire", "restore recreate trim expire mirror",
}

// Each seed changes and damages a cluster at random. In between, it compares a client and a Follower that have been
// running since the start with ones that have just started.
func TestARunningReaderKnowsWhatANewReaderKnows(t *testing.T) {
	for i := range testenv.Seeds(*freshSeeds) {
		seed := *freshFrom + i
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) { runScenario(t, dir, seed) })
		})
	}
}

// scenario is a cluster with one broker, whose disk can be restored.
type scenario struct {
	t        *testing.T
	rand     *rand.Rand
	net      memnet.Network
	kafka    *kfake.Cluster
	versions *kversion.Versions
	follower *admin.Follower

	disk, snapshot           string // directories
	hasSnapshot, isCompacted bool

	generations [6]int              // how many clients have closed in each of the simulated clients' slots
	offsets     map[string][]string // the offsets of each simulated client's reports
}

func runScenario(t *testing.T, dir string, seed uint64) {
	t.Helper()
	s := &scenario{
		t: t, rand: rand.New(rand.NewPCG(seed, 0)), versions: kversion.Stable(),
		disk: filepath.Join(dir, "disk"), snapshot: filepath.Join(dir, "snapshot"), offsets: make(map[string][]string),
	}
	if s.rand.IntN(4) == 0 {
		s.versions = kversion.V2_7_0() // no topic IDs
	}
	s.startBroker()
	defer func() { s.kafka.Close() }()
	s.setup()
	cl := s.newPlainClient()
	defer cl.Close()
	s.follower = adminOf(t, cl).Follow()
	defer s.follower.Close()
	running := s.newClient()
	defer running.Close()

	steps := map[string]func(){
		"setup": s.setup, "alter": s.alter, "abort": s.abort, "report": s.report, "wait": s.wait,
		"restore": s.restore, "recreate": s.recreate, "compact": s.compact, "trim": s.trim, "expire": s.expire, "mirror": s.mirror,
	}
	faults := faultMixes[seed%uint64(len(faultMixes))]
	choices := strings.Fields("report alter report setup report alter abort wait " + faults + " " + faults)
	var trace []string
	for range 14 {
		for range 1 + s.rand.IntN(5) {
			name := choices[s.rand.IntN(len(choices))]
			trace = append(trace, name)
			time.Sleep(time.Second) // so that no two batches are equal
			steps[name]()
		}
		trace = append(trace, "READ")
		got := s.read(running, s.follower)
		require.Equal(t, s.readAsNew(), got, "after %v", trace)
	}
}

// knowledge is what a client and a Follower know after one read.
type knowledge struct {
	Client                   string // its overrides and interval, or why it cannot poll
	ReportsErr, OverridesErr string
	Reports                  []admin.ClientReport
	Overrides                admin.Overrides
	History                  []dynconfig.Event
}

var scenarioKeys = []string{dynconfig.FetchMinBytes, dynconfig.FetchMaxWait}

func (s *scenario) read(cl *client.Client, f *admin.Follower) (k knowledge) {
	reports, overrides, _ := f.Read(s.t.Context())
	reportsErr, overridesErr := f.Errors()
	k.ReportsErr, k.OverridesErr = fmt.Sprint(reportsErr), fmt.Sprint(overridesErr)
	k.Reports = reports.Clients
	k.Overrides = overrides
	switch {
	case s.isCompacted: // a running reader may remember the records that compaction has removed
		k.Overrides.Skipped = 0
	case overridesErr == nil:
		k.History = f.History()
	}
	if err := cl.Refresh(s.t.Context()); err != nil {
		k.Client = err.Error() // a running client keeps its values
		return k
	}
	k.Client = cl.Status().Interval.String()
	for _, key := range scenarioKeys {
		o, _ := cl.Status().Override(key)
		k.Client += " " + key + "=" + o.Value
	}
	return k
}

func (s *scenario) readAsNew() knowledge {
	plain, cl := s.newPlainClient(), s.newClient()
	defer plain.Close()
	defer cl.Close()
	f := adminOf(s.t, plain).Follow()
	defer f.Close()
	return s.read(cl, f)
}

const scenarioPort = 9092 // of the in-memory network

func (s *scenario) startBroker() {
	var err error
	s.kafka, err = kfake.NewCluster(kfake.Ports(scenarioPort), kfake.ListenFn(s.net.Listen), kfake.DataDir(s.disk), kfake.MaxVersions(s.versions),
		kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "999999999"})) // only the steps delete records
	require.NoError(s.t, err)
}

func (s *scenario) opts(more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(fmt.Sprint("127.0.0.1:", scenarioPort)), kgo.Dialer(s.net.DialContext))
}

func (s *scenario) newPlainClient(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(s.opts(opts...)...)
	require.NoError(s.t, err)
	return cl
}

// newClient creates a consumer that does not report, so that the two Followers read the same reports.
func (s *scenario) newClient() *client.Client {
	cl, err := client.New(s.opts(kgo.ConsumeTopics("missing"), kgo.MetadataMinAge(time.Minute)), client.DisableConfigsPush())
	require.NoError(s.t, err)
	return cl
}

func (s *scenario) produce(r *kgo.Record) {
	time.Sleep(time.Millisecond)
	cl := s.newPlainClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
	defer cl.Close()
	require.NoError(s.t, cl.ProduceSync(s.t.Context(), r).FirstErr())
}

// setup and alter ignore errors. They fail while the topic has no valid header, which is one of the states to compare.
func (s *scenario) setup() {
	cl := s.newPlainClient()
	defer cl.Close()
	_, _ = adminOf(s.t, cl).Setup(s.t.Context(), admin.Setup{Name: fmt.Sprint("name-", s.rand.IntN(3))})
}

func (s *scenario) alter() {
	cl := s.newPlainClient()
	defer cl.Close()
	o := s.randomOverride()
	alteration := set(o.Entity, o.Key, *o.Standing)
	if s.rand.IntN(4) == 0 {
		alteration = admin.Alteration{Entity: o.Entity, Delete: []string{o.Key}}
	}
	_, _ = adminOf(s.t, cl).AlterOverrides(s.t.Context(), admin.Change{}, alteration)
}

func (s *scenario) randomOverride() *dynconfig.Override {
	key, value := scenarioKeys[s.rand.IntN(len(scenarioKeys))], strconv.Itoa(100+s.rand.IntN(900))
	return &dynconfig.Override{Entity: anonymousUser, Key: key, Setting: dynconfig.Setting{Standing: &value}}
}

// abort writes an override in a transaction that it aborts.
func (s *scenario) abort() {
	cl := s.newPlainClient(kgo.TransactionalID(overridesTopic))
	defer cl.Close()
	r := &kgo.Record{Topic: overridesTopic}
	r.Key, r.Value = s.randomOverride().Encode("kfake")
	require.NoError(s.t, cl.BeginTransaction())
	require.NoError(s.t, cl.ProduceSync(s.t.Context(), r).FirstErr())
	require.NoError(s.t, cl.EndTransaction(s.t.Context(), kgo.TryAbort))
}

// reportRecord returns a report of the simulated client in a slot.
func (s *scenario) reportRecord(cluster string, slot int) *kgo.Record {
	instance := fmt.Sprint("client-", slot, "-", s.generations[slot])
	value := encodeReport(instance, func(r *pushconfig.Report) { r.Cluster = cluster })
	return &kgo.Record{Topic: reportsTopic, Partition: int32(slot % 2), Key: []byte(instance), Value: value}
}

func replaces(offsets ...string) []kgo.RecordHeader {
	return []kgo.RecordHeader{{Key: "replaces", Value: []byte(strings.Join(offsets[max(0, len(offsets)-5):], ","))}}
}

// report writes the report or the tombstone of a simulated client.
func (s *scenario) report() {
	slot := s.rand.IntN(len(s.generations))
	r := s.reportRecord("kfake", slot)
	instance := string(r.Key)
	r.Headers = replaces(s.offsets[instance]...)
	if s.rand.IntN(6) == 0 {
		r.Value = nil
		s.generations[slot]++
	}
	s.produce(r)
	s.offsets[instance] = append(s.offsets[instance], strconv.FormatInt(r.Offset, 10))
}

func (s *scenario) wait() { time.Sleep(time.Duration(s.rand.IntN(400)) * time.Second) }

// restore restarts the broker. It either takes a snapshot of the disk, or returns to the last snapshot.
func (s *scenario) restore() {
	s.kafka.Close()
	s.follower.Close() // a broken connection may fail one read
	from, to := s.disk, s.snapshot
	if s.hasSnapshot && s.rand.IntN(3) > 0 {
		from, to = to, from
		clear(s.offsets) // new readers cannot always tell that these offsets now hold other records
	}
	s.hasSnapshot = true
	require.NoError(s.t, os.RemoveAll(to))
	require.NoError(s.t, os.CopyFS(to, os.DirFS(from)))
	s.startBroker()
	for range s.rand.IntN(4) { // these writes can take offsets that the running readers have passed
		s.alter()
		s.report()
	}
}

func (s *scenario) randomTopic() string {
	return []string{overridesTopic, reportsTopic}[s.rand.IntN(2)]
}

func (s *scenario) recreate() {
	require.NoError(s.t, s.kafka.DeleteTopic(s.randomTopic()))
	clear(s.offsets)
	s.setup()
	if s.kafka.TopicInfo(reportsTopic) == nil { // setup has refused a damaged overrides topic
		require.NoError(s.t, s.kafka.DeleteTopic(overridesTopic))
		s.setup()
	}
}

func (s *scenario) compact() {
	s.isCompacted = true
	s.kafka.Compact()
}

func (s *scenario) trim() {
	topic := s.randomTopic()
	p := s.kafka.PartitionInfo(topic, 0)
	require.NoError(s.t, s.kafka.DeleteRecords(topic, 0, p.LogStartOffset+s.rand.Int64N(p.HighWatermark-p.LogStartOffset+1)))
}

// expire lets retention delete some or all of the reports.
func (s *scenario) expire() {
	time.Sleep(time.Duration(s.rand.IntN(70)) * time.Minute)
	s.kafka.ApplyRetention()
}

// mirror writes one record of the cluster "east".
func (s *scenario) mirror() {
	r := &kgo.Record{Topic: overridesTopic}
	switch s.rand.IntN(4) {
	case 0:
		r.Key, r.Value = (&dynconfig.Header{Version: 1, Cluster: "east", IntervalMillis: 600_000}).Encode()
	case 1:
		r.Key, r.Value = s.randomOverride().Encode("east")
	default:
		r = s.reportRecord("east", s.rand.IntN(len(s.generations))) // of a client that has since moved here
		end := s.kafka.PartitionInfo(reportsTopic, r.Partition).HighWatermark
		r.Headers = replaces(strconv.FormatInt(s.rand.Int64N(end+1), 10))
		if s.rand.IntN(4) == 0 {
			r.Key, r.Value = []byte("closed"), nil
		}
	}
	s.produce(r)
}
