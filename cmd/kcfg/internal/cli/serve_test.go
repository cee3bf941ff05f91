package cli

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The test follows the steps in the README and reads the front page of the web UI.
func TestServeShowsWhichDemoApplicationsCanLoseRecords(t *testing.T) {
	_, addr, _ := startBroker(t, "--demo", "--port", "0")
	ctx, stop := context.WithCancel(t.Context())
	out := make(outputChan, 100)
	code := make(chan int, 1)
	go func() {
		code <- Run(ctx, out, out, []string{"serve", "--listen", "localhost:0", "--bootstrap-server", addr})
	}()
	url := strings.TrimSpace(<-out)
	page := ""
	for !strings.Contains(page, "applications report") || strings.Contains(page, "still loading") {
		resp, err := http.Get(url)
		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		page = string(body)
	}
	http.DefaultClient.CloseIdleConnections()
	_, rest, found := strings.Cut(page, "records can be lost if the leader fails.")
	require.True(t, found, page)
	losing, _, _ := strings.Cut(rest, "</section>")
	for _, want := range []string{"payments-gateway", "team-payments", "kgo.RequiredAcks(kgo.AllISRAcks())"} {
		assert.Contains(t, losing, want)
	}
	stop()
	assert.Equal(t, exitOK, <-code, "an interrupt is a normal exit")
}

func TestServeRejectsInvalidFlags(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	require.NoError(t, os.WriteFile(empty, []byte("\n"), 0o600))
	for args, want := range map[string]string{
		"--listen :8443":             "pass --no-auth",
		"--listen 8443":              "missing port",
		"--page-cert none":           "--page-cert and --page-key must be used together",
		"--password-file " + empty:   "a file that contains a password",
		"--page-client-ca " + empty:  "--page-client-ca: the file is empty",
		"--rules " + empty + ".yaml": "no such file",
	} {
		var out bytes.Buffer
		assert.Equal(t, exitUsage, Run(t.Context(), &out, &out, append([]string{"serve"}, strings.Fields(args)...)), args)
		assert.Contains(t, out.String(), want, args)
	}
}

func TestServeWaitsForAnUnreachableBroker(t *testing.T) {
	_, addr, stopBroker := startBroker(t, "--port", "0")
	stopBroker()
	ctx, stop := context.WithCancel(t.Context())
	out, log := make(outputChan, 100), make(outputChan, 100)
	code := make(chan int, 1)
	go func() {
		code <- Run(ctx, out, log, []string{"serve", "--listen", "localhost:0", "--bootstrap-server", addr})
	}()
	assert.Regexp(t, "Since .* be reached", <-log)
	stop()
	assert.Equal(t, exitOK, <-code)
}

func TestServeLogsCommandsWithTheirPrefixAndTheConnection(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	ctx, stop := context.WithCancel(t.Context())
	out, log := make(outputChan, 100), make(outputChan, 100)
	code := make(chan int, 1)
	go func() {
		code <- Run(ctx, out, log, []string{"serve", "--listen", "127.0.0.1:0", "--topics-prefix", "team.", "--bootstrap-server", addr})
	}()
	assert.Contains(t, <-log, `Run "kcfg setup --topics-prefix team. --bootstrap-server `+addr+`"`)
	stop()
	assert.Equal(t, exitOK, <-code)
}
