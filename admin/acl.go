package admin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
)

// ACLPlan names the principals for [RequiredACLs]. A principal without a type is a user: "alice"
// means "User:alice".
type ACLPlan struct {
	// Applications may send reports and read overrides.
	Applications []string
	// Operators may read reports, and read and alter overrides. They may also read group members,
	// lag, quotas and the brokers' time. If TopicsPrefix is empty, they may alter quotas too.
	Operators []string
	// Resources lists additional resources whose configs Operators may describe and alter. For
	// overrides on the RPC transport, include the cluster: a broker resource with an empty name.
	Resources []Resource
	// TopicsPrefix is the prefix of the two topic names.
	TopicsPrefix string
}

// ACL allows a principal to perform one operation on one resource, from any host.
type ACL struct {
	Principal string
	Operation kadm.ACLOperation
	Type      kmsg.ACLResourceType // topic, group, cluster or transactional ID
	Name      string
}

// RequiredACLs returns the minimal ACLs for a plan, in a fixed order. Topics and groups get their
// own ACLs, because a cluster ACL does not cover them.
func RequiredACLs(plan ACLPlan) []ACL {
	return requiredACLs(control.DefaultNames(plan.TopicsPrefix), plan)
}

// requiredACLs leaves out a topic without a name.
func requiredACLs(names control.Names, plan ACLPlan) []ACL {
	var out []ACL
	add := func(principal string, t kmsg.ACLResourceType, name string, operations ...kadm.ACLOperation) {
		if name == "" {
			return
		}
		if !strings.Contains(principal, ":") {
			principal = "User:" + principal
		}
		for _, op := range operations {
			out = append(out, ACL{principal, op, t, name})
		}
	}
	for _, p := range plan.Applications {
		add(p, kmsg.ACLResourceTypeTopic, names.Reports, kadm.OpWrite)
		add(p, kmsg.ACLResourceTypeTopic, names.Overrides, kadm.OpRead)
	}
	for _, p := range plan.Operators {
		add(p, kmsg.ACLResourceTypeTopic, names.Reports, kadm.OpRead)
		add(p, kmsg.ACLResourceTypeTopic, names.Overrides, kadm.OpRead, kadm.OpWrite)
		add(p, kmsg.ACLResourceTypeTransactionalId, names.Overrides, kadm.OpWrite)
		add(p, kmsg.ACLResourceTypeGroup, "*", kadm.OpDescribe)
		add(p, kmsg.ACLResourceTypeTopic, "*", kadm.OpDescribe, kadm.OpDescribeConfigs)
		cluster, name := Resource{Type: kmsg.ConfigResourceTypeBroker}.acl()
		add(p, cluster, name, kadm.OpDescribe, kadm.OpDescribeConfigs)
		if names.Reports == control.DefaultNames("").Reports { // a team must not configure the brokers of all
			add(p, cluster, name, kadm.OpAlterConfigs)
		}
		for _, r := range plan.Resources {
			t, name := r.acl()
			add(p, t, name, kadm.OpDescribeConfigs, kadm.OpAlterConfigs)
		}
	}
	return sortACLs(out)
}

func sortACLs(out []ACL) []ACL {
	slices.SortFunc(out, func(x, y ACL) int {
		return cmp.Or(cmp.Compare(x.Principal, y.Principal), cmp.Compare(x.Type, y.Type), cmp.Compare(x.Name, y.Name), cmp.Compare(x.Operation, y.Operation))
	})
	return slices.Compact(out)
}

// Builder returns the ACL for kadm's CreateACLs.
func (a ACL) Builder() *kadm.ACLBuilder {
	b := kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Operations(a.Operation).Allow(a.Principal).AllowHosts("*")
	switch a.Type {
	case kmsg.ACLResourceTypeTopic:
		return b.Topics(a.Name)
	case kmsg.ACLResourceTypeGroup:
		return b.Groups(a.Name)
	case kmsg.ACLResourceTypeTransactionalId:
		return b.TransactionalIDs(a.Name)
	}
	return b.Clusters()
}

// Command returns the kafka-acls command that creates the ACL. Replace the placeholder BROKERS with
// your bootstrap servers.
func (a ACL) Command() string {
	on := "--cluster"
	if a.Type != kmsg.ACLResourceTypeCluster {
		on = "--" + strings.ReplaceAll(strings.ToLower(a.Type.String()), "_", "-") + " " + quote(a.Name)
	}
	operation := map[kadm.ACLOperation]string{
		kadm.OpRead: "Read", kadm.OpWrite: "Write", kadm.OpDescribe: "Describe",
		kadm.OpDescribeConfigs: "DescribeConfigs", kadm.OpAlterConfigs: "AlterConfigs",
	}[a.Operation]
	return "kafka-acls.sh --bootstrap-server BROKERS --add --allow-principal " + quote(a.Principal) + " --operation " + operation + " " + on
}

// quote makes one word of a text for a shell.
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
