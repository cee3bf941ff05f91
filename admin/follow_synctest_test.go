//go:build synctests

package admin_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestFollowerTracksReportsAndOverrides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		f := c.Admin.Follow()
		defer f.Close()
		read := func(clients, overrides int) admin.Reports {
			t.Helper()
			r, o, err := f.Read(t.Context())
			require.NoError(t, err)
			assert.Len(t, r.Clients, clients)
			assert.Len(t, o.All, overrides)
			return r
		}
		read(0, 0)
		one := c.PlainClient(kgo.ClientID("one"), kgo.WithHooks(client.NewReporter()))
		two := c.PlainClient(kgo.WithHooks(client.NewReporter()))
		require.NoError(t, one.Ping(t.Context()))
		require.NoError(t, two.Ping(t.Context()))
		c.Override("acks", "1")
		time.Sleep(time.Second)
		firstReportAt := read(2, 1).Clients[0].At
		time.Sleep(2 * minute)
		assert.True(t, read(2, 1).Clients[0].At.After(firstReportAt))
		one.Close()
		c.Override("acks", "")
		read(1, 0)
		c.Unreachable.Store(true) // so that the second client cannot deregister
		two.Close()
		time.Sleep(3 * minute)
		assert.True(t, read(1, 0).Clients[0].Silent)
		time.Sleep(2 * minute)
		read(0, 0)
	})
}

func TestFollowerWorksWithoutAnOverridesTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{ReportsOnly: true})
		f := c.Admin.Follow()
		defer f.Close()
		require.NoError(t, c.PlainClient(kgo.WithHooks(client.NewReporter())).Ping(t.Context()))
		time.Sleep(time.Second)
		r, _, err := f.Read(t.Context())
		require.NoError(t, err)
		assert.Len(t, r.Clients, 1)
	})
}
