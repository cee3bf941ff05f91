package pushconfig

import "strings"

// Withheld explains why fields of a [Report] are empty. Each field holds the text of a
// sensitive.Reason, or is empty if the report's field of the same name was not withheld.
// The reasons are self-reported, so escape them before displaying them.
type Withheld struct {
	ClientID string `json:"clientId,omitempty"`
	Group    string `json:"group,omitempty"`
	User     string `json:"user,omitempty"`
	Host     string `json:"host,omitempty"`
}

const maxReasonBytes = 128

// normalizeWithheld truncates long reasons and drops the reason of a name that is present.
func (r *Report) normalizeWithheld() {
	r.Withheld = Withheld{
		ClientID: normalizeReason(r.ClientID, r.Withheld.ClientID),
		Group:    normalizeReason(r.Group, r.Withheld.Group),
		User:     normalizeReason(r.User, r.Withheld.User),
		Host:     normalizeReason(r.Host, r.Withheld.Host),
	}
}

func normalizeReason(name, reason string) string {
	if name != "" {
		return ""
	}
	if len(reason) <= maxReasonBytes {
		return reason
	}
	const ellipsis = "..."
	return strings.ToValidUTF8(reason[:maxReasonBytes-len(ellipsis)], "") + ellipsis
}
