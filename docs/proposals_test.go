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

var (
	testFunc  = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	namedTest = regexp.MustCompile("^`(Test\\w+)`$")
	fileLink  = regexp.MustCompile(`^\[[^]]+\]\(([^)]+)\)$`)
)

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

func TestProposalRulesLinkToExistingFilesAndTests(t *testing.T) {
	tests := testNames(t)
	rules := 0
	for line := range strings.Lines(readPage(t, "proposals.md")) {
		row, ok := strings.CutPrefix(strings.TrimSpace(line), "| ")
		if !ok || strings.HasPrefix(row, "---") || strings.HasPrefix(row, "rule |") {
			continue
		}
		rules++
		cells := strings.Split(strings.TrimSuffix(row, " |"), " | ")
		require.Len(t, cells, 4, line)
		for _, cell := range cells {
			assert.NotEmpty(t, strings.TrimSpace(cell), line)
		}
		for source := range strings.SplitSeq(cells[2], ", ") {
			link := fileLink.FindStringSubmatch(source)
			require.NotNil(t, link, "%s is not a link: %s", source, line)
			assert.FileExists(t, link[1])
		}
		for name := range strings.SplitSeq(cells[3], ", ") {
			found := namedTest.FindStringSubmatch(name)
			require.NotNil(t, found, "%s is not a test name: %s", name, line)
			assert.True(t, tests[found[1]], "there is no %s", name)
		}
	}
	assert.Greater(t, rules, 60)
}
