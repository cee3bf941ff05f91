package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAllUsersSelectsTheSameUsersAtEveryPercentage(t *testing.T) {
	cluster := clusterWith(3, nil)
	for i, user := range []string{"alice", "bob", "carol"} {
		cluster.Clients[i].User, cluster.Clients[i].Instance = user, firstSelectedAt(10+40*i)
	}
	cluster.Clients[2].Accepts = nil
	cluster.All = overrides(dynconfig.User("carol"), "acks=all fetch.min.bytes")
	cluster.All[1].Trial = &dynconfig.Trial{Percent: 10}
	bob := dynconfig.User("bob")
	for percent, wantOutside := range map[int]int{0: 0, 10: 1, 99: 1} {
		alterations, _, err := (&Request{AllUsers: true, Set: map[string]string{"acks": "1"}, Percent: percent}).Resolve(cluster)
		require.NoError(t, err)
		require.Len(t, alterations, 2, percent)
		assert.Equal(t, bob, alterations[1].Entity, percent)
		assert.Empty(t, alterations[0].OutsideCanary, percent)
		assert.Len(t, alterations[1].OutsideCanary, wantOutside, percent)
	}

	for name, r := range map[string]Request{"one user": {User: new("alice"), Percent: 10}, "no canary": {AllUsers: true}} {
		r.Set = map[string]string{"acks": "1", dynconfig.CompressionType: "zstd"} // no client accepts a codec
		alterations, _, err := r.Resolve(cluster)
		require.NoError(t, err)
		for _, alt := range alterations {
			assert.Empty(t, alt.OutsideCanary, name)
		}
	}
}

func TestOnlyALiveClientWithoutDoubtsShowsThatAValueWorks(t *testing.T) {
	shows := func(edit func(*admin.ClientReport, *pushconfig.Override)) bool {
		c := &admin.ClientReport{}
		c.Overrides = []pushconfig.Override{{Key: dynconfig.CompressionType, Value: "zstd", State: pushconfig.Applied}}
		edit(c, &c.Overrides[0])
		return showsThatValueWorks(c, dynconfig.CompressionType, "zstd")
	}
	assert.True(t, shows(func(*admin.ClientReport, *pushconfig.Override) {}))
	assert.False(t, shows(func(c *admin.ClientReport, _ *pushconfig.Override) { c.Silent = true }))
	assert.False(t, shows(func(_ *admin.ClientReport, s *pushconfig.Override) { s.Value = "gzip" }))
	assert.False(t, shows(func(_ *admin.ClientReport, s *pushconfig.Override) { s.State = pushconfig.Pending }))
	assert.False(t, shows(func(_ *admin.ClientReport, s *pushconfig.Override) { s.Problem = "MESSAGE_TOO_LARGE" }))
	assert.False(t, shows(func(_ *admin.ClientReport, s *pushconfig.Override) { s.Reason = control.UntestedReason }))
}
