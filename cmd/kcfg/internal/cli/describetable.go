package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

func entriesTable(out *output.Table, entity configEntity, entries []configEntry) {
	if len(entries) == 0 {
		out.Line("Nothing is set.")
		return
	}
	columns := []string{entity[0].Type}
	if entity.component("user") != nil || entity.component("client-id") != nil {
		columns = []string{"user", "client-id"}
	}
	out.Header(append(strings.Split(strings.ToUpper(strings.Join(columns, " ")), " "), "KEY", "VALUE", "SOURCE", "NOTE")...)
	for _, entry := range entries {
		var row []any
		for _, c := range columns {
			row = append(row, componentCell(entry.Entity.component(c)))
		}
		value := any((*string)(nil))
		if entry.Value != nil {
			value = output.Long(*entry.Value)
		}
		out.Row(append(row, entry.Key, value, entry.Source, output.Long(entryNote(&entry)))...)
	}
}

func componentCell(p *entityComponent) any {
	switch {
	case p == nil:
		return ""
	case p.Name == nil:
		return output.Word(output.Default)
	}
	return p.Name
}

// entryNote returns the NOTE column of an entry: the trial and origin of an override, or whether a config is
// sensitive or read-only.
func entryNote(entry *configEntry) string {
	switch o := entry.Override; {
	case o != nil:
		var parts []string
		if trial := o.Trial; trial != nil {
			parts = append(parts, fmt.Sprintf("trial of %s for %d%% of the clients", output.Value(trial.Value), cmp.Or(trial.Percent, 100)))
			if !trial.Until.IsZero() {
				parts = append(parts, "until "+formatTime(trial.Until))
			}
		}
		origin, trialOrigin := o.Origins()
		if o.Standing == nil {
			origin = trialOrigin
		} else if o.Trial != nil {
			parts = append(parts, "started "+originText(trialOrigin))
		}
		if !origin.At.IsZero() {
			parts = append(parts, fmt.Sprintf("set by %s at %s", cmp.Or(origin.By, "an unknown user"), formatTime(origin.At)), "before: "+output.Value(o.Before.Standing))
		}
		if origin.Reason != "" {
			parts = append(parts, "reason: "+origin.Reason)
		}
		return strings.Join(parts, ", ")
	case entry.Sensitive:
		return "sensitive"
	case entry.ReadOnly:
		return "read-only"
	}
	return ""
}
