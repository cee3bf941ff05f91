package control

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestAFullLogSkipsNewOverridesButFollowsChanges(t *testing.T) {
	var l overridesLog
	for i := range maxOverrides + 1 {
		l.store(0, dynconfig.Override{Key: strconv.Itoa(i)})
	}
	changed := dynconfig.Override{Key: "0", Reason: "changed"}
	l.store(0, changed)
	assert.Equal(t, 1, l.skipCount)
	assert.Equal(t, changed, l.latest[changed.Target()])
}

func TestAFullHistoryDropsItsOldestEvent(t *testing.T) {
	var l overridesLog
	header := new(dynconfig.Header)
	for i := range int64(maxOverrides + 1) {
		l.addToHistory(&kgo.Record{Offset: i}, dynconfig.Event{Header: header})
	}
	assert.EqualValues(t, 1, l.history[0].ID)
	assert.EqualValues(t, maxOverrides, l.history[len(l.history)-1].ID)
}
