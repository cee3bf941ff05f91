package stored

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestStoredReportsKeepTheEndOfAWithheldMemberID(t *testing.T) {
	const suffix = "f6b-6a2d0c1e9b3f"
	assert.Equal(t, suffix, readReports(t, "reports-withheld-member")[0].MemberSuffix)
	assert.Equal(t, suffix, readSnapshot(t, "clients-withheld-member.json").Clients[0].MemberSuffix)
}
