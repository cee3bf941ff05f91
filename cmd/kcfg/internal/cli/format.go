package cli

import (
	"cmp"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// reportedCell returns the table cell for a reported name, or the reason if it was withheld.
func reportedCell(name any, reason string) any {
	if reason == "" {
		return name
	}
	return output.Long("withheld: " + reason)
}

// placeholderCell returns the table cell for a name that is a placeholder if reason is set.
func placeholderCell(name, reason string) any {
	if reason == "" {
		return &name
	}
	return output.Long(name + ": " + reason)
}

// formatTime formats t in UTC, and returns "" for the zero time.
func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func originText(origin dynconfig.Origin) string {
	text := "by " + cmp.Or(origin.By, "an unknown user") + " at " + formatTime(origin.At)
	if origin.Reason != "" {
		text += " (" + origin.Reason + ")"
	}
	return text
}
