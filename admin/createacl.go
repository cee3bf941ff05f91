package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// everyoneAllowed is the setting with which a resource is open to all until it has an ACL.
const everyoneAllowed = "allow.everyone.if.no.acl.found"

// SplitACLs separates ACLs that only grant access (safe) from ACLs that may deny access to other
// principals (first). With allow.everyone.if.no.acl.found, a resource is open to everyone until its
// first ACL is created. Brokers hide that setting's value, so SplitACLs assumes it is enabled if
// the key is set or if the user may not describe the brokers.
//
// If the key is set and kcfg's topics have no ACLs yet, safe includes extra ACLs that preserve
// access: application permissions for User:*, and operator permissions for the Client's user.
func (a *Client) SplitACLs(ctx context.Context, acls []ACL) (safe, first []ACL, err error) {
	if len(acls) == 0 {
		return nil, nil, nil
	}
	open, err := a.allowsEveryone(ctx)
	if _, denied := errors.AsType[*cfgerrors.AuthorizationError](err); !denied && !open {
		return acls, nil, errtext.Public(err)
	}
	keep := ACLPlan{Applications: []string{"*"}}
	if user := a.user(ctx); user != "" {
		keep.Operators = []string{"User:" + user}
	}
	for _, acl := range acls {
		has, err := a.hasACL(ctx, acl)
		switch own := acl.Name == a.o.names.Reports || acl.Name == a.o.names.Overrides; {
		case err != nil:
			return nil, nil, errtext.Public(err)
		case !has && !own:
			first = append(first, acl)
			continue
		case !has && open:
			safe = append(safe, slices.DeleteFunc(requiredACLs(a.o.names, keep), func(k ACL) bool { return k.Type != acl.Type || k.Name != acl.Name })...)
		}
		safe = append(safe, acl)
	}
	return sortACLs(safe), first, nil
}

// user returns that of the Client, empty if it is not known.
func (a *Client) user(ctx context.Context) string {
	v := a.visit()
	defer v.CloseConns()
	_ = v.Discover(ctx, false) // any connection tells it
	return v.User()
}

func (a *Client) allowsEveryone(ctx context.Context) (bool, error) {
	brokers, err := kadm.NewClient(a.cl).ListBrokers(ctx)
	if err != nil {
		return false, err
	}
	var all []Resource
	for _, id := range brokers.NodeIDs() {
		all = append(all, Resource{kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))})
	}
	described, err := a.DescribeConfigs(ctx, all...)
	for _, b := range described {
		if slices.ContainsFunc(b.Configs, func(c Config) bool { return c.Key == everyoneAllowed && (c.Value == nil || *c.Value != "false") }) {
			return true, nil
		}
	}
	return false, err
}

// hasACL reports whether the resource of an ACL surely has one, by its name, a prefix or a wildcard.
func (a *Client) hasACL(ctx context.Context, acl ACL) (bool, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourceName, req.ResourcePatternType = acl.Type, &acl.Name, kmsg.ACLResourcePatternTypeMatch
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil {
		return false, fmt.Errorf("DescribeAcls: %w", err)
	}
	return len(resp.Resources) > 0, nil
}

// CreateACLs creates ACLs and returns the ones that succeeded. It sends a single request, so that
// the cluster's first ACL cannot block the creation of the rest. It requires Alter on the cluster.
func (a *Client) CreateACLs(ctx context.Context, acls []ACL) (created []ACL, err error) {
	if len(acls) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrCreateACLsRequest()
	for _, acl := range acls {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: acl.Type, ResourceName: acl.Name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: acl.Principal, Host: "*", Operation: acl.Operation, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil {
		return nil, errtext.Errorf("CreateAcls: %w", err)
	}
	for i, r := range resp.Results[:min(len(acls), len(resp.Results))] {
		if acl := acls[i]; r.ErrorCode == 0 {
			created = append(created, acl)
		} else if err == nil {
			err = errtext.Errorf("cannot grant %s on %s %q to %q: %w", acl.Operation, acl.Type, acl.Name, acl.Principal,
				refused(kerr.ErrorForCode(r.ErrorCode), *cmp.Or(r.ErrorMessage, new("")), "Alter", "cluster"))
		}
	}
	return created, err
}
