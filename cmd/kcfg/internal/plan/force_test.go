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
	assert.Equal(t, "\nForce acks-0 only if you can afford to lose records.\nForce short-trial only if you accept that some clients miss the trial.",
		ForceAdvice([]string{acksZero, shortTrial}))
	assert.Contains(t, ForceAdvice([]string{unknownTarget}), "kcfg acls --help")
}
