package cli

import "github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"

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
