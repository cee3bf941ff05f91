package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheHelpOfAlterStartsWithTheFlagsForOverrides(t *testing.T) {
	help := mustRun(t, "alter", "--help")
	assert.Equal(t, help, mustRun(t, "help", "alter"))
	sections := regexp.MustCompile(`\n(?:Flags|Broker-side targets|Flags of kafka-configs\.sh|Global Flags):\n`).Split(help, -1)
	require.Len(t, sections, 5)
	flag := regexp.MustCompile(`(?m)^  (?:-., |    )--[a-z-]+`)
	for i, want := range []int{0, 14, 10, 8} {
		assert.Len(t, flag.FindAllString(sections[i], -1), want, sections[i])
	}
	assert.Contains(t, sections[1], "--percent")
	assert.Contains(t, sections[2], "--topic")
	assert.Contains(t, sections[3], "--add-config")
	assert.Contains(t, sections[4], "--help")
	description, _, _ := strings.Cut(help, "Usage:")
	assert.NotContains(t, description, "guard")
}
