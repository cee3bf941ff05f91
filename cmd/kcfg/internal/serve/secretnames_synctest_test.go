//go:build synctests

package serve

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestGroupsWithholdThePasswordThatAMemberKnows(t *testing.T) {
	both := []kgo.Opt{kgo.ClientID("orders-hunter2"), kgo.ConsumerGroup("billing-hunter2")}
	for name, opts := range map[string][]kgo.Opt{
		"both names":        both,
		"KIP-848":           append([]kgo.Opt{kgo.ServerSideBalancer()}, both...),
		"a static member":   {kgo.InstanceID("pod-hunter2"), kgo.ConsumerGroup("billing-hunter2")},
		"only the group":    {kgo.ConsumerGroup("billing-hunter2")},
		"only the ID":       {kgo.ClientID("orders-hunter2"), kgo.ConsumerGroup("billing")},
		"a share group":     {kgo.ClientID("orders"), kgo.ShareGroup("billing-hunter2")},
		"a share member ID": {kgo.ClientID("orders-hunter2"), kgo.ShareGroup("billing")},
		"both share names":  {kgo.ClientID("orders-hunter2"), kgo.ShareGroup("billing-hunter2")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				open, adm, _ := newCluster(t)
				_, err := adm.Setup(t.Context(), admin.Setup{Interval: 5 * time.Minute}) // so the link needs an early report
				require.NoError(t, err)
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				consume := func(cl *kgo.Client) {
					for isClosed := false; ctx.Err() == nil && !isClosed; {
						isClosed = cl.PollFetches(ctx).IsClientClosed()
					}
				}
				go consume(open(kgo.ClientID("mailer"), kgo.ConsumerGroup("mail"), kgo.ConsumeTopics("orders")))
				all := slices.Concat(open().Opts(), opts, []kgo.Opt{kgo.ConsumeTopics("orders")})
				cl, err := client.New(all, client.ExtraConfig("db.password", "hunter2", sensitive.String))
				require.NoError(t, err)
				defer cl.Close()
				go consume(cl.Client)
				time.Sleep(10 * time.Second)

				read, _ := runReader(t, open(), adm, "")
				if name != "both share names" { // nothing links that report to its member
					assert.Contains(t, read("/"), "1 of 2 group members report")
				}
				check := func() {
					for _, path := range []string{"/", "/groups", "/api/groups", "/api/overview", "/api/clients"} {
						assert.NotContains(t, read(path), "hunter", path)
					}
					assert.Contains(t, read("/api/groups?q=hunter"), `"total":0`)
					assert.Contains(t, read("/groups?q=mailer"), "1 x mailer", "other groups keep their names")
				}
				check()
				if name == "both names" {
					cl.Close()
					time.Sleep(time.Minute)
					assert.Contains(t, read("/groups"), "(withheld) classic, Empty")
					check()
				}
			})
		})
	}
}
