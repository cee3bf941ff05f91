package stored

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The patterns that find the samples of each format.
var (
	reportSamples        = []string{"reports*"}
	overrideSamples      = []string{"overrides", "overrides-???????"}
	overridesFileSamples = []string{"overrides-*.*"}
	snapshotSamples      = []string{"clients-*", "snapshots-*/*"}
	rulesSamples         = []string{"rules*", "builtin-rules-*"}
)

// find returns the names of the samples that match the patterns.
func find(t *testing.T, patterns []string) (names []string) {
	t.Helper()
	for _, pattern := range patterns {
		found, err := fs.Glob(os.DirFS("testdata"), pattern)
		require.NoError(t, err)
		require.NotEmpty(t, found, pattern)
		names = append(names, found...)
	}
	return names
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	require.NoError(t, err)
	return content
}

func readRecords(t *testing.T, name string) (all []*kgo.Record) {
	t.Helper()
	for line := range strings.Lines(string(read(t, name))) {
		columns := strings.Split(strings.TrimSpace(line), "\t")
		r := kgo.KeyStringRecord(columns[0], columns[1])
		if columns[1] == "" {
			r.Value = nil
		}
		for _, header := range columns[2:] {
			key, value, _ := strings.Cut(header, "=")
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: key, Value: []byte(value)})
		}
		all = append(all, r)
	}
	return all
}

func readReports(t *testing.T, name string) (all []pushconfig.Report) {
	t.Helper()
	for _, r := range readRecords(t, name) {
		report, err := pushconfig.ParseReport(r.Value)
		require.NoError(t, err, name)
		all = append(all, *report)
	}
	return all
}

func readOverrides(t *testing.T, name string) (headers []dynconfig.Header, overrides []dynconfig.Override) {
	t.Helper()
	for _, r := range readRecords(t, name) {
		header, override, err := dynconfig.ParseRecord("kfake", r.Key, r.Value, nil)
		require.NoError(t, err, name)
		if header != nil {
			headers = append(headers, *header)
		} else {
			overrides = append(overrides, *override)
		}
	}
	return headers, overrides
}

func readOverridesFile(t *testing.T, name string) *overridefile.File {
	t.Helper()
	files, err := overridefile.ParseAll(read(t, name))
	require.NoError(t, err, name)
	require.Len(t, files, 1, name)
	return files[0]
}

func readSnapshot(t *testing.T, name string) *snapshot.File {
	t.Helper()
	file, err := snapshot.Read(filepath.Join("testdata", name))
	require.NoError(t, err)
	return file
}

func readRules(t *testing.T, name string) *rules.Set {
	t.Helper()
	set, err := rules.Parse(name, string(read(t, name)))
	require.NoError(t, err)
	var written struct{ Rules []any }
	require.NoError(t, yaml.Unmarshal(read(t, name), &written))
	set.Rules = set.Rules[:len(written.Rules)] // today's built-in rules follow the stored ones
	return set
}
