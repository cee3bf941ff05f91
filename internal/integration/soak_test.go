//go:build soak

package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// A client finds an override within one interval of 30s, and reports it as applied within another. A session
// timeout override gets a minute more, because members wait before they force a rejoin.
func TestSoakFiftyClientsApplyAChange(t *testing.T) {
	c := setUp(t, "fifty.", admin.Setup{Interval: 30 * time.Second})
	const clients = 50
	for i := range clients {
		cl := c.newClient(c.opts(kgo.ClientID("app"), kgo.ConsumerGroup(fmt.Sprint("fifty-", i%10)), kgo.ConsumeTopics(c.orders)))
		go poll(cl)
	}
	await(t, func(t *assert.CollectT) { require.Len(t, c.findReports(t, "app"), clients) })
	for key, atMost := range map[string]time.Duration{dynconfig.FetchMinBytes: 70 * time.Second, dynconfig.SessionTimeout: 130 * time.Second} {
		start := time.Now()
		c.alterOverrides(map[string]string{key: "50000"})
		await(t, func(t *assert.CollectT) {
			applied := 0
			for _, r := range c.findReports(t, "app") {
				for _, o := range r.Overrides {
					if o.Key == key && o.State == pushconfig.Applied && o.InForce == "50000" {
						applied++
					}
				}
			}
			require.Equal(t, clients, applied)
		})
		t.Logf("%s: reported as applied by all after %s", key, time.Since(start).Round(time.Second))
		assert.Less(t, time.Since(start), atMost)
	}
}
