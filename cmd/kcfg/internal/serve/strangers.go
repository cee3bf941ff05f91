package serve

import (
	"maps"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// strangers withholds the members that no report accounts for, and their groups, once any of them may have a password in its
// names. That lasts until the server restarts: a group outlives its client, and the client's next run can join before it reports.
// The zero value is ready to use.
type strangers struct {
	// These describe the host of a client that may be any such member of a share group, or of another group. They are empty
	// until there is such a client.
	shareHost, otherHost string

	groups nameSet // those that have had such a member, because they may be empty by now
}

// noteClient takes the report of a running client that matches no member ID.
func (s *strangers) noteClient(r *pushconfig.Report) {
	if r.Withheld.ClientID == "" || r.Withheld.Group != pushconfig.RepeatsWithheld {
		return // an open name leads to the member, or the filter recognizes the group
	}
	host := "an unknown host"
	if r.Host != "" {
		host = output.Quote(output.Truncate(r.Host, maxValue))
	}
	switch {
	case r.Kind.Has(pushconfig.Share):
		s.shareHost = host
	case fleet.IsJava(r): // a Go consumer is about to report a part of its member ID
		s.otherHost = host
	}
}

// names returns the names to withhold in the result of fleet.Cover. reported returns the result of reportedNames.
func (s *strangers) names(covered []fleet.ConsumerGroup, reported func() nameSet) nameSet {
	if s.shareHost == "" && s.otherHost == "" {
		return nil
	}
	// In a deployment, members are listed before their first report and after their last. That must not hide their group forever.
	maps.DeleteFunc(s.groups, func(group listedName, _ bool) bool { return reported()[group] })
	if s.groups == nil {
		s.groups = make(nameSet)
	}
	names := make(nameSet)
	for i := range covered {
		g := &covered[i]
		if !s.concerns(g) {
			continue
		}
		for _, u := range g.Unreported {
			names[listedName{g.Name, u.ClientID}], s.groups[listedName{group: g.Name}] = true, true
		}
	}
	maps.Copy(names, s.groups)
	return names
}

func (s *strangers) concerns(g *fleet.ConsumerGroup) bool {
	if g.Type == "share" {
		return s.shareHost != ""
	}
	return s.otherHost != ""
}

// notes says why names are withheld, and how to see them again.
func (s *strangers) notes() (notes []string) {
	add := func(host, client, groups string) {
		if host != "" {
			notes = append(notes, "a "+client+" on "+host+" has reported that its group ID contains a password. "+
				"So in "+groups+", each member that does not report is withheld, and so is its group. "+
				"Change the password, and then restart kcfg serve")
		}
	}
	add(s.shareHost, "share consumer", "share groups")
	add(s.otherHost, "Java client", "consumer groups")
	return notes
}
