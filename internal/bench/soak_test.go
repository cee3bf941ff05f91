//go:build soak && synctests

package bench

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

func TestSoakTenThousandClients(t *testing.T) {
	for name, w := range ways {
		t.Run(name, func(t *testing.T) { fleetInMemory(t, w, 10_000, 5*time.Minute) })
	}
}

// It takes real time, and so its busiest second depends on the machine.
func TestSoakAThousandClientsOnKafka(t *testing.T) {
	version, asked := kafkatest.RequestedVersion()
	if !asked {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	c, err := kafkatest.Start(t.Context(), kafkatest.Options{Version: version})
	require.NoError(t, err)
	defer func() { assert.NoError(t, c.Close()) }()
	const interval = 30 * time.Second
	setUp(t, admin.Setup{Interval: interval}, kgo.SeedBrokers(c.Addrs()...))
	for name, w := range ways {
		t.Run(name, func(t *testing.T) { fleet(t, w, 1000, interval, new(net.Dialer).DialContext, c.Addrs()...) })
	}
}

func TestSoakFlipsOfAcks(t *testing.T) { flips(t, 4000) }

func TestSoakDeathsOfBrokers(t *testing.T) {
	t.Run("without acks=0", func(t *testing.T) { deaths(t, 100, "all", "1", "") })
	t.Run("with acks=0", func(t *testing.T) { deaths(t, 100, "all", "1", "0", "") })
}
