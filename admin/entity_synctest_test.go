//go:build synctests

package admin_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestAdminNormalizesPrincipalsAndRemovesOverridesStoredWithAPrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		prefixed := dynconfig.User("User:alice").Client("app")
		misspelled := dynconfig.User("user:alice")
		want := []string{`user "alice", client id "app" acks=1`}
		setting := dynconfig.Setting{Standing: new("1")}

		trial := set(prefixed, "acks", "1")
		trial.Until = time.Now().Add(time.Hour)
		c.Alter(trial)
		_, err := c.Admin.Confirm(t.Context(), admin.Change{}, prefixed)
		require.NoError(t, err)
		require.Equal(t, want, permanentOverrides(t, c.Admin))
		c.Alter(admin.Alteration{Entity: prefixed, Delete: []string{"acks"}})
		require.Empty(t, permanentOverrides(t, c.Admin))
		_, err = c.Admin.SetOverrides(t.Context(), admin.Change{}, dynconfig.Override{Entity: prefixed, Key: "acks", Setting: setting})
		require.NoError(t, err)
		_, err = c.Admin.AlterOverrides(t.Context(), admin.Change{}, set(misspelled, "acks", "1"))
		require.ErrorContains(t, err, "User:alice")

		for _, entity := range []dynconfig.Entity{prefixed, misspelled} {
			stored := dynconfig.Override{Entity: entity, Key: "acks", Setting: setting}
			writeOverrideRecord(c, stored.Encode)
			require.Len(t, permanentOverrides(t, c.Admin), 2)
			c.Alter(admin.Alteration{Entity: entity, Delete: []string{"acks"}})
			require.Equal(t, want, permanentOverrides(t, c.Admin))

			writeOverrideRecord(c, stored.Encode)
			_, err = c.Admin.SetOverrides(t.Context(), admin.Change{}, dynconfig.Override{Entity: entity, Key: "acks"})
			require.NoError(t, err)
			require.Equal(t, want, permanentOverrides(t, c.Admin))
		}
	})
}

// writeOverrideRecord appends a record to the overrides topic without any validation.
func writeOverrideRecord(c *testcluster.Cluster, encode func(cluster string) (key, value []byte)) {
	c.T.Helper()
	key, value := encode("kfake")
	record := &kgo.Record{Topic: overridesTopic, Key: key, Value: value}
	require.NoError(c.T, c.PlainClient().ProduceSync(c.T.Context(), record).FirstErr())
}
