//go:build synctests

package admin_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestAHiddenChangeIsStoredAndAStaleOneIsNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), testcluster.New(t).Setup(admin.Setup{})
		other := c.PlainClient(kgo.TransactionalID("other"), kgo.TransactionTimeout(10*time.Minute))
		require.NoError(t, other.BeginTransaction())
		require.NoError(t, other.ProduceSync(ctx, &kgo.Record{Topic: "_kcfg_dynamic_configs", Key: []byte("x")}).FirstErr())
		raiseAcks := func(user string) error {
			_, err := c.Admin.AlterOverrides(ctx, admin.Change{}, admin.Alteration{Entity: dynconfig.User(user), Set: map[string]string{"acks": "all"}})
			return err
		}

		err := raiseAcks("hidden")
		require.ErrorIs(t, err, cfgerrors.ErrHidden)
		require.NotErrorIs(t, err, cfgerrors.ErrStale)
		assert.NotRegexp(t, ".kcfg: ", err.Error())
		_, setupErr := c.Admin.Setup(ctx, admin.Setup{})
		for _, err := range []error{raiseAcks("stale"), c.Admin.Suspend(ctx, admin.Change{}, true), setupErr} {
			require.ErrorIs(t, err, cfgerrors.ErrStale)
			require.NotErrorIs(t, err, cfgerrors.ErrHidden)
			assert.NotRegexp(t, ".kcfg: ", err.Error())
		}

		require.NoError(t, other.EndTransaction(ctx, kgo.TryAbort))
		stored, err := c.Admin.Overrides(ctx)
		require.NoError(t, err)
		require.Len(t, stored.All, 1)
		assert.Equal(t, "hidden", stored.All[0].Entity.User())
		assert.Nil(t, stored.Suspension)
	})
}
