package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestMemberIndexFindsEachFormOfMemberIDByItsSuffix(t *testing.T) {
	members := []GroupMember{{ID: "orders-1b7c2d54-6f0e-4a0e-9f6b-6a2d0c1e9b3f"}, {ID: "q3Zr8Kx1TfW0b5Lm-2Yh_A"}, {ID: "short"}}
	index := NewMemberIndex([]ConsumerGroup{{Name: "billing", Described: members}})
	for _, want := range members[:2] {
		got, found := index.Find(&pushconfig.Report{MemberSuffix: control.MemberSuffix(want.ID)})
		assert.True(t, found, want.ID)
		assert.Equal(t, Membership{want, "billing"}, got)
	}
	_, found := index.Find(&pushconfig.Report{})
	assert.False(t, found)
}
