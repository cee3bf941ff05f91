//go:build synctests

package client_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestAClientThatStartsAfterACanaryStaysOutOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		acks := recordLast(c, kmsg.Produce, acksOf)
		trial := dynconfig.Trial{Value: new("all"), Percent: 99, StartedBy: time.Now()}
		start := func() *client.Client {
			for {
				cl := c.Client(leaderAckProducer())
				if trial.Covers(cl.Status().Instance) {
					return cl
				}
				cl.Close()
			}
		}
		sentAcks := func(cl *client.Client) int32 {
			require.NoError(t, cl.Refresh(t.Context()))
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			return acks.Load()
		}
		chosen := start()
		time.Sleep(time.Nanosecond)
		later := start()
		startTrial(c, dynconfig.Acks, "", trial)
		assert.EqualValues(t, -1, sentAcks(chosen))
		assert.EqualValues(t, 1, sentAcks(later))

		trial.StartedBy = time.Time{}
		startTrial(c, dynconfig.Acks, "", trial)
		time.Sleep(time.Minute)
		assert.EqualValues(t, -1, sentAcks(later), "without the time, it joins by chance")
	})
}

func TestAClosedReportStatesWhenTheClientClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		start := time.Now().UTC()
		runJob(c, 30*time.Second, leaderAckProducer())
		closed := closedReports(c)
		require.Len(t, closed, 1)
		assert.Equal(t, start.Add(30*time.Second), closed[0].ClosedAt)
		assert.True(t, closed[0].Limits.FixedCanary)
		encoded, err := json.Marshal(closed[0].Report)
		require.NoError(t, err)
		assert.True(t, strings.HasSuffix(string(encoded), `,"closed":true}`), "readers match that suffix: %s", encoded)
	})
}
