//go:build synctests

package control_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// hideTopicIDs removes the topic IDs from Metadata responses for as long as the result is true. The brokers then
// resemble those with an inter.broker.protocol.version below 2.8, which still offer the newest Fetch.
func (c *cluster) hideTopicIDs() *atomic.Bool {
	isHidden := new(atomic.Bool)
	isHidden.Store(true)
	edit(c, kmsg.Metadata, always, func(_ kmsg.Request, resp *kmsg.MetadataResponse) {
		for i := range resp.Topics {
			if isHidden.Load() {
				resp.Topics[i].TopicID = [16]byte{}
			}
		}
	})
	return isHidden
}

// acksProducer starts a producer with acks=1. The result syncs, and returns the value of its acks override.
func (c *cluster) acksProducer(kopts []kgo.Opt, opts ...client.Option) (sync func() string) {
	kopts = append(kopts, kgo.ClientID("orders"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	cl := c.Client(kopts, opts...)
	return func() string {
		require.NoError(c.T, cl.Refresh(c.T.Context()))
		o, _ := cl.Status().Override(dynconfig.Acks)
		return o.Value
	}
}

func TestClientsAndOperatorsWorkWithoutTopicIDs(t *testing.T) {
	pinMetadata := func(version int16) []kgo.Opt {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.Metadata.Int16(), version)
		return []kgo.Opt{kgo.MaxVersions(versions)}
	}
	for name, kopts := range map[string][]kgo.Opt{
		"the brokers assign none":        nil,
		"an old Metadata version":        pinMetadata(4),
		"the last version that has none": pinMetadata(9),
	} {
		withBrokers(t, name, func(c *cluster) {
			if kopts == nil {
				c.hideTopicIDs()
			}
			var err error
			c.Admin, err = admin.New(c.PlainClient(kopts...))
			require.NoError(c.T, err)
			c.Setup(admin.Setup{}).Override(dynconfig.Acks, "all")
			require.Empty(c.T, c.stored().Header.TopicID)

			assert.Equal(c.T, "all", c.acksProducer(kopts)())
			assert.Len(c.T, c.Reports("orders"), 1)
		})
	}
}

func TestRequestsUseTheIDOfATopicThatHasOne(t *testing.T) {
	withTopics(t, "fetch", func(c *cluster) {
		var version atomic.Int32
		edit(c, kmsg.Fetch, always, func(req kmsg.Request, _ *kmsg.FetchResponse) {
			version.Store(int32(req.GetVersion()))
		})
		c.stored()
		assert.Greater(c.T, version.Load(), int32(12), "only the ID reveals a recreated topic")
	})
}

func TestARunningClientKeepsItsOverridesWhileTopicIDsComeAndGo(t *testing.T) {
	withBrokers(t, "upgrade", func(c *cluster) {
		isHidden := c.hideTopicIDs()
		c.Setup(admin.Setup{Interval: time.Minute}).Override(dynconfig.Acks, "all")
		var events atomic.Int32
		sync := c.acksProducer(nil, client.WithHooks(client.Hooks{
			Changed: func(context.Context, pushconfig.Override) { events.Add(1) },
			Failed:  func(context.Context, error) { events.Add(1) },
		}))
		require.Equal(c.T, "all", sync())
		time.Sleep(time.Minute)
		require.NotZero(c.T, events.Swap(0), "the override's arrival")

		for _, hidden := range []bool{false, true, false} {
			isHidden.Store(hidden)
			time.Sleep(2 * time.Hour) // the client queries the cluster once an hour
			assert.Equal(c.T, "all", sync())
			assert.Len(c.T, c.Reports("orders"), 1)
			assert.Zero(c.T, events.Load())
		}
		c.Override(dynconfig.Acks, "")
		assert.Empty(c.T, sync())
	})
}
