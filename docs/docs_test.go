// Package docs_test checks that the documentation matches the code.
package docs_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var update = flag.Bool("update", false, "write the generated tables into the pages")

func readPage(t *testing.T, page string) string {
	t.Helper()
	b, err := os.ReadFile(page)
	require.NoError(t, err)
	return string(b)
}

// assertGeneratedSection checks that the lines between <!-- name --> and <!-- /name --> in a page equal
// want. With -update, it rewrites those lines instead.
func assertGeneratedSection(t *testing.T, page, name string, want []string) {
	t.Helper()
	text := readPage(t, page)
	before, rest, hasStart := strings.Cut(text, "<!-- "+name+" -->\n")
	got, after, hasEnd := strings.Cut(rest, "<!-- /"+name+" -->")
	require.True(t, hasStart && hasEnd, "%s has no section %s", page, name)
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(before+"<!-- "+name+" -->\n"+strings.Join(want, "\n")+"\n<!-- /"+name+" -->"+after), 0o644))
		return
	}
	assert.Equal(t, want, strings.Split(strings.TrimSuffix(got, "\n"), "\n"), "run the test with -update")
}

// The client guide refers its readers to godoc for the options.
func TestGodocDescribesEveryClientOption(t *testing.T) {
	files, err := parser.ParseDir(token.NewFileSet(), "../client", nil, parser.ParseComments) //nolint:staticcheck // one package, no build tags
	require.NoError(t, err)
	options := 0
	for _, f := range files["client"].Files {
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok || fn.Recv != nil || fn.Type.Results == nil || len(fn.Type.Results.List) != 1 {
				continue
			}
			if id, ok := fn.Type.Results.List[0].Type.(*ast.Ident); ok && id.Name == "Option" {
				options++
				assert.Contains(t, fn.Doc.Text(), fn.Name.Name+" ")
			}
		}
	}
	assert.Greater(t, options, 10)
}

var recordExamples = regexp.MustCompile(`(?m)^key   (.*)\nvalue (.*)$`)

func TestTopicsPageShowsValidRecords(t *testing.T) {
	page := readPage(t, "topics.md")
	const cluster = "MkU3OEVBNTcwNTJENDM2Qg"
	found := recordExamples.FindAllStringSubmatch(page, -1)
	require.Len(t, found, 3)
	for _, example := range found {
		header, override, err := dynconfig.ParseRecord(cluster, []byte(example[1]), []byte(example[2]), nil)
		require.NoError(t, err, example[0])
		var key, value []byte
		if header != nil {
			key, value = header.Encode()
		} else {
			key, value = override.Encode(cluster)
		}
		assert.Equal(t, []string{string(key), string(value)}, example[1:])
	}
	_, rest, _ := strings.Cut(page, "```json\n")
	report, _, _ := strings.Cut(rest, "\n```")
	r, err := pushconfig.ParseReport([]byte(report))
	require.NoError(t, err)
	assert.Len(t, r.Configs, 1)
	assert.Len(t, r.Overrides, 1)
}

// The page must list the configs that Setup uses to create the topics on a cluster with three brokers.
func TestTopicsPageListsTheTopicConfigs(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	require.NoError(t, err)
	defer c.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	require.NoError(t, err)
	defer cl.Close()
	names := []string{"_kcfg_dynamic_configs", "_kcfg_clients"}
	settings := make(map[string][]string)
	adm, err := admin.New(cl)
	require.NoError(t, err)
	_, err = adm.Setup(t.Context(), admin.Setup{})
	require.NoError(t, err)
	for i, name := range names {
		for key, value := range c.TopicInfo(name).Configs {
			if settings[key] == nil {
				settings[key] = make([]string, len(names))
			}
			settings[key][i] = "`" + *value + "`"
		}
	}
	want := []string{"| setting | `_kcfg_dynamic_configs` | `_kcfg_clients` |", "| --- | --- | --- |"}
	for key, values := range settings {
		want = append(want, fmt.Sprintf("| %#q | %s |", key, strings.Join(values, " | ")))
	}
	slices.Sort(want[2:])
	assertGeneratedSection(t, "topics.md", "settings", want)
}

var transcripts = regexp.MustCompile("(?ms)^ *```console\n.*?^ *```$")

// Guides are read from top to bottom. To make room in one, move a rare case to another page.
func TestGuidesHaveAtMost1200WordsBesideTheirTranscripts(t *testing.T) {
	for _, guide := range []string{"../README.md", "go-client.md", "setup.md", "changes.md"} {
		words := len(strings.Fields(transcripts.ReplaceAllString(readPage(t, guide), "")))
		assert.LessOrEqual(t, words, 1200, guide)
	}
}
