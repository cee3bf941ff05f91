package serve

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheAPIReferenceListsEveryRouteMetricAndAlert(t *testing.T) {
	reference, err := os.ReadFile("../../../../docs/http-api.md")
	require.NoError(t, err)
	alerts, err := os.ReadFile("../../../../docs/monitoring/alerts.yaml")
	require.NoError(t, err)
	scrape := get(t, newHandler(newSmallReader(t)), "/metrics").Body.String()

	want := []string{"/healthz", "/metrics"}
	for _, r := range routes {
		want = append(want, r.apiPath())
	}
	want = append(want, captures(`# TYPE (\w+)`, scrape)...)
	want = append(want, captures(`- alert: (\w+)`, string(alerts))...)

	listed := captures("(?m)^\\| `((?:/|kcfg_|Kcfg)[^`]*)`", string(reference))
	assert.ElementsMatch(t, want, listed)
}

// captures returns the first group of each match of pattern in text.
func captures(pattern, text string) []string {
	var groups []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}
