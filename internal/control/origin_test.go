package control

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestInheritOriginKeepsTheOriginOfAnUnchangedValue(t *testing.T) {
	var l overridesLog
	for _, step := range []struct{ value, reason, want string }{
		{"all", "INC-1", "INC-1"}, {"all", "trial", "INC-1"}, {"all", "undo", "INC-1"}, {"1", "faster", "faster"},
	} {
		o := dynconfig.Override{Setting: dynconfig.Setting{Standing: &step.value}, Reason: step.reason}
		l.inheritOrigin(&o)
		l.store(0, o)
		origin, _ := o.Origins()
		assert.Equal(t, step.want, origin.Reason)
	}
}
