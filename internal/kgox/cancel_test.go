package kgox

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCancelAsTimeoutChangesOnlyTheError(t *testing.T) {
	type key struct{}
	deadline := time.Now().Add(time.Hour)
	parent, stop := context.WithDeadline(context.WithValue(t.Context(), key{}, "value"), deadline)
	defer stop()
	parent, cancel := context.WithCancelCause(parent)
	ctx := CancelAsTimeout(parent)
	earlier, stop := context.WithCancel(ctx)
	defer stop()
	assert.NoError(t, ctx.Err())
	assert.NoError(t, context.Cause(ctx))

	cancel(errors.New("shutting down"))
	later, stop := context.WithCancel(ctx)
	defer stop()
	for name, ctx := range map[string]context.Context{"itself": ctx, "derived earlier": earlier, "derived later": later} {
		<-ctx.Done()
		assert.Equal(t, context.DeadlineExceeded, ctx.Err(), name)
		assert.Equal(t, context.DeadlineExceeded, context.Cause(ctx), name)
		assert.Equal(t, "value", ctx.Value(key{}), name)
		got, _ := ctx.Deadline()
		assert.Equal(t, deadline, got, name)
	}
}

func TestCancelAsTimeoutEndsAnHTTPRequestWithATimeout(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	finished := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		cancel()
		<-finished
	}))
	defer server.Close()
	defer close(finished)

	req, err := http.NewRequestWithContext(CancelAsTimeout(ctx), http.MethodPost, server.URL, http.NoBody)
	require.NoError(t, err)
	resp, err := server.Client().Do(req)
	if err == nil {
		_ = resp.Body.Close()
	}
	require.ErrorIs(t, err, context.DeadlineExceeded)
	assert.NotErrorIs(t, err, context.Canceled)
}
