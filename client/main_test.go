package client_test

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.SaveCPU()
	goleak.VerifyTestMain(m)
}

const minute = time.Minute

const (
	reportsTopic   = "_kcfg_clients"
	overridesTopic = "_kcfg_dynamic_configs"
)
