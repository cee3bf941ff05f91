package control_test

import (
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestMain(m *testing.M) {
	testenv.SaveCPU()
	goleak.VerifyTestMain(m)
}

func TestAReportWithoutConfigurationsIsNotPushed(t *testing.T) {
	b, err := fakebroker.New(fakebroker.Policy(nil))
	require.NoError(t, err)
	defer b.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...))
	require.NoError(t, err)
	defer cl.Close()
	session := control.New(control.Config{
		Client:   cl,
		Protocol: wire.DefaultProtocol(),
		Names:    control.DefaultNames(""),
		Dial: func(ctx context.Context, network, host string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, host)
		},
		Log: func(kgo.LogLevel, string, ...any) {},
	}).NewSession()
	defer session.CloseConns()
	err = session.Discover(t.Context(), control.QueryAll)
	require.NoError(t, err)
	sent, err := session.SendReport(t.Context(), new(pushconfig.Report))
	require.NoError(t, err)
	assert.False(t, sent)
	assert.Empty(t, b.Pushes())
	clean, _ := sensitive.Filter(sensitive.Entry{Key: "acks", Value: "all", Type: sensitive.String})
	sent, err = session.SendReport(t.Context(), &pushconfig.Report{Configs: clean})
	require.NoError(t, err)
	assert.True(t, sent)
	assert.Len(t, b.Pushes(), 1)
}
