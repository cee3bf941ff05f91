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
)

func TestAdminNormalizesPrincipalsAndRemovesOverridesStoredWithAPrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t).setup(admin.Setup{})
		prefixed := dynconfig.User("User:alice").Client("app")
		misspelled := dynconfig.User("user:alice")
		want := []string{`user "alice", client id "app" acks=1`}
		setting := dynconfig.Setting{Standing: new("1")}

		trial := set(prefixed, "acks", "1")
		trial.Until = time.Now().Add(time.Hour)
		c.change(trial)
		_, err := c.admin.Confirm(t.Context(), admin.Change{}, prefixed)
		require.NoError(t, err)
		require.Equal(t, want, standing(t, c.admin))
		c.change(admin.Alteration{Entity: prefixed, Delete: []string{"acks"}})
		require.Empty(t, standing(t, c.admin))
		_, err = c.admin.SetOverrides(t.Context(), admin.Change{}, dynconfig.Override{Entity: prefixed, Key: "acks", Setting: setting})
		require.NoError(t, err)
		_, err = c.admin.AlterOverrides(t.Context(), admin.Change{}, set(misspelled, "acks", "1"))
		require.ErrorContains(t, err, "User:alice")

		for _, entity := range []dynconfig.Entity{prefixed, misspelled} {
			stored := dynconfig.Override{Entity: entity, Key: "acks", Setting: setting}
			c.write(stored.Encode)
			require.Len(t, standing(t, c.admin), 2)
			c.change(admin.Alteration{Entity: entity, Delete: []string{"acks"}})
			require.Equal(t, want, standing(t, c.admin))

			c.write(stored.Encode)
			_, err = c.admin.SetOverrides(t.Context(), admin.Change{}, dynconfig.Override{Entity: entity, Key: "acks"})
			require.NoError(t, err)
			require.Equal(t, want, standing(t, c.admin))
		}
	})
}

// write appends a record to the overrides topic without any validation.
func (c *cluster) write(encode func(cluster string) (key, value []byte)) {
	c.t.Helper()
	key, value := encode("kfake")
	record := &kgo.Record{Topic: overridesTopic, Key: key, Value: value}
	require.NoError(c.t, c.client().ProduceSync(c.t.Context(), record).FirstErr())
}
