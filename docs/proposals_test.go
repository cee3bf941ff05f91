package docs_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var testFunc = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

// testNames returns the names of all test functions in the repository.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := make(map[string]bool)
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, found := range testFunc.FindAllSubmatch(source, -1) {
			names[string(found[1])] = true
		}
		return err
	})
	require.NoError(t, err)
	return names
}

func TestProposalRulesNameExistingFilesAndTests(t *testing.T) {
	tests := testNames(t)
	rules := strings.Split(strings.TrimSuffix(readPage(t, "testdata/proposals.tsv"), "\n"), "\n")
	require.Equal(t, "proposal\trule\tin kcfg\tcode\ttests", rules[0])
	for _, rule := range rules[1:] {
		cells := strings.Split(rule, "\t")
		require.Len(t, cells, 5, rule)
		for _, cell := range cells {
			assert.NotEmpty(t, strings.TrimSpace(cell), rule)
		}
		for file := range strings.FieldsSeq(cells[3]) {
			assert.FileExists(t, filepath.Join("..", file))
		}
		for name := range strings.FieldsSeq(cells[4]) {
			assert.True(t, tests[name], "there is no %s", name)
		}
	}
	assert.Greater(t, len(rules[1:]), 60)
}
