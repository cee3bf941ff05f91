package control

import (
	"bytes"
	"slices"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// reportParser decodes each distinct config entry only once. Those entries are most of a report, and most clients share
// them. A deployment, which leaves a closed report for each client, would otherwise double the cost of a read.
type reportParser struct {
	known map[string]parsedEntry // by JSON
	last  []parsedEntry          // the latest entry at each position, which the next report probably has too

	// These buffers are reused for each report.
	shortened []byte
	configs   []sensitive.Clean
}

type parsedEntry struct {
	json  string
	clean sensitive.Clean // zero if the entry is withheld
}

func newReportParser() *reportParser { return &reportParser{known: make(map[string]parsedEntry)} }

// parse returns the same as pushconfig.ParseReport.
func (p *reportParser) parse(value []byte) (*pushconfig.Report, error) {
	if r := p.parseCompact(value); r != nil {
		return r, nil
	}
	return pushconfig.ParseReport(value)
}

// parseCompact returns nil unless the report is valid, and encoded as kcfg's own writers do. It leaves the first entry
// in the report, which shows that it has cut the others out of the right list.
func (p *reportParser) parseCompact(value []byte) *pushconfig.Report {
	_, rest, found := bytes.Cut(value, []byte(`,"configs":[`))
	if !found || len(value) > pushconfig.MaxReport {
		return nil
	}
	head := value[:len(value)-len(rest)]
	p.configs = p.configs[:0]
	n := 0
	for hasMore := true; hasMore; n++ {
		entry, ok := p.entryAt(n, rest)
		if !ok {
			return nil
		}
		if entry.clean != (sensitive.Clean{}) {
			p.configs = append(p.configs, entry.clean)
		}
		rest, hasMore = bytes.CutPrefix(rest[len(entry.json):], []byte(","))
	}
	p.shortened = append(append(append(p.shortened[:0], head...), p.last[0].json...), rest...)
	r, err := pushconfig.ParseReport(p.shortened)
	if err != nil || len(r.Configs) != 1 || r.Configs[0] != p.last[0].clean || r.Items()-1+n > pushconfig.MaxItems {
		return nil
	}
	r.Configs = slices.Clone(p.configs)
	return r
}

// entryAt returns the entry that text starts with. i is its position in the report's list.
func (p *reportParser) entryAt(i int, text []byte) (_ parsedEntry, ok bool) {
	if i == len(p.last) {
		p.last = append(p.last, parsedEntry{})
	} else if last := p.last[i].json; last != "" && string(text[:min(len(last), len(text))]) == last {
		return p.last[i], true
	}
	_, rest, _ := bytes.Cut(text, []byte(`"isDefault":`)) // the last field
	_, rest, ok = bytes.Cut(rest, []byte("}"))
	if !ok {
		return parsedEntry{}, false
	}
	text = text[:len(text)-len(rest)]
	entry, isKnown := p.known[string(text)]
	if !isKnown {
		if entry.clean.UnmarshalJSON(text) != nil {
			return parsedEntry{}, false
		}
		entry.json = string(text)
		p.known[entry.json] = entry
	}
	p.last[i] = entry
	return entry, true
}
