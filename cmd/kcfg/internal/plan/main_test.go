package plan

import (
	"testing"

	"github.com/kcfg-go/kcfg/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.SaveCPU()
	m.Run()
}
