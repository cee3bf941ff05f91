package control

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// reportParser decodes each distinct config entry only once. Those entries are most of a report, and most clients share
// them. A deployment, which leaves a closed report for each client, would otherwise double the cost of a read.
type reportParser map[string]sensitive.Clean // by the entry's JSON, without its braces

// parse returns the same as pushconfig.ParseReport.
func (p reportParser) parse(value []byte) (*pushconfig.Report, error) {
	if r := p.parseCompact(value); r != nil {
		return r, nil
	}
	return pushconfig.ParseReport(value)
}

// parseCompact returns nil unless the report is valid, and encoded as kcfg's own writers do. It leaves the first entry
// in the report, which shows that it has cut the others out of the right list.
func (p reportParser) parseCompact(value []byte) *pushconfig.Report {
	const separator = "},{"
	_, rest, _ := bytes.Cut(value, []byte(`,"configs":[{`))
	list, _, _ := bytes.Cut(rest, []byte("}]"))
	first, entries, found := bytes.Cut(list, []byte(separator))
	if !found || len(value) > pushconfig.MaxReport {
		return nil
	}
	r, err := pushconfig.ParseReport(slices.Concat(value[:len(value)-len(rest)], first, rest[len(list):]))
	n := 1 + bytes.Count(entries, []byte(separator))
	if err != nil || len(r.Configs) != 1 || r.Items()+n > pushconfig.MaxItems {
		return nil
	}
	r.Configs = append(make([]sensitive.Clean, 0, 1+n), r.Configs[0])
	for entry := range bytes.SplitSeq(entries, []byte(separator)) {
		clean, isKnown := p[string(entry)]
		if !isKnown {
			if json.Unmarshal(slices.Concat([]byte("{"), entry, []byte("}")), &clean) != nil { // as when a value contains the separator
				return nil
			}
			p[string(entry)] = clean
		}
		if clean != (sensitive.Clean{}) { // it was withheld
			r.Configs = append(r.Configs, clean)
		}
	}
	return r
}
