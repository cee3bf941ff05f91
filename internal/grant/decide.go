package grant

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
)

// Request is what the caller wants to grant.
type Request struct {
	ACLs      []ACL // of the principals that the caller named
	Names     control.Names
	NamedOnly bool // add no extra ACLs
	Force     bool // also create the ACLs of Decision.First
}

// Decision says which ACLs to create, and what the caller must be told.
type Decision struct {
	// Create holds the ACLs to create.
	Create []ACL
	// First holds the ACLs that may lock other users out of a resource. They are in Create only with Request.Force.
	First []ACL
	// LacksOwner is set if kcfg's own resources are in First, because no principal is known that could keep all
	// permissions on them.
	LacksOwner bool
	// Extra holds the ACLs in Create that the caller did not ask for. They preserve access to kcfg's resources if the
	// brokers allow everyone, and otherwise widen it.
	Extra []ACL
	// Closes lists those of kcfg's resources that may be open to everyone, and that Create closes without extra ACLs.
	Closes []Resource
	// StillOpen holds the existing ACLs that give every user an application's access in spite of Request.NamedOnly.
	StillOpen []ACL
	// Unlisted lists the resources that are only assumed to have no ACL.
	Unlisted []Resource
}

// Decide returns the decision for a request, given the facts that Gather returned for it.
func Decide(r Request, facts Facts) Decision {
	d := Decision{StillOpen: r.stillOpen(facts)}
	for _, resource := range Resources(r.ACLs) {
		if known := facts.Resources[resource]; known.Listing != Listed && !known.RefusesCaller {
			d.Unlisted = append(d.Unlisted, resource)
		}
	}
	if facts.Setting == SettingOff {
		d.Create = r.ACLs
		return d
	}
	owners := r.owners(facts.Caller)
	for _, resource := range Resources(r.ACLs) {
		known := facts.Resources[resource]
		named := On(resource, r.ACLs)
		var extra []ACL
		var needsForce, closes bool
		switch {
		case known.HasACL:
		case !r.isOwn(resource):
			needsForce = true
		default:
			if facts.Setting == SettingHidden && len(owners) == 0 {
				needsForce, d.LacksOwner = true, true
			}
			// A caller who cannot see the setting gets no extra ACLs, because they would open kcfg's topics on
			// every cluster with Kafka's defaults.
			if facts.Setting == SettingHidden && !r.NamedOnly {
				extra = r.extraACLs(resource, known, owners)
			} else {
				closes = !known.RefusesCaller
			}
		}
		if needsForce {
			d.First = slices.Concat(d.First, named, extra)
			if !r.Force {
				continue
			}
		}
		d.Create = slices.Concat(d.Create, named, extra)
		d.Extra = append(d.Extra, extra...)
		if closes {
			d.Closes = append(d.Closes, resource)
		}
	}
	d.Create, d.First, d.Extra = Sort(d.Create), Sort(d.First), Sort(d.Extra)
	return d
}

// isOwn reports whether a resource is one of kcfg's topics, or its transactional ID.
func (r Request) isOwn(resource Resource) bool {
	return resource.Name == r.Names.Reports || resource.Name == r.Names.Overrides
}

// openingACL returns the ACL that gives every user an application's access to a resource, if that is one of kcfg's topics.
func (r Request) openingACL(resource Resource) (acl ACL, isOwnTopic bool) {
	acl = ACL{Everyone, kmsg.ACLOperationRead, resource.Type, resource.Name}
	if resource.Name == r.Names.Reports {
		acl.Operation = kmsg.ACLOperationWrite
	}
	return acl, resource.Type == kmsg.ACLResourceTypeTopic && r.isOwn(resource)
}

// owners returns the principals that must stay able to set up, restore and suspend: the caller, or the named
// operators if the caller is unknown.
func (r Request) owners(caller string) (principals []string) {
	if caller != "" {
		return []string{"User:" + caller}
	}
	for _, acl := range r.ACLs {
		if acl.Name == r.Names.Reports && acl.Operation == kmsg.ACLOperationRead { // only operators read reports
			principals = append(principals, acl.Principal)
		}
	}
	return principals
}

// extraACLs returns the ACLs that keep one of kcfg's resources usable for applications and owners when it gets its
// first ACL, except those that the request already has.
func (r Request) extraACLs(resource Resource, known ResourceFacts, owners []string) (extra []ACL) {
	if acl, isOwnTopic := r.openingACL(resource); isOwnTopic && !known.RefusesCaller && !slices.Contains(r.ACLs, acl) {
		// Read and Write make the topic visible, and "kafka-topics.sh --describe" fails if a visible topic refuses its configs.
		extra = append(extra, acl, ACL{Everyone, kmsg.ACLOperationDescribeConfigs, resource.Type, resource.Name})
	}
	// A refused caller gains access here, so that it can run setup next. That is harmless for a caller who
	// manages ACLs anyway. One who may not even list them would have an administrator grant it unawares.
	if !known.RefusesCaller || known.Listing != ListingDenied {
		for _, principal := range owners {
			extra = append(extra, ACL{principal, kmsg.ACLOperationAll, resource.Type, resource.Name})
		}
	}
	return slices.DeleteFunc(extra, func(acl ACL) bool { return slices.Contains(r.ACLs, acl) })
}

// stillOpen returns the value of Decision.StillOpen.
func (r Request) stillOpen(facts Facts) (existing []ACL) {
	if !r.NamedOnly || slices.ContainsFunc(r.ACLs, func(acl ACL) bool { return acl.Principal == Everyone }) {
		return nil
	}
	for _, resource := range Resources(r.ACLs) {
		if acl, isOwnTopic := r.openingACL(resource); isOwnTopic && slices.Contains(facts.Resources[resource].Allows, acl) {
			existing = append(existing, acl)
		}
	}
	return existing
}
