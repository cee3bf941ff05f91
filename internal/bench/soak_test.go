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
	for name, newClient := range kcfgFactories {
		t.Run(name, func(t *testing.T) { runFleetInMemory(t, newClient, 10_000, 5*time.Minute) })
	}
}

// This test runs in real time, so its busiest second depends on the machine and is not checked.
func TestSoakAThousandClientsOnKafka(t *testing.T) {
	version, requested := kafkatest.RequestedVersion()
	if !requested {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	c, err := kafkatest.Start(t.Context(), kafkatest.Options{Version: version})
	require.NoError(t, err)
	defer func() { assert.NoError(t, c.Close()) }()
	const interval = 30 * time.Second
	setUp(t, admin.Setup{Interval: interval}, kgo.SeedBrokers(c.Addrs()...))
	for name, newClient := range kcfgFactories {
		t.Run(name, func(t *testing.T) { runFleet(t, newClient, 1000, interval, new(net.Dialer).DialContext, c.Addrs()...) })
	}
}

func TestSoakFlipsOfAcks(t *testing.T) { testAcksFlips(t, 4000) }

func TestSoakDeathsOfBrokers(t *testing.T) {
	t.Run("without acks=0", func(t *testing.T) { testBrokerDeaths(t, 100, "all", "1", "") })
	t.Run("with acks=0", func(t *testing.T) { testBrokerDeaths(t, 100, "all", "1", "0", "") })
}
