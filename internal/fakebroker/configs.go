package fakebroker

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// resource is the target of an ACL from KIP-133.
type resource struct {
	typ  kmsg.ACLResourceType
	name string
}

var clusterResource = resource{typ: kmsg.ACLResourceTypeCluster}

// aclResource returns the resource whose ACLs control access to the given configurations, and the error for a
// client that is not authorized.
func aclResource(t kmsg.ConfigResourceType, name string) (resource, *kerr.Error) {
	switch t {
	case kmsg.ConfigResourceTypeTopic:
		return resource{kmsg.ACLResourceTypeTopic, name}, kerr.TopicAuthorizationFailed
	case kmsg.ConfigResourceTypeGroupConfig:
		return resource{kmsg.ACLResourceTypeGroup, name}, kerr.GroupAuthorizationFailed
	}
	return clusterResource, kerr.ClusterAuthorizationFailed
}

// isAuthorized reports whether a client may perform an operation on a resource. Unlike in released Kafka, an
// ACL on the cluster covers every resource.
func (c *Cluster) isAuthorized(from Context, op kmsg.ACLOperation, target resource) bool {
	return c.cfg.grants == nil || slices.ContainsFunc(c.cfg.grants, func(g kfake.ACL) bool {
		return g.Principal == "User:"+from.Principal && (g.Operation == op || g.Operation == kmsg.ACLOperationAll) &&
			(g.Resource == kmsg.ACLResourceTypeCluster || g.Resource == target.typ && g.Name == target.name)
	})
}

func deniedMessage(op kmsg.ACLOperation, target resource) string {
	return fmt.Sprintf("%s on %s %q is not allowed", op, target.typ, target.name)
}

// resourceRequest is the part of a describe or alter request that concerns one resource.
type resourceRequest struct {
	Alteration
	duplicate bool // the resource or one of its keys appears more than once
}

func (q *resourceRequest) set(key string, value *string) {
	_, twice := q.Configs[key]
	q.duplicate = q.duplicate || twice
	q.Configs[key] = value
}

// checkConfigsRequest refuses the resources that KIP-133 refuses but kfake accepts: those with a missing ACL,
// a duplicate, a read-only configuration or a policy violation.
func (c *Cluster) checkConfigsRequest(from Context, pending *pendingRequest) {
	var resources []*resourceRequest
	addResource := func(t kmsg.ConfigResourceType, name string, validateOnly bool) *resourceRequest {
		q := &resourceRequest{Alteration: Alteration{
			Context:      from,
			Type:         t,
			Name:         name,
			Configs:      make(map[string]*string),
			ValidateOnly: validateOnly,
		}}
		for _, o := range resources {
			if o.Type == t && o.Name == name {
				o.duplicate = true
				q.duplicate = true
			}
		}
		resources = append(resources, q)
		return q
	}
	op := kmsg.ACLOperationAlterConfigs
	switch req := pending.Request.(type) {
	case *kmsg.DescribeConfigsRequest:
		op = kmsg.ACLOperationDescribeConfigs
		for _, r := range req.Resources {
			addResource(r.ResourceType, r.ResourceName, false)
		}
	case *kmsg.AlterConfigsRequest:
		for _, r := range req.Resources {
			q := addResource(r.ResourceType, r.ResourceName, req.ValidateOnly)
			for _, c := range r.Configs {
				q.set(c.Name, c.Value)
			}
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, r := range req.Resources {
			q := addResource(r.ResourceType, r.ResourceName, req.ValidateOnly)
			for _, c := range r.Configs {
				q.set(c.Name, c.Value)
			}
		}
	}
	refused := make(map[int]refusal)
	for i, q := range resources {
		if r := c.checkResource(op, q); r.code != 0 {
			refused[i] = r
		}
	}
	pending.refuseItems("Resources", refused)
}

// checkResource returns the reason to refuse the operation on one resource, or the zero refusal.
func (c *Cluster) checkResource(op kmsg.ACLOperation, q *resourceRequest) refusal {
	target, authErr := aclResource(q.Type, q.Name)
	switch {
	case !c.isAuthorized(q.Context, op, target):
		return refusal{authErr.Code, deniedMessage(op, target)}
	case op == kmsg.ACLOperationDescribeConfigs:
		return refusal{}
	case q.duplicate:
		return refusal{kerr.InvalidRequest.Code, "the resource, or one of its configs, comes more than once"}
	}
	if q.Type == kmsg.ConfigResourceTypeBroker {
		for _, key := range []string{"broker.id", "broker.rack", "sasl.enabled.mechanisms", "super.users"} {
			if _, ok := q.Configs[key]; ok {
				return refusal{kerr.InvalidRequest.Code, "cannot update this config dynamically: " + key}
			}
		}
	}
	return c.checkAlterPolicy(q.Alteration)
}

// checkAlterPolicy validates an alteration with the AlterPolicy, if there is one.
func (c *Cluster) checkAlterPolicy(a Alteration) refusal {
	if c.cfg.alterPolicy == nil {
		return refusal{}
	}
	if err := c.cfg.alterPolicy.Validate(c.ctx, a); err != nil {
		return policyRefusal(err, kerr.PolicyViolation.Code)
	}
	return refusal{}
}
