package serve

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/groups"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestListingsDoNotTakeAStartingBrokerForAnEmptyCluster(t *testing.T) {
	c := testcluster.New(t)
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return req.ResponseKind(), nil, true
	})
	_, err := checkTopics(t.Context(), c.PlainClient())
	require.ErrorContains(t, err, "still starting")
	_, err = groups.All(t.Context(), c.PlainClient())
	require.ErrorContains(t, err, "still starting")
}
