package control

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyReasonsWithSecretsAreWithheld(t *testing.T) {
	const jira = "https://example.atlassian.net/browse/OPS-12?atlOrigin=eyJpIjoiYWJjZGVmMDEyMzQ1Njc4OSIsInAiOiJqIn0"
	for _, reason := range []string{
		"", "slow disks", "J\xfcrgen asked", "acks=all for the ledger", "INC-42: password rotation broke auth", "fix(auth): refresh token expiry",
		"commit 0c5f3a9d8e7b6a1f2c3d4e5f60718293a4b5c6d7", "https://example.com/infra/pull/12#issuecomment-1234567", jira,
	} {
		assert.Equal(t, reason, FilterReason(reason))
	}
	for _, reason := range []string{"see postgres://a:hunter2@db", "sasl.password=hunter2", "\xfc password=hunter2", jira + "&token=abc123def"} {
		assert.Equal(t, "(withheld)", FilterReason(reason), reason)
	}
}
