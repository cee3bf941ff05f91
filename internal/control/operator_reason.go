package control

import (
	"regexp"
	"strings"

	"github.com/kcfg-go/kcfg/sensitive"
)

// jiraOrigin matches the tracking parameter of a link that was copied from Jira. It resembles a token.
var jiraOrigin = regexp.MustCompile(`[?&]atlOrigin=\w+`)

// FilterReason returns the reason for a change, or a placeholder if it may contain a secret. Every application can
// read the stored reasons.
func FilterReason(reason string) string {
	text := jiraOrigin.ReplaceAllString(strings.ToValidUTF8(reason, "?"), "")
	if sensitive.CheckIdentity(text) != sensitive.NotSensitive {
		return "(withheld)"
	}
	return reason
}
