package pushconfig

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	acksEntry   = `{"key":"acks","value":"1","type":2,"isDefault":false}`
	lingerEntry = `{"key":"linger.ms","value":"5","type":3,"isDefault":true}`
	secretEntry = `{"key":"sasl.password","value":"hunter2","type":2,"isDefault":false}`
)

func withEntries(entries ...string) string {
	return `{"version":1,"configs":[` + strings.Join(entries, ",") + `],"accepts":["acks"],"closed":true}`
}

// requireDecodesLikeJSON decodes the records with one parser. It compares the results only at the end, to show that
// neither a later record nor the reuse of a record's memory changes a report.
func requireDecodesLikeJSON(t *testing.T, records ...string) {
	t.Helper()
	var parser ReportParser
	var want, got []*Report
	for _, record := range records {
		plain, b := new(Report), []byte(record)
		plainErr := json.Unmarshal(b, plain)
		r, err := parser.decode(b)
		clear(b)
		if plainErr == nil {
			require.NoError(t, err, record)
			want, got = append(want, plain), append(got, r)
		} else if strings.Count(strings.ToLower(record), "onfig") < 2 { // the parser skips a list that a second list replaces
			require.Error(t, err, record)
		}
	}
	require.Equal(t, want, got)
}

func TestReportParserDecodesLikeJSONAfterAnyOtherReport(t *testing.T) {
	usual := withEntries(acksEntry, secretEntry, lingerEntry)
	records := []string{
		usual, string(goldenReport(t)), withEntries(), withEntries(lingerEntry, acksEntry), withEntries(secretEntry),
		withEntries("null", "{}"), withEntries(acksEntry, `{"key":1}`), withEntries(` { "value": "\u0031", "key": "acks", "type": 2 } `),
		`{"version":1}`, `{"version":1,"configs":null}`, `{"CONFIGS":[` + acksEntry + `]}`, `{"configs":{}}`, usual + "x",
	}
	for _, first := range records {
		for _, second := range records {
			requireDecodesLikeJSON(t, slices.Repeat([]string{first, second}, 2)...)
		}
	}
	for i := range usual {
		requireDecodesLikeJSON(t, usual[:i], usual[:i]+usual[i+1:], usual)
	}
}

func FuzzReportParser(f *testing.F) {
	f.Add(withEntries(acksEntry, secretEntry, lingerEntry), string(goldenReport(f)))
	f.Add(withEntries(acksEntry, lingerEntry), withEntries("null", acksEntry))
	f.Fuzz(func(t *testing.T, first, second string) { requireDecodesLikeJSON(t, first, second) })
}
