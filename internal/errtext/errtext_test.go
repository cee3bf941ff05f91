package errtext

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPublicKeepsOnePrefixAndTheCause(t *testing.T) {
	inner := Errorf("read: %w", io.EOF)
	for want, err := range map[string]error{
		"kcfg: EOF":                        io.EOF,
		"kcfg: read: EOF":                  inner,
		"kcfg: a: b: read: EOF":            fmt.Errorf("a: %w", fmt.Errorf("b: %w", inner)),
		"kcfg: read: EOF\nread: EOF":       errors.Join(inner, inner),
		`kcfg: group "kcfg: x": read: EOF`: fmt.Errorf("group %q: %w", "kcfg: x", inner),
	} {
		got := Public(err)
		require.EqualError(t, got, want)
		require.ErrorIs(t, got, io.EOF)
		assert.Same(t, got, Public(got))
	}
	assert.NoError(t, Public(nil))
}

func TestJoinedErrorsCanStillBeListed(t *testing.T) {
	var joined interface{ Unwrap() []error }
	require.ErrorAs(t, Public(errors.Join(io.EOF, io.ErrClosedPipe)), &joined)
	assert.Equal(t, []error{io.EOF, io.ErrClosedPipe}, joined.Unwrap())
}

func TestJoinGivesTheSameResultAsPublic(t *testing.T) {
	require.NoError(t, Join(nil))
	errs := []error{Errorf("read: %w", io.EOF), fmt.Errorf("group %q: %w", "kcfg: x", Public(io.ErrClosedPipe))}
	assert.Equal(t, Public(errors.Join(errs...)), Join(errs))
}
