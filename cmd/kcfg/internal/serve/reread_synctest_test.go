//go:build synctests

package serve

import (
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestOnlyANewTransientProblemIsReadAgain(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		errs         []error // of the reads, of which later ones succeed
		takes        time.Duration
		showsProblem bool
		wantStarts   []time.Duration
	}{
		"a success":          {wantStarts: []time.Duration{0}},
		"a short problem":    {errs: []error{io.EOF}, wantStarts: []time.Duration{0, 500 * ms}},
		"a lasting problem":  {errs: []error{io.EOF, io.EOF, io.EOF}, wantStarts: []time.Duration{0, 500 * ms, 1500 * ms}},
		"a shown problem":    {errs: []error{io.EOF}, showsProblem: true, wantStarts: []time.Duration{0}},
		"a wrong password":   {errs: []error{kerr.SaslAuthenticationFailed}, wantStarts: []time.Duration{0}},
		"a denial follows":   {errs: []error{io.EOF, kerr.TopicAuthorizationFailed}, wantStarts: []time.Duration{0, 500 * ms}},
		"slow reads":         {errs: []error{io.EOF, io.EOF}, takes: 2 * time.Second, wantStarts: []time.Duration{0, 2500 * ms}},
		"a broker is frozen": {errs: []error{io.EOF}, takes: 20 * time.Second, wantStarts: []time.Duration{0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var starts []time.Duration
			slept := readWithRereads(t.Context(), tt.showsProblem, func() error {
				starts = append(starts, time.Since(began))
				time.Sleep(tt.takes)
				if len(starts) > len(tt.errs) {
					return nil
				}
				return tt.errs[len(starts)-1]
			})
			assert.Equal(t, tt.wantStarts, starts, name)
			assert.Equal(t, time.Since(began)-tt.takes*time.Duration(len(starts)), slept, name)
		})
	}
}

// startReading runs a clusterReader until the test ends. The channel receives the problems that it logs.
func startReading(t *testing.T, c *testcluster.Cluster) (*clusterReader, chan string) {
	t.Helper()
	logged := make(chan string, 10)
	follower := c.Admin.Follow()
	reader := &clusterReader{
		rules: builtInRules(t), cl: c.PlainClient(kgo.RequestRetries(0)),
		teams: []*team{{follower: follower, admin: c.Admin}}, logProblem: func(text string) { logged <- text },
	}
	reader.rebuildModel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { reader.run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		follower.Close()
	})
	return reader, logged
}

func TestAProblemThatPassesWithinASecondIsNeitherShownNorLogged(t *testing.T) {
	notLeader := kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition}
	for name, tt := range map[string]struct {
		setup admin.Setup
		fault kfake.Fault
	}{
		"reports":                         {fault: notLeader},
		"reports of a reports-only setup": {admin.Setup{ReportsOnly: true}, notLeader},
		"overrides":                       {fault: kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_dynamic_configs", Err: kerr.NotLeaderForPartition}},
		"groups":                          {fault: kfake.Fault{Keys: []kmsg.Key{kmsg.ListGroups}, Err: kerr.CoordinatorNotAvailable}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(tt.setup)
			reader, logged := startReading(t, c)
			time.Sleep(groupsInterval - 100*time.Millisecond) // just before the next read of each kind
			tt.fault.Count = -1
			fault := c.Fault(tt.fault)
			time.Sleep(time.Second)
			require.Positive(t, fault.Hits(), name)
			assert.Empty(t, reader.latest.Load().Problems, name)
			fault.Remove()
			time.Sleep(time.Minute)
			assert.Empty(t, logged, name)
		})
	}
}

func TestTheTopicCheckIsRepeatedAfterATransientError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t)
		reader := &clusterReader{cl: c.PlainClient(kgo.RequestRetries(0))}
		c.Unreachable.Store(true)
		time.AfterFunc(time.Second, func() { c.Unreachable.Store(false) })
		reader.readTopicConfigs(t.Context())
		assert.Empty(t, reader.topics.Problem)
		assert.Equal(t, 1, reader.topics.Checked)
	})
}

func TestAnOutageIsShownAfterTheRereadsAndItsEndAtTheNextRegularRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		reader, logged := startReading(t, c)
		time.Sleep(time.Second)
		for range 2 { // the second outage is new again
			time.Sleep(readInterval / 2)
			fault := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.NotLeaderForPartition, Count: -1})
			began := time.Now()
			assert.Contains(t, <-logged, "A broker is down")
			assert.WithinRange(t, time.Now(), began.Add(1500*time.Millisecond), began.Add(readInterval+1500*time.Millisecond))
			assert.Len(t, reader.latest.Load().Problems, 1)
			fault.Remove()
			time.Sleep(readInterval + time.Millisecond)
			assert.Empty(t, reader.latest.Load().Problems)
		}
	})
}
