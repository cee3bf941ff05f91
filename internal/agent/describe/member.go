package describe

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// MemberLink is how readers find a client among the members that brokers list. They need it to withhold a client ID or a
// group that repeats a password, because only the client knows that password. The link of any other client is zero.
type MemberLink struct {
	isNeeded bool
	suffix   string
}

// MemberLinkOf returns the link in a description.
func MemberLinkOf(r *pushconfig.Report) MemberLink {
	if r.Withheld.ClientID != pushconfig.RepeatsWithheld && r.Withheld.Group != pushconfig.RepeatsWithheld {
		return MemberLink{}
	}
	return MemberLink{isNeeded: true, suffix: control.ReportedMemberSuffix(r)}
}

// HasNewMemberID reports whether readers need a link that l no longer gives them. The first report usually precedes the
// first join.
func (d *Describer) HasNewMemberID(l MemberLink) bool {
	if !l.isNeeded {
		return false
	}
	member, _ := d.cfg.Client.GroupMetadata()
	suffix := control.MemberSuffix(member)
	return suffix != "" && suffix != l.suffix
}

// ObserveMember records a request that the client has written, and reports whether a MemberLink may be outdated.
func (d *Describer) ObserveMember(key kmsg.Key) (isNews bool) {
	if key != kmsg.JoinGroup && key != kmsg.SyncGroup && key != kmsg.ConsumerGroupHeartbeat || d.passwords.Load() == nil {
		return false
	}
	member, _ := d.cfg.Client.GroupMetadata()
	previous := d.observedMember.Swap(&member)
	return previous == nil || *previous != member
}
