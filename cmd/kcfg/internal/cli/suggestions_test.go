package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// sourceTexts returns the string literals of the command and of the library packages whose errors it prints, by position.
func sourceTexts(t *testing.T) map[string]string {
	t.Helper()
	texts := make(map[string]string)
	files := token.NewFileSet()
	for _, dir := range []string{"cmd/kcfg", "admin", "dynconfig", "errors", "internal/control"} {
		require.NoError(t, filepath.WalkDir("../../../../"+dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for node := range ast.Preorder(file) {
				if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
					texts[files.Position(literal.Pos()).String()], _ = strconv.Unquote(literal.Value)
				}
			}
			return nil
		}))
	}
	return texts
}

func TestEveryCommandInAMessageIsValidWithTheConnectionFlags(t *testing.T) {
	quoted := regexp.MustCompile(`"kcfg [a-z]+[^"]*"`)
	unquoted := regexp.MustCompile(`(?i)\b(?:run|check|with|use|see) kcfg (?:alter|apply|confirm|history|restore|resume|setup|show|status|suspend|undo)\b`)
	examples := strings.NewReplacer("%d", "7", "%s", "", "DURATION", "1m", "\n", " ")
	connection := output.Connection{"--bootstrap-server prod:1"}
	count := 0
	for position, text := range sourceTexts(t) {
		assert.NotRegexp(t, unquoted, text, "%s: a command gets the flags only in double quotes", position)
		for _, command := range quoted.FindAllString(text, -1) {
			count++
			completed := connection.Complete(examples.Replace(command))
			cmd, args, err := new(app).rootCommand().Find(strings.Fields(strings.Trim(completed, `"`))[1:])
			require.NoError(t, err, position)
			if slices.Contains(args, "--help") || slices.Contains([]string{"broker", "rules", "version"}, cmd.Name()) {
				continue
			}
			if assert.NoError(t, cmd.ParseFlags(args), "%s: %s", position, completed) {
				assert.True(t, cmd.Flags().Changed("bootstrap-server"), "%s: %s", position, completed)
			}
		}
	}
	assert.Greater(t, count, 50)
}
