package control

import (
	"cmp"

	"github.com/kcfg-go/kcfg/internal/lazyregexp"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// MemberSuffixLength is part of the format of reports.
const MemberSuffixLength = 16

// randomEnding matches the member IDs that are known to end in a UUID. The coordinator of a classic group appends one to
// the client ID or the group instance ID. In other groups, the whole ID is a UUID in base64.
var randomEnding = lazyregexp.New(`(?:[0-9a-f]{8}(?:-?[0-9a-f]{4}){3}-?[0-9a-f]{12}|^[\w-]{22}(?:==)?)$`)

// MemberSuffix returns the random end of a member ID, for pushconfig.Report.MemberSuffix. It returns "" for an ID of an
// unknown form, whose end could be a part of a withheld name.
func MemberSuffix(memberID string) string {
	if !randomEnding.MatchString(memberID) {
		return ""
	}
	return memberID[len(memberID)-MemberSuffixLength:]
}

// ReportedMemberSuffix returns the random end of a client's member ID, whether or not its report withholds that ID.
func ReportedMemberSuffix(r *pushconfig.Report) string {
	return cmp.Or(r.MemberSuffix, MemberSuffix(r.Member))
}
