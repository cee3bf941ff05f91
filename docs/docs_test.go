// Package docs_test checks that the pages say what is so.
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
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

var update = flag.Bool("update", false, "write the generated tables into the pages")

func read(t *testing.T, page string) string {
	t.Helper()
	b, err := os.ReadFile(page)
	require.NoError(t, err)
	return string(b)
}

// table compares what stands between <!-- name --> and <!-- /name --> with a table.
func table(t *testing.T, page, name string, want []string) {
	t.Helper()
	text := read(t, page)
	before, rest, ok := strings.Cut(text, "<!-- "+name+" -->\n")
	got, after, ok2 := strings.Cut(rest, "<!-- /"+name+" -->")
	require.True(t, ok && ok2, "%s has no part %s", page, name)
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(before+"<!-- "+name+" -->\n"+strings.Join(want, "\n")+"\n<!-- /"+name+" -->"+after), 0o644))
		return
	}
	assert.Equal(t, want, strings.Split(strings.TrimSuffix(got, "\n"), "\n"), "run the test with -update")
}

func TestThePageListsWhatIsReported(t *testing.T) {
	kinds := []pushconfig.Kind{pushconfig.Producer, pushconfig.Consumer, pushconfig.Share, pushconfig.Admin}
	rows := make(map[string][]string)
	for i, kind := range kinds {
		for _, e := range pushconfig.Defaults(kind) {
			if rows[e.Key] == nil {
				rows[e.Key] = make([]string, len(kinds))
			}
			rows[e.Key][i] = "`" + e.Value + "`"
		}
	}
	want := []string{"| key | producer | consumer | share consumer | admin |", "| --- | --- | --- | --- | --- |"}
	for key, values := range rows {
		want = append(want, fmt.Sprintf("| %#q | %s |", key, strings.Join(values, " | ")))
	}
	slices.Sort(want[2:])
	table(t, "security.md", "keys", want)
}

func TestThePageListsWhyConfigurationsAreHeldBack(t *testing.T) {
	var want []string
	for r := sensitive.ReasonPrefix; !strings.HasPrefix(r.String(), "reason "); r++ {
		want = append(want, "- "+r.String())
	}
	table(t, "security.md", "reasons", want)
}

func TestThePageNamesEveryOption(t *testing.T) {
	page := read(t, "go-client.md")
	files, err := parser.ParseDir(token.NewFileSet(), "../client", nil, 0) //nolint:staticcheck // one package, no build tags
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
				assert.Contains(t, page, "`"+fn.Name.Name+"(")
			}
		}
	}
	assert.Greater(t, options, 10)
}

var examples = regexp.MustCompile(`(?m)^key   (.*)\nvalue (.*)$`)

func TestTheRecordsOnThePageAreRecords(t *testing.T) {
	page := read(t, "topics.md")
	const cluster = "MkU3OEVBNTcwNTJENDM2Qg"
	found := examples.FindAllStringSubmatch(page, -1)
	require.Len(t, found, 3)
	for _, e := range found {
		h, o, err := dynconfig.ParseRecord(cluster, []byte(e[1]), []byte(e[2]), nil)
		require.NoError(t, err, e[0])
		var key, value []byte
		if h != nil {
			key, value = h.Encode()
		} else {
			key, value = o.Encode(cluster)
		}
		assert.Equal(t, []string{string(key), string(value)}, e[1:])
	}
	_, rest, _ := strings.Cut(page, "```json\n")
	report, _, _ := strings.Cut(rest, "\n```")
	r, err := pushconfig.ParseReport([]byte(report))
	require.NoError(t, err)
	assert.Len(t, r.Configs, 1)
	assert.Len(t, r.Overrides, 1)
}

// The settings are those that Setup gives to new topics, with three brokers.
func TestThePageListsTheSettingsOfTheTopics(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	require.NoError(t, err)
	defer c.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	require.NoError(t, err)
	defer cl.Close()
	names := []string{"_kcfg_dynamic_configs", "_kcfg_clients"}
	settings := make(map[string][]string)
	c.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		for _, topic := range r.(*kmsg.CreateTopicsRequest).Topics {
			for _, s := range topic.Configs {
				if settings[s.Name] == nil {
					settings[s.Name] = make([]string, len(names))
				}
				settings[s.Name][slices.Index(names, topic.Topic)] = "`" + *s.Value + "`"
			}
		}
		return nil, nil, false
	})
	adm, err := admin.New(cl)
	require.NoError(t, err)
	_, err = adm.Setup(t.Context(), admin.Setup{})
	require.NoError(t, err)
	want := []string{"| setting | `_kcfg_dynamic_configs` | `_kcfg_clients` |", "| --- | --- | --- |"}
	for key, values := range settings {
		want = append(want, fmt.Sprintf("| %#q | %s |", key, strings.Join(values, " | ")))
	}
	slices.Sort(want[2:])
	table(t, "topics.md", "settings", want)
}
