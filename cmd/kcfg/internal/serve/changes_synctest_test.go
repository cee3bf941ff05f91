//go:build synctests

package serve

import (
	"context"
	"html"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

var tag = regexp.MustCompile(`<[^>]*>`)

// runReader runs a clusterReader until stop is called. read waits for the reader to catch up, and returns the
// text of a page without its HTML tags.
func runReader(t *testing.T, cl *kgo.Client, adm *admin.Client, dir string) (read func(path string) string, stop func()) {
	t.Helper()
	reader := &clusterReader{rules: builtInRules(t), cl: cl, snapshotDir: dir, teams: []*team{{follower: adm.Follow(), admin: adm}}, logProblem: func(text string) { t.Error(text) }}
	ctx, cancel := context.WithCancel(t.Context())
	reader.rebuildModel(ctx)
	var running sync.WaitGroup
	running.Go(func() { reader.run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
		reader.teams[0].follower.Close()
	}
	t.Cleanup(stop)
	return func(path string) string {
		time.Sleep(20 * time.Second)
		text := html.UnescapeString(tag.ReplaceAllString(get(t, newHandler(reader), path).Body.String(), " "))
		return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "\u2192", "->")
	}, stop
}

func TestChangesAreShownAfterARestartDaysLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, _ := newCluster(t)
		start := func(linger time.Duration) *kgo.Client {
			cl := open(kgo.ClientID("orders"), kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(linger), kgo.WithHooks(client.NewReporter()))
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(10 * time.Second)
			return cl
		}
		firstClient := start(10 * time.Millisecond)
		dir := t.TempDir()
		read, stop := runReader(t, open(), adm, dir)
		assert.Contains(t, read("/"), "No application has changed since 2000-01-01")
		firstClient.Close()
		assert.Regexp(t, "orders .* gone 1 client", read("/changes"))
		stop()

		time.Sleep(49 * time.Hour)
		start(0)
		read, _ = runReader(t, open(), adm, dir)
		for _, path := range []string{"/", "/changes", "/changes?since=2000-01-01", "/application?id=orders"} {
			assert.Contains(t, read(path), "linger.ms 10 -> 0 (1 client)", path)
		}
		assert.Contains(t, read("/changes?since=2000-01-03"), "0 applications changed")
		assert.Contains(t, read("/changes?since=2000-01-02"), "no snapshot exists for this date")
	})
}

func TestAnOverrideMasksAViolationUntilItIsUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, _ := newCluster(t)
		cl, err := client.New(append(open().Opts(), kgo.ClientID("orders"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()), client.Principal("svc"))
		require.NoError(t, err)
		defer cl.Close()
		produce := func() {
			require.NoError(t, cl.Refresh(t.Context()))
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		}
		produce()
		read, _ := runReader(t, open(), adm, "")
		assert.Contains(t, read("/"), "1 application violates an error rule")
		for _, acks := range []string{"1", "all"} {
			_, err = adm.AlterOverrides(t.Context(), admin.Change{By: "alice", Reason: "lost records"}, admin.Alteration{Entity: dynconfig.User("svc"), Set: map[string]string{"acks": acks}})
			require.NoError(t, err)
		}
		produce()
		assert.Regexp(t, "0 applications violate.* acks 1 -> all .1 client, an override began.* the application still needs a fix .* orders svc durable-writes ", read("/"))
		assert.NotContains(t, read("/"), "--delete acks")
		assert.Contains(t, read("/application?id=orders"), "the application still needs a fix")
		assert.Regexp(t, "acks 1 -> all alice lost records kcfg undo 4 .* not set -> 1 alice lost records superseded", read("/history"))

		_, err = adm.Undo(t.Context(), admin.Change{By: "bob"}, 4)
		require.NoError(t, err)
		require.NoError(t, adm.Suspend(t.Context(), admin.Change{}, true))
		require.NoError(t, adm.Suspend(t.Context(), admin.Change{}, false))
		produce()
		assert.Regexp(t, "kcfg resume .* kcfg suspend .* all -> 1 bob undoes 4 .* undone .* kcfg undo 2 .* kcfg setup", read("/history"))
		assert.NotContains(t, read("/"), "still needs a fix")
	})
}

func TestTheTopicsPageListsWeakTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open, adm, kafka := newCluster(t)
		for name, topic := range map[string]struct {
			replicas int16
			minISR   string
		}{"safe": {3, "2"}, "alone": {1, "2"}} {
			_, err := kafka.CreateTopic(t.Context(), 1, topic.replicas, map[string]*string{"min.insync.replicas": &topic.minISR}, name)
			require.NoError(t, err)
		}
		read, _ := runReader(t, open(), adm, "")
		assert.Regexp(t, "2 of 3 topics.* orders 3 1 kcfg alter --topic orders --set min.insync.replicas=2 alone 1 2 First increase the replication factor to 3", read("/topics"))
	})
}
