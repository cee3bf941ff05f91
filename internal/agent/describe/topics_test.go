package describe

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/internal/override/produce"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestRejectedTopicsAreNamedOnlyIfTheyMayLeaveTheClient(t *testing.T) {
	const token = "AKIAIOSFODNN7EXAMPLE"
	known := map[[16]byte]string{{1}: "orders", {2}: "ledger", {3}: token}
	byID := func(n byte) produce.Topic { return produce.Topic{ID: [16]byte{n}} }
	for name, tt := range map[string]struct {
		topics       []produce.Topic
		hasAllowList bool
		want         []string
		lookups      int
	}{
		"names":           {topics: []produce.Topic{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}}, want: []string{"a", "b", "c"}},
		"IDs":             {topics: []produce.Topic{byID(1), byID(2)}, want: []string{"ledger", "orders"}, lookups: 1},
		"a name and ID":   {topics: []produce.Topic{byID(1), {Name: "orders"}}, want: []string{"orders"}, lookups: 1},
		"an unknown ID":   {topics: []produce.Topic{byID(1), byID(9)}, want: []string{"orders"}, lookups: 1},
		"sensitive names": {topics: []produce.Topic{byID(3), {Name: token}}, lookups: 1},
		"an allow-list":   {topics: []produce.Topic{byID(1), {Name: "a"}}, hasAllowList: true},
	} {
		d, _ := newDescriber(t, Options{HasAllowList: tt.hasAllowList}, nil)
		r := d.Outgoing(pushconfig.Report{})
		lookups := 0
		new(Describer).AddRejectedTopics(r, map[string][]produce.Topic{"acks": tt.topics}, func([][16]byte) map[[16]byte]string {
			lookups++
			return known
		})
		assert.Equal(t, tt.want, r.RejectedTopics["acks"], name)
		assert.Equal(t, tt.want == nil, r.RejectedTopics == nil, name)
		assert.Equal(t, tt.lookups, lookups, name)
	}
}
