// Package grant decides which ACLs kcfg creates, for package admin and for the command. [Gather] asks the brokers,
// and [Decide] is a pure function of their answers.
//
// With allow.everyone.if.no.acl.found=true, a resource is open to everyone until it gets its first ACL, so granting
// one user access takes it from all others. With false, the extra ACLs that would prevent that open the resource
// instead. Brokers hide the value, and a super user on false gets the same answers as an ordinary user on true. So
// access proves nothing, and the only evidence is a refusal, for the resource that refuses.
package grant

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Everyone is the principal that matches all users.
const Everyone = "User:*"

// ACL has the fields of admin.ACL, which is declared there so that its fields and methods appear in the public docs.
type ACL struct {
	Principal string
	Operation kmsg.ACLOperation
	Type      kmsg.ACLResourceType
	Name      string
}

// anyACL is ACL or admin.ACL.
type anyACL interface {
	~struct {
		Principal string
		Operation kmsg.ACLOperation
		Type      kmsg.ACLResourceType
		Name      string
	}
}

// Convert converts between ACL and admin.ACL.
func Convert[To, From anyACL](acls []From) []To {
	var out []To
	for _, acl := range acls {
		out = append(out, To(acl))
	}
	return out
}

// Sort sorts ACLs in place and removes duplicates.
func Sort[A anyACL](acls []A) []A {
	slices.SortFunc(acls, func(a, b A) int {
		x, y := ACL(a), ACL(b)
		return cmp.Or(cmp.Compare(x.Principal, y.Principal), cmp.Compare(x.Type, y.Type), cmp.Compare(x.Name, y.Name), cmp.Compare(x.Operation, y.Operation))
	})
	return slices.Compact(acls)
}

// Resource is what an ACL applies to.
type Resource struct {
	Type kmsg.ACLResourceType
	Name string
}

// Resource returns the resource of the ACL.
func (a ACL) Resource() Resource { return Resource{a.Type, a.Name} }

// String formats the resource, for example as "topic orders".
func (r Resource) String() string {
	return strings.Replace(strings.ToLower(r.Type.String()), "_id", " ID", 1) + " " + r.Name
}

// Resources returns the distinct resources of acls, sorted as strings.
func Resources(acls []ACL) []Resource {
	var all []Resource
	for _, acl := range acls {
		all = append(all, acl.Resource())
	}
	slices.SortFunc(all, func(x, y Resource) int { return cmp.Compare(x.String(), y.String()) })
	return slices.Compact(all)
}

// On returns those of acls that apply to a resource.
func On(resource Resource, acls []ACL) []ACL {
	return slices.DeleteFunc(slices.Clone(acls), func(acl ACL) bool { return acl.Resource() != resource })
}
