//go:build synctests

package probe

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

func TestShortagesAskAboutADeniedTopicEveryTwoMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		short := []kmsg.MetadataResponseTopicPartition{{Replicas: make([]int32, 5), ISR: make([]int32, 1)}}
		c := &scriptedCluster{partitions: map[string][]kmsg.MetadataResponseTopicPartition{"denied": short, "orders": short}, failsAt: 7}
		var found fleet.Shortages
		check := func(topics ...string) {
			found = Shortages(t.Context(), c, failuresOn("NOT_ENOUGH_REPLICAS", topics...), found)
			time.Sleep(2 * time.Second)
		}
		for range 30 { // clients take turns at naming their topics, and one request fails
			check("denied", "hidden", "orders")
			check("orders")
		}
		assert.Equal(t, 2, c.denials)
		assert.Equal(t, "DescribeConfigs", found["denied"].MissingACL)
		assert.Equal(t, "Describe", found["hidden"].MissingACL)
		assert.Contains(t, found, "orders")

		check("denied", "hidden", "orders")
		assert.Equal(t, 4, c.denials)
		short[0].ISR = make([]int32, 3)
		check("denied", "hidden", "orders")
		assert.NotContains(t, found, "orders", "other topics keep their pace")
	})
}
