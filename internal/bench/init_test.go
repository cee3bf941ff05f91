package bench

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Every application pays for the initialization of the packages that it imports, even with KCFG_DISABLED.
func TestImportingTheLibraryAllocatesLittle(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)

	total := 0
	for _, m := range regexp.MustCompile(`(?m)^init github\.com/kcfg-go/kcfg/.* (\d+) bytes`).FindAllSubmatch(out, -1) {
		n, err := strconv.Atoi(string(m[1]))
		require.NoError(t, err)
		total += n
	}
	assert.Positive(t, total, "%s", out)
	assert.Less(t, total, 200<<10, "compile patterns with package lazyregexp:\n%s", out)
}
