package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestVersionFlagMatchesTheVersionCommand(t *testing.T) {
	assert.Equal(t, mustRun(t, "version"), mustRun(t, "--version"))
}
