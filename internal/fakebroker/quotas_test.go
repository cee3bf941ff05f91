package fakebroker

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeClientQuotasMatchesAsKafkaDoes(t *testing.T) {
	cl := startBroker(t).newClient(t)
	alice, app := new("alice"), new("app")
	for i, entity := range []kadm.ClientQuotaEntity{
		{{Type: "user"}},
		{{Type: "user", Name: alice}},
		{{Type: "user", Name: alice}, {Type: "client-id"}},
		{{Type: "client-id", Name: app}},
	} {
		_, err := kadm.NewClient(cl).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{
			{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(i + 1)}}},
		})
		require.NoError(t, err)
	}
	type components = []kmsg.DescribeClientQuotasRequestComponent
	anyUser := components{{EntityType: "user", MatchType: kmsg.QuotasMatchTypeAny}}
	for name, tt := range map[string]struct {
		components components
		strict     bool
		want       []float64
	}{
		"no match":         {components{{EntityType: "client-id", Match: alice}}, true, nil},
		"one name":         {components{{EntityType: "user", Match: alice}}, true, []float64{2}},
		"the default":      {components{{EntityType: "user", MatchType: kmsg.QuotasMatchTypeDefault}}, true, []float64{1}},
		"any user":         {anyUser, true, []float64{1, 2}},
		"any user, loose":  {anyUser, false, []float64{1, 2, 3}},
		"a user's clients": {components{{EntityType: "user", Match: alice}, {EntityType: "client-id", MatchType: kmsg.QuotasMatchTypeAny}}, true, []float64{3}},
		"everything":       {nil, false, []float64{1, 2, 3, 4}},
	} {
		req := kmsg.DescribeClientQuotasRequest{Components: tt.components, Strict: tt.strict}
		resp, err := req.RequestWith(t.Context(), cl)
		require.NoError(t, err)
		assert.NotNil(t, resp.Entries, name)
		var got []float64
		for _, entry := range resp.Entries {
			got = append(got, entry.Values[0].Value)
		}
		assert.ElementsMatch(t, tt.want, got, name)
	}
}
