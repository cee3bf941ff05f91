//go:build synctests

package client_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestASyncReachesTheOtherSeedsOfACommaSeparatedList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		list := "127.0.0.1:1, " + strings.Join(c.ListenAddrs(), ",") // the mock's network has no broker at the first address

		for range 8 { // each client starts at a random seed
			cl := c.Client([]kgo.Opt{kgo.SeedBrokers(list)}, client.PushKeys("bootstrap.servers"))
			require.NoError(t, cl.Refresh(t.Context()))
		}
		servers, _ := c.Reports("kgo")[0].Config("bootstrap.servers")
		assert.Equal(t, strings.ReplaceAll(list, " ", ""), servers)
	})
}
