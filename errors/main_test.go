package errors_test

import (
	"testing"

	"github.com/kcfg-go/kcfg/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.FixRapidSeed()
	m.Run()
}
