package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

type frozenUser string

func (u frozenUser) Validate(_ context.Context, r client.PolicyRequest) error {
	if r.Entity.User() == string(u) {
		return errors.New("frozen")
	}
	return nil
}

func TestNewAdminTranslatesItsOptions(t *testing.T) {
	c := testcluster.New(t)
	adm, err := client.NewAdmin(c.PlainClient(), client.TopicsPrefix("team."), client.Principal("User:ops"),
		client.CheckAlterations(frozenUser("ledger")), client.EnforceIdentifierLimits())
	require.NoError(t, err)
	_, err = adm.Setup(t.Context(), client.Setup{})
	require.NoError(t, err)
	assert.NotNil(t, c.TopicInfo("team."+reportsTopic))

	alter := func(user string) error {
		_, err := adm.AlterOverrides(t.Context(), client.Change{}, client.Alteration{Entity: dynconfig.User(user), Set: map[string]string{"acks": "1"}})
		return err
	}
	require.ErrorContains(t, alter("ledger"), "frozen")
	require.ErrorContains(t, alter(strings.Repeat("x", 250)), "249")
	require.NoError(t, alter("orders"))
	history, err := adm.History(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "ops", history[0].By)
}
