package grant

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Facts is what the brokers reveal to the caller.
type Facts struct {
	Setting Setting
	// Caller is the caller's user. It is empty if it is unknown, as with a client certificate, or does not matter.
	Caller string
	// Resources omits the resources whose facts do not matter.
	Resources map[Resource]ResourceFacts
}

// SettingKey is the broker config that opens a resource to everyone until the resource has an ACL.
const SettingKey = "allow.everyone.if.no.acl.found"

// Setting is what the caller can see of SettingKey.
type Setting uint8

// The values of Setting.
const (
	SettingOff    Setting = iota // no broker sets it, except visibly to false
	SettingHidden                // a broker sets it, perhaps to true
	SettingDenied                // the caller lacks DescribeConfigs on the cluster
)

// Listing is the outcome of listing the ACLs of a resource.
type Listing uint8

// The values of Listing.
const (
	Listed             Listing = iota
	ListingDenied              // the caller lacks Describe on the cluster
	ListingUnsupported         // the cluster has no MATCH filters
)

// ResourceFacts is what the brokers reveal about one resource.
type ResourceFacts struct {
	Listing Listing
	// HasACL is set if an ACL is known to match the resource, by name, prefix or wildcard.
	HasACL bool
	// Allows holds those of the matching ACLs that have the form of kcfg's: literal, Allow, and for any host.
	Allows []ACL
	// RefusesCaller is set if the resource is one of kcfg's topics, and is not open to everyone although HasACL is unset.
	RefusesCaller bool
}

// Gather asks the brokers of cfg.Client for the facts that Decide needs for a request.
func Gather(ctx context.Context, cfg control.Config, r Request) (Facts, error) {
	if len(r.ACLs) == 0 {
		return Facts{}, nil
	}
	setting, err := describeSetting(ctx, cfg.Client)
	if err != nil {
		return Facts{}, err
	}
	facts := Facts{Setting: setting, Resources: make(map[Resource]ResourceFacts)}
	if setting == SettingHidden {
		facts.Caller = authenticatedUser(ctx, cfg)
	}
	for _, resource := range Resources(r.ACLs) {
		_, isOwnTopic := r.openingACL(resource)
		if matters := setting != SettingOff || isOwnTopic && r.NamedOnly; !matters {
			continue
		}
		known, err := listACLs(ctx, cfg.Client, resource)
		if err != nil {
			return Facts{}, err
		}
		known.RefusesCaller = isOwnTopic && !known.HasACL && refusesCaller(ctx, cfg.Client, resource.Name)
		facts.Resources[resource] = known
	}
	return facts, nil
}

// describeSetting asks every broker for SettingKey. One broker that sets it is enough, even if others do not answer.
func describeSetting(ctx context.Context, cl *kgo.Client) (Setting, error) {
	brokers, err := control.ListBrokers(ctx, cl)
	if err != nil {
		return 0, err
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, b := range brokers {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			ResourceName: strconv.Itoa(int(b.NodeID)),
		})
	}
	var described []kmsg.DescribeConfigsResponseResource
	for _, shard := range cl.RequestSharded(ctx, req) {
		if resp, ok := shard.Resp.(*kmsg.DescribeConfigsResponse); ok {
			described = append(described, resp.Resources...)
		}
		if errors.Is(shard.Err, kgo.ErrClientClosed) {
			shard.Err = cfgerrors.ErrClosed
		}
		if shard.Err != nil {
			err = errors.Join(err, fmt.Errorf("broker %d: %w", shard.Meta.NodeID, shard.Err))
		}
	}
	for _, broker := range described {
		for _, c := range broker.Configs {
			if c.Name == SettingKey && (c.IsSensitive || c.Value == nil || *c.Value != "false") {
				return SettingHidden, nil
			}
		}
		if refusal := cfgerrors.FromCode(broker.ErrorCode, *cmp.Or(broker.ErrorMessage, new(""))); refusal != nil {
			err = errors.Join(err, fmt.Errorf("broker %q: %w", broker.ResourceName, refusal))
		}
	}
	switch _, denied := errors.AsType[*cfgerrors.AuthorizationError](err); {
	case denied:
		return SettingDenied, nil
	case err != nil:
		return 0, fmt.Errorf("DescribeConfigs: %w", err)
	case len(described) < len(req.Resources):
		return 0, errors.New("DescribeConfigs: the response omits a broker")
	}
	return SettingOff, nil
}

// authenticatedUser returns the caller's user, or an empty string if it is unknown.
func authenticatedUser(ctx context.Context, cfg control.Config) string {
	operator := control.NewOperator(cfg)
	defer operator.CloseConns()
	_ = operator.Discover(ctx, control.UseCache) // connecting reveals the user, even if discovery fails
	return operator.User()
}

// listACLs returns the facts about the existing ACLs of a resource.
func listACLs(ctx context.Context, cl *kgo.Client, resource Resource) (ResourceFacts, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType = resource.Type
	req.ResourceName = &resource.Name
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch
	req.Operation = kmsg.ACLOperationAny
	req.PermissionType = kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = control.ResponseError(resp.ErrorCode)
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled): // without an authorizer, there are no ACLs
		return ResourceFacts{}, nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return ResourceFacts{Listing: ListingDenied}, nil
	case errors.Is(err, kerr.UnsupportedVersion), errors.Is(err, kerr.InvalidRequest):
		return ResourceFacts{Listing: ListingUnsupported}, nil
	case err != nil:
		return ResourceFacts{}, fmt.Errorf("DescribeAcls: %w", err)
	}
	var known ResourceFacts
	for _, found := range resp.Resources {
		isPrefix := found.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed
		// For the name "*", brokers also return a prefixed ACL named "*". That prefix is no wildcard, so it closes nothing.
		if isPrefix && resource.Name == "*" {
			continue
		}
		known.HasACL = true
		for _, acl := range found.ACLs {
			if !isPrefix && acl.PermissionType == kmsg.ACLPermissionTypeAllow && acl.Host == "*" {
				known.Allows = append(known.Allows, ACL{acl.Principal, acl.Operation, found.ResourceType, found.ResourceName})
			}
		}
	}
	return known, nil
}

// refusesCaller reports whether a topic refuses the caller Describe or Delete, which a topic that is open to
// everyone would allow. Delete gives away a closed topic even to a caller who has all the ACLs that setup needs.
//
// It returns false if it cannot tell. IAM policies on Amazon MSK are independent of ACLs, so they can refuse a role a
// topic that is open to all other users.
func refusesCaller(ctx context.Context, cl *kgo.Client, topic string) bool {
	isIAM := func(m sasl.Mechanism) bool { return m.Name() == "AWS_MSK_IAM" }
	if slices.ContainsFunc(kgox.Option[[]sasl.Mechanism](cl, kgo.SASL), isIAM) {
		return false
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	req.IncludeTopicAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || len(resp.Topics) != 1 {
		return false
	}
	// A broker that does not list the authorized operations sets neither bit.
	allows := func(op kmsg.ACLOperation) bool { return resp.Topics[0].AuthorizedOperations&(1<<op) != 0 }
	return resp.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code || allows(kmsg.ACLOperationDescribe) && !allows(kmsg.ACLOperationDelete)
}
