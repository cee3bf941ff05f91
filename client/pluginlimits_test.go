package client_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

func TestNewPluginRejectsLongNamesOnlyWithEnforceIdentifierLimits(t *testing.T) {
	clientID := func(length int) []kgo.Opt { return []kgo.Opt{kgo.ClientID(strings.Repeat("x", length))} }
	_, err := client.NewPlugin(clientID(250), client.EnforceIdentifierLimits())
	require.ErrorAs(t, err, new(*cfgerrors.IdentifierTooLargeError))
	_, err = client.NewPlugin(clientID(249), client.EnforceIdentifierLimits())
	require.NoError(t, err)
	_, err = client.NewPlugin(clientID(250))
	require.NoError(t, err)

	t.Setenv("KCFG_DISABLED", "true")
	_, err = client.NewPlugin(clientID(250), client.EnforceIdentifierLimits())
	require.NoError(t, err)
}
