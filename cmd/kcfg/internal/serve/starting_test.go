package serve

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/probe"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestListingsDoNotTakeAStartingBrokerForAnEmptyCluster(t *testing.T) {
	c := testcluster.New(t)
	cl := c.PlainClient()
	var hasStarted atomic.Bool
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return req.ResponseKind(), nil, !hasStarted.Load()
	})
	_, err := checkTopics(t.Context(), cl)
	require.ErrorContains(t, err, "still starting")
	_, err = probe.AllGroups(t.Context(), cl)
	require.ErrorContains(t, err, "still starting")

	hasStarted.Store(true)
	found, err := checkTopics(t.Context(), cl)
	require.NoError(t, err)
	require.Equal(t, 1, found.Checked)
}
