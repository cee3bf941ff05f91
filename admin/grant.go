package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// IfNoACL states what the brokers do with a resource that has no ACL. They hide the setting that decides this,
// allow.everyone.if.no.acl.found, and a super user gets the same answers for both of its values.
type IfNoACL string

// The values of IfNoACL. The zero value states nothing.
const (
	AllowIfNoACL IfNoACL = "allow" // the setting is true, which is the default of Amazon MSK
	DenyIfNoACL  IfNoACL = "deny"  // the setting is false, which is the default of Apache Kafka
)

var (
	// ErrFirstACL is returned by [Client.GrantACLs] if a resource has no ACL yet, and ACLPlan.IfNoACL is not set.
	ErrFirstACL = errors.New("the effect of a first ACL depends on allow.everyone.if.no.acl.found, which brokers hide")
	// ErrUnknownCaller is returned by [Client.GrantACLs] if nobody would keep the permissions for Setup and Restore.
	ErrUnknownCaller = errors.New("your principal is unknown or anonymous, so nobody would keep access to kcfg's topics for setup and restore; name an operator")
)

// Grant is the result of [Client.GrantACLs].
type Grant struct {
	// ACLs lists the ACLs that were created or already existed, or with validateOnly, that would be created.
	ACLs []ACL
	// Extra lists the ACLs that the grant adds to the plan's, so that kcfg's topics stay usable.
	Extra []ACL
	// Skipped names the resources that get no ACL because they are open to everyone, such as "topic *".
	Skipped []string
	// OpenCluster is set if the cluster resource is open to everyone. Any user can then create ACLs, and so become an operator.
	OpenCluster bool
}

// GrantACLs creates the ACLs that the principals of a plan need for the Client's topics. It is safe to repeat. It requires
// Alter on the cluster, or Describe with validateOnly, which creates nothing.
//
// Resources that already have an ACL get those of [RequiredACLs]. For the others, plan.IfNoACL decides:
//
//   - With DenyIfNoACL, they get the same.
//   - With AllowIfNoACL, a first ACL would deny access to all other users, so they are skipped, except for kcfg's topics and
//     transactional ID. On those, every user keeps an application's access, and the Client's user keeps all permissions. If
//     that user is ANONYMOUS, or unknown as with a client certificate, the operators keep them. Without operators, the
//     error is [ErrUnknownCaller]. If the ACLs on all topics are skipped, operators also get Describe on the plan's
//     topics that have ACLs.
//   - Otherwise, the error is [ErrFirstACL].
//
// It also fails if a Deny ACL for all hosts cancels one of the plan's ACLs. After any of these errors, nothing was created.
func (a *Client) GrantACLs(ctx context.Context, validateOnly bool, plan ACLPlan) (g Grant, err error) {
	defer func() { err = errtext.Public(err) }()
	if err := plan.Validate(); err != nil {
		return Grant{}, err
	}
	if plan.TopicsPrefix != "" && control.DefaultNames(plan.TopicsPrefix) != a.opts.names {
		return Grant{}, errors.New("the plan's TopicsPrefix differs from the Client's; leave it empty")
	}
	existing, err := a.listACLs(ctx)
	// With DenyIfNoACL, the list only reveals Deny ACLs, so a user who may create ACLs does not need it.
	if err != nil && (plan.IfNoACL != DenyIfNoACL || !errors.Is(err, kerr.ClusterAuthorizationFailed)) {
		return Grant{}, err
	}
	var caller string
	if plan.IfNoACL == AllowIfNoACL {
		if caller, err = a.authenticatedUser(ctx); err != nil {
			return Grant{}, err
		}
	}
	if g, err = decideGrant(a.opts.names, plan, existing, caller); err != nil {
		return Grant{}, fmt.Errorf("nothing was changed: %w", err)
	}
	if !validateOnly {
		g.ACLs, err = a.createACLs(ctx, g.ACLs)
	}
	return g, err
}

// decideGrant returns the grant for a plan on a cluster with the existing ACLs. The caller is empty if it is unknown.
func decideGrant(names control.Names, plan ACLPlan, existing aclList, caller string) (Grant, error) {
	owners := plan.Operators
	if caller != "" && caller != "ANONYMOUS" { // anyone can connect as ANONYMOUS
		owners = []string{"User:" + caller}
	}
	skipsAllTopics := plan.IfNoACL == AllowIfNoACL && len(existing.covering(ACL{Type: kmsg.ACLResourceTypeTopic, Name: "*"})) == 0
	cluster, clusterName := Resource{Type: kmsg.ConfigResourceTypeBroker}.aclResource()
	g := Grant{OpenCluster: plan.IfNoACL == AllowIfNoACL && len(existing.covering(ACL{Type: cluster, Name: clusterName})) == 0}
	for _, acl := range requiredACLs(names, plan) {
		if err := existing.checkNotDenied(acl); err != nil {
			return Grant{}, err
		}
		isOwn := acl.Type != kmsg.ACLResourceTypeGroup && (acl.Name == names.Reports || acl.Name == names.Overrides)
		switch {
		case plan.IfNoACL == DenyIfNoACL || len(existing.covering(acl)) > 0:
			g.ACLs = append(g.ACLs, acl)
			if skipsAllTopics && !isOwn && acl.Type == kmsg.ACLResourceTypeTopic && acl.Operation == kadm.OpAlterConfigs {
				// AlterConfigs does not imply Describe, which an operator needs to check the topic's leaders before a change.
				g.ACLs = append(g.ACLs, ACL{acl.Principal, kadm.OpDescribe, acl.Type, acl.Name})
			}
		case plan.IfNoACL == AllowIfNoACL && isOwn:
			if len(owners) == 0 {
				return Grant{}, ErrUnknownCaller
			}
			g.ACLs = append(g.ACLs, acl)
			g.Extra = append(g.Extra, extraACLs(names, acl, owners)...)
		case plan.IfNoACL == AllowIfNoACL && acl.Name == "*" && acl.Operation == kadm.OpAlterConfigs:
			// The plan names the wildcard. Skipping it would leave the operators without the resources that have ACLs.
			return Grant{}, fmt.Errorf("the first ACL on %s would deny access to all other users; instead of *, name each one that has ACLs", acl.resource())
		default:
			g.Skipped = append(g.Skipped, acl.resource())
		}
	}
	slices.Sort(g.Skipped)
	g.Skipped = slices.Compact(g.Skipped)
	if plan.IfNoACL == "" && len(g.Skipped) > 0 {
		return Grant{}, fmt.Errorf("there is no ACL yet on %s, and %w", strings.Join(g.Skipped, ", "), ErrFirstACL)
	}
	g.Extra = slices.DeleteFunc(sortACLs(g.Extra), func(acl ACL) bool { return slices.Contains(g.ACLs, acl) })
	g.ACLs = sortACLs(append(g.ACLs, g.Extra...))
	return g, nil
}

// extraACLs returns the ACLs that keep one of kcfg's resources usable for all applications and for the owners, although
// it gets its first ACL.
func extraACLs(names control.Names, first ACL, owners []string) (extra []ACL) {
	for _, owner := range owners {
		extra = append(extra, ACL{withPrincipalType(owner), kadm.OpAll, first.Type, first.Name})
	}
	for _, acl := range requiredACLs(names, ACLPlan{Applications: []string{everyone}}) {
		if acl.resource() == first.resource() {
			extra = append(extra, acl)
		}
	}
	return extra
}

// aclList holds the ACLs of a cluster, by resource pattern.
type aclList []kmsg.DescribeACLsResponseResource

// covering returns the patterns that apply to the resource of acl: by name, by prefix or as the wildcard.
func (l aclList) covering(acl ACL) (patterns aclList) {
	for _, p := range l {
		matches := p.ResourceName == acl.Name || p.ResourceName == "*"
		if p.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed {
			// The prefix "*" is a common mistake for the wildcard, and covers nothing.
			matches = acl.Name != "*" && strings.HasPrefix(acl.Name, p.ResourceName)
		}
		if matches && p.ResourceType == acl.Type && len(p.ACLs) > 0 {
			patterns = append(patterns, p)
		}
	}
	return patterns
}

// checkNotDenied returns an error if a Deny ACL cancels acl. A Deny for one host leaves the principal its other hosts.
func (l aclList) checkNotDenied(acl ACL) error {
	needed := []kadm.ACLOperation{acl.Operation, kadm.OpAll}
	if acl.Operation == kadm.OpRead || acl.Operation == kadm.OpWrite {
		needed = append(needed, kadm.OpDescribe) // to find the leader or the coordinator
	}
	for _, p := range l.covering(acl) {
		for _, e := range p.ACLs {
			isForPrincipal := e.Principal == acl.Principal || e.Principal == everyone
			if e.PermissionType == kmsg.ACLPermissionTypeDeny && e.Host == "*" && isForPrincipal && slices.Contains(needed, e.Operation) {
				return fmt.Errorf("%q would have no access to %s, because an ACL denies %q %s on the %s name %q; remove or narrow that Deny ACL",
					acl.Principal, acl.resource(), e.Principal, e.Operation, strings.ToLower(p.ResourcePatternType.String()), p.ResourceName)
			}
		}
	}
	return nil
}

// listACLs returns all ACLs of the cluster.
func (a *Client) listACLs(ctx context.Context) (aclList, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType = kmsg.ACLResourceTypeAny
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	req.Operation = kmsg.ACLOperationAny
	req.PermissionType = kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, a.brokers())
	if err == nil {
		err = typedError(kerr.ErrorForCode(resp.ErrorCode), *cmp.Or(resp.ErrorMessage, new("")), "Describe", "cluster")
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil, fmt.Errorf("the cluster has no authorizer, so it needs no ACLs: %w", err)
	case err != nil:
		return nil, fmt.Errorf("cannot list the existing ACLs: %w", err)
	}
	return resp.Resources, nil
}

// authenticatedUser returns the Client's user, or an empty string if its connections do not reveal one.
func (a *Client) authenticatedUser(ctx context.Context) (string, error) {
	operator := a.newOperator()
	defer operator.CloseConns()
	err := operator.Discover(ctx, control.UseCache) // connecting reveals the user, even if the topics are missing
	if operator.User() == "" && err != nil && !cfgerrors.Final(err) {
		return "", fmt.Errorf("cannot find out your principal: %w", err)
	}
	return operator.User(), nil
}

// createACLs creates ACLs and returns the ones that succeeded. It sends a single request, so that a topic is not closed
// before its extra ACLs exist.
func (a *Client) createACLs(ctx context.Context, acls []ACL) (created []ACL, err error) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, acl := range acls {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType:        acl.Type,
			ResourceName:        acl.Name,
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal:           acl.Principal,
			Host:                "*",
			Operation:           acl.Operation,
			PermissionType:      kmsg.ACLPermissionTypeAllow,
		})
	}
	resp, err := req.RequestWith(ctx, a.brokers())
	if err != nil {
		return nil, fmt.Errorf("CreateAcls: %w", err)
	}
	if len(resp.Results) != len(acls) {
		return nil, fmt.Errorf("CreateAcls: the response has %d results for %d ACLs", len(resp.Results), len(acls))
	}
	for i, r := range resp.Results {
		if acl := acls[i]; r.ErrorCode == 0 {
			created = append(created, acl)
		} else if err == nil {
			err = fmt.Errorf("cannot grant %s on %s %q to %q: %w", acl.Operation, acl.Type, acl.Name, acl.Principal,
				typedError(kerr.ErrorForCode(r.ErrorCode), *cmp.Or(r.ErrorMessage, new("")), "Alter", "cluster"))
		}
	}
	return created, err
}
