package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

func settingsTable(out *output.Table, t target, found []setting) {
	if len(found) == 0 {
		out.Line("Nothing is set.")
		return
	}
	columns := []string{t[0].Type}
	if t.get("user") != nil || t.get("client-id") != nil {
		columns = []string{"user", "client-id"}
	}
	out.Header(append(strings.Split(strings.ToUpper(strings.Join(columns, " ")), " "), "KEY", "VALUE", "SOURCE", "NOTE")...)
	for _, s := range found {
		var row []any
		for _, c := range columns {
			row = append(row, nameCell(s.Entity.get(c)))
		}
		value := any((*string)(nil))
		if s.Value != nil {
			value = output.Long(*s.Value)
		}
		out.Row(append(row, s.Key, value, s.Source, output.Long(note(&s)))...)
	}
}

func nameCell(p *part) any {
	switch {
	case p == nil:
		return ""
	case p.Name == nil:
		return output.Word(output.Default)
	}
	return p.Name
}

func note(s *setting) string {
	switch o := s.Override; {
	case o != nil:
		var parts []string
		if trial := o.Trial; trial != nil {
			parts = append(parts, fmt.Sprintf("trial of %s for %d%% of the clients", output.Value(trial.Value), cmp.Or(trial.Percent, 100)))
			if !trial.Until.IsZero() {
				parts = append(parts, "until "+moment(trial.Until))
			}
		}
		origin, trialOrigin := o.Origins()
		if o.Standing == nil {
			origin = trialOrigin
		} else if o.Trial != nil {
			parts = append(parts, "started "+originText(trialOrigin))
		}
		if !origin.At.IsZero() {
			parts = append(parts, fmt.Sprintf("set by %s at %s", cmp.Or(origin.By, "an unknown user"), moment(origin.At)), "before: "+output.Value(o.Before.Standing))
		}
		if origin.Reason != "" {
			parts = append(parts, "reason: "+origin.Reason)
		}
		return strings.Join(parts, ", ")
	case s.Sensitive:
		return "sensitive"
	case s.ReadOnly:
		return "read-only"
	}
	return ""
}
