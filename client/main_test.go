package client_test

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const minute = time.Minute

const (
	reportsTopic   = "_kcfg_clients"
	overridesTopic = "_kcfg_dynamic_configs"
)
