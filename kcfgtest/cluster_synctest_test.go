//go:build synctests

package kcfgtest_test

import (
	"testing"
	"testing/synctest"
)

func TestClusterWorksInVirtualTime(t *testing.T) { synctest.Test(t, checkReportAndOverride) }

func TestConcurrentCallsDoNotStopVirtualTime(t *testing.T) { synctest.Test(t, useConcurrently) }

func TestAnOverrideIsAppliedWhenProduceSyncReturnsInVirtualTime(t *testing.T) {
	synctest.Test(t, checkAppliedAfterProduceSync)
}
