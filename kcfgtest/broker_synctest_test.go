//go:build synctests

package kcfgtest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestBrokerSetsAndRemovesAnOverrideOverTheRPCs(t *testing.T) {
	for name, opt := range map[string]client.Option{
		"default":            client.PushKeys(),
		"Principal":          client.Principal("User:alice"),
		"DisableConfigsPush": client.DisableConfigsPush(),
		"TransportRPC":       client.Transport(client.TransportRPC),
	} {
		runInBubble(t, name, func(t *testing.T) {
			b := kcfgtest.NewBroker(t)
			cl := newClient(t, b.Opts(), newPlugin(t, opt))
			assert.Equal(t, pushconfig.Refused, b.Override(cl, "acks", "0").State)
			assert.Equal(t, pushconfig.Pending, b.Override(cl, "acks", "1").State)
			assert.Equal(t, client.TransportRPC, client.From(cl).Status().Transport)
			assert.Zero(t, b.Override(cl, "acks", ""))
		})
	}
}

func TestBrokerFailsTheTestForAClientThatRequiresTheTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := new(exampleT)
		t.Cleanup(fake.finish)
		b := kcfgtest.NewBroker(fake)
		cl := newClient(t, b.Opts(), newPlugin(t, client.Transport(client.TransportTopics)))
		assert.Contains(t, failureOf(func() { b.Override(cl, "acks", "1") }), "TransportTopics")
	})
}

func TestARejectedPushIsRepeatedOnceAnOverrideHasRepairedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := kcfgtest.NewBroker(t, kcfgtest.Policy(kcfgtest.PolicyFunc(func(_ context.Context, p kcfgtest.Push) error {
			for _, c := range p.Configs {
				if c.Key == "acks" && c.Value != "all" {
					return errors.New("acks must be all")
				}
			}
			return nil
		})))
		cl := connect(t, b, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		b.Override(cl.Client, "acks", "all")
		time.Sleep(20 * time.Minute)
		require.ErrorContains(t, cl.Status().Err, "acks must be", "no request has carried the override")

		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		time.Sleep(3 * time.Second)
		require.NoError(t, cl.Status().Err)
		assert.Len(t, b.Pushes(), 1)
	})
}

func TestBrokerGetsAPushSoonAfterEachOfManyOverrides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := kcfgtest.NewBroker(t)
		cl := connect(t, b, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		for i := range 20 {
			acks := []string{"all", "1"}[i%2]
			b.Override(cl.Client, "acks", acks)
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			time.Sleep(3 * time.Second)
			pushes := b.Pushes()
			pushed := make(map[string]string)
			for _, c := range pushes[len(pushes)-1].Configs {
				pushed[c.Key] = c.Value
			}
			require.Equal(t, acks, pushed["acks"], "override %d", i)
		}
	})
}
