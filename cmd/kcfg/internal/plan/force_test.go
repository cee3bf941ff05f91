package plan

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEveryGuardSaysWhenItIsSafeToForce(t *testing.T) {
	saidByFinding := []string{HiddenClients, ConnectionRate, DeletesRecords, OfflinePartition, RetentionReset, GroupType, UnknownKey}
	for _, guard := range Guards() {
		if advice := ForceAdvice([]string{guard}); slices.Contains(saidByFinding, guard) {
			assert.Empty(t, advice, guard)
		} else {
			assert.Contains(t, advice, "\nForce "+guard+" only if ")
		}
	}
}

func TestForceAdviceHasALineForEachGuard(t *testing.T) {
	assert.Equal(t, "\nForce acks-0 only if you can afford to lose records.\nForce busy-fetch only if the brokers can take that load.",
		ForceAdvice([]string{acksZero, busyFetch}))
	assert.Contains(t, ForceAdvice([]string{unknownTarget}), "kcfg acls --help")
}
