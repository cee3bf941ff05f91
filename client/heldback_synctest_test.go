//go:build synctests

package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestHeldBackIsCompleteOnceACallerHasWaitedForASync(t *testing.T) {
	withholds := []client.Option{client.ExtraConfig("orders.pin", "2718", sensitive.Password), client.PushKeys("sasl.mechanism")}
	for name, wait := range map[string]func(*client.Client, context.Context) error{
		"WaitForOverrides": (*client.Client).WaitForOverrides,
		"Refresh":          (*client.Client).Refresh,
	} {
		for _, opts := range [][]client.Option{withholds, append(withholds, client.DisableConfigsPush())} {
			for _, producesFirst := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					cl := testcluster.New(t).Setup(admin.Setup{}).Client(leaderAckProducer(), opts...)
					if producesFirst {
						produceOrder(t, cl)
					}
					require.NoError(t, wait(cl, t.Context()), name)
					assert.Len(t, cl.Status().HeldBack, 2, name)
				})
			}
		}
	}
}

func TestTheFirstRecordDoesNotWaitForTheDescription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := testcluster.New(t).Setup(admin.Setup{}).Client(leaderAckProducer(), client.PushKeys("sasl.mechanism"))
		produceOrder(t, cl)
		require.False(t, cl.Status().Polled.IsZero())
		assert.Empty(t, cl.Status().HeldBack)
		time.Sleep(time.Second)
		assert.Len(t, cl.Status().HeldBack, 1)
	})
}
