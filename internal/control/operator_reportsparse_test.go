package control

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestReportParserAgreesWithParseReport(t *testing.T) {
	entry := func(key, value string) string {
		return `{"key":"` + key + `","value":"` + value + `","type":1,"isDefault":false}`
	}
	report := func(entries ...string) string {
		return `{"version":1,"configs":[` + strings.Join(entries, ",") + `],"overrides":[{"key":"a"},{"key":"b"}],"closed":true}`
	}
	acks, secret := entry("acks", "1"), entry("sasl.password", "hunter2")
	usual := report(acks, entry("client.id", "orders"), secret, entry("compression.type", "lz4"))
	parser := newReportParser()
	require.NotNil(t, parser.parseCompact([]byte(usual)))

	inputs := []string{
		usual, report(), report(acks), report(secret, acks, acks), report(acks, "null", acks), report(acks, "{}"),
		report(entry("a", "},{"), acks), report(acks, entry("a", "},{")), report(acks, entry("a", "}]")), report(acks, `{"key":1}`),
		report(acks, entry("a", strings.Repeat("x", pushconfig.MaxReport))),
		report(acks + strings.Repeat(",{}", pushconfig.MaxItems-3)), report(acks + strings.Repeat(",{}", pushconfig.MaxItems-2)),
		report(acks + strings.Repeat(","+acks, pushconfig.MaxItems-3)), report(acks + strings.Repeat(","+acks, pushconfig.MaxItems-2)),
		report(acks+" ", acks), report(acks, " "+acks), report(acks, entry("a", `\"isDefault\":true}`)), report(acks, acks+"x"),
		`{"version":1,"unknown":{"a":1,"configs":[` + acks + "," + acks + `]}}`,
	}
	for i := range usual {
		inputs = append(inputs, usual[:i], usual[:i]+usual[i+1:])
	}
	for _, input := range inputs {
		want, wantErr := pushconfig.ParseReport([]byte(input))
		got, err := parser.parse([]byte(input))
		assert.Equal(t, wantErr, err, input)
		assert.Equal(t, want, got, input)
	}
}

// The first report fills the parser's cache, which must not change the result of the second.
func FuzzReportParser(f *testing.F) {
	const usual = `{"version":1,"configs":[{"key":"acks","value":"1","type":2,"isDefault":false},` +
		`{"key":"sasl.password","value":"hunter2","type":2,"isDefault":false},{"key":"linger.ms","value":"5","type":3,"isDefault":true}],"closed":true}`
	f.Add(usual, usual)
	f.Fuzz(func(t *testing.T, first, second string) {
		parser := newReportParser()
		for _, input := range []string{first, second} {
			want, wantErr := pushconfig.ParseReport([]byte(input))
			got, err := parser.parse([]byte(input))
			require.Equal(t, wantErr, err)
			require.Equal(t, want, got)
		}
	})
}
