package admin_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestRequiredACLsListsTheACLsOfAPlan(t *testing.T) {
	topic := admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: "it's"}
	group := admin.Resource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: "g"}
	broker := admin.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: "1"}
	metrics := admin.Resource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: "m"}
	acls := admin.RequiredACLs(admin.ACLPlan{
		Applications: []string{"alice", "User:CN=orders app"}, Operators: []string{"Group:ops"},
		Resources: []admin.Resource{topic, group, broker, metrics}, TopicsPrefix: "x.",
	})
	var got []string
	for _, a := range acls {
		require.NoError(t, a.Builder().ValidateCreate())
		command, ok := strings.CutPrefix(a.Command(), "kafka-acls.sh --bootstrap-server BROKERS --add --allow-principal ")
		assert.True(t, ok)
		got = append(got, command)
	}
	assert.Equal(t, []string{
		`'Group:ops' --operation Describe --topic '*'`,
		`'Group:ops' --operation DescribeConfigs --topic '*'`,
		`'Group:ops' --operation DescribeConfigs --topic 'it'\''s'`,
		`'Group:ops' --operation AlterConfigs --topic 'it'\''s'`,
		`'Group:ops' --operation Read --topic 'x._kcfg_clients'`,
		`'Group:ops' --operation DescribeConfigs --topic 'x._kcfg_clients'`,
		`'Group:ops' --operation Read --topic 'x._kcfg_dynamic_configs'`,
		`'Group:ops' --operation Write --topic 'x._kcfg_dynamic_configs'`,
		`'Group:ops' --operation DescribeConfigs --topic 'x._kcfg_dynamic_configs'`,
		`'Group:ops' --operation Describe --group '*'`,
		`'Group:ops' --operation DescribeConfigs --group 'g'`,
		`'Group:ops' --operation AlterConfigs --group 'g'`,
		`'Group:ops' --operation Describe --cluster`,
		`'Group:ops' --operation DescribeConfigs --cluster`,
		`'Group:ops' --operation AlterConfigs --cluster`,
		`'Group:ops' --operation Write --transactional-id 'x._kcfg_dynamic_configs'`,
		`'User:CN=orders app' --operation Write --topic 'x._kcfg_clients'`,
		`'User:CN=orders app' --operation Read --topic 'x._kcfg_dynamic_configs'`,
		`'User:alice' --operation Write --topic 'x._kcfg_clients'`,
		`'User:alice' --operation Read --topic 'x._kcfg_dynamic_configs'`,
	}, got)
}

func TestRequiredACLsCoverThePlansResources(t *testing.T) {
	c := testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "pw"), kfake.User("PLAIN", "ops", "pw"))
	as := func(user string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: "pw"}.AsMechanism()) }
	all := []admin.ConfigAlteration{
		alter(ordersTopic, "segment.ms", "3600000"), alter(group, "consumer.session.timeout.ms", "50000"), alter(wholeCluster, "log.retention.ms", "7200000"),
	}
	plan := admin.ACLPlan{Operators: []string{"ops"}}
	ops := adminOf(t, c.PlainClient(as("ops")))
	_, err := ops.AlterConfigs(t.Context(), false, all...)
	require.Error(t, err)
	for _, a := range all {
		plan.Resources = append(plan.Resources, a.Resource)
	}
	for _, acl := range admin.RequiredACLs(plan) {
		_, err := kadm.NewClient(c.PlainClient(as("admin"))).CreateACLs(t.Context(), acl.Builder())
		require.NoError(t, err)
	}
	_, err = ops.AlterConfigs(t.Context(), false, all...)
	require.NoError(t, err)
	_, err = ops.DescribeConfigs(t.Context(), plan.Resources...)
	require.NoError(t, err)
}

// kfake does not open resources that have no ACL, so a super user creates the ACLs in the name of ops.
func TestFirstACLsOnAnOpenClusterKeepTheCallersPermissions(t *testing.T) {
	c := testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "pw"), kfake.User("PLAIN", "ops", "pw"),
		kfake.BrokerConfigs(map[string]string{"allow.everyone.if.no.acl.found": "true"}))
	as := func(user string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: "pw"}.AsMechanism()) }
	result, err := adminOf(t, c.PlainClient(as("admin")), admin.Principal("ops")).Setup(t.Context(), admin.Setup{Operators: []string{"bob"}, ApplyACLs: true})
	require.NoError(t, err)
	for _, acl := range result.ACLs {
		assert.Equal(t, acl.Principal == "User:ops", strings.Contains(acl.Command(), "--operation All "), acl)
	}
	ops := c.PlainClient(as("ops"))
	_, err = kadm.NewClient(ops).DeleteTopic(t.Context(), overridesTopic)
	require.NoError(t, err)
	_, err = adminOf(t, ops).Restore(t.Context(), admin.Change{}, admin.Backup{Cluster: "kfake"})
	require.NoError(t, err)
	result, err = adminOf(t, ops).Setup(t.Context(), admin.Setup{Interval: time.Hour})
	require.NoError(t, err)
	assert.Empty(t, result.Topics[0].LeftOut)
}

// If a failure counted as a resource without ACLs, SplitACLs would open kcfg's topics to every user.
func TestSplitACLsTakesOnlyARefusalForAResourceWithoutACLs(t *testing.T) {
	c := testcluster.New(t, kfake.BrokerConfigs(map[string]string{"allow.everyone.if.no.acl.found": "true"}))
	a := adminOf(t, c.PlainClient())
	for code, isRefusal := range map[*kerr.Error]bool{kerr.ClusterAuthorizationFailed: true, kerr.SecurityDisabled: true, kerr.UnknownServerError: false} {
		fault := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeACLs}, Err: code, Count: -1})
		safe, _, err := a.SplitACLs(t.Context(), admin.RequiredACLs(admin.ACLPlan{Applications: []string{"alice"}}))
		fault.Remove()
		assert.Equal(t, isRefusal, err == nil, "%s: %v", code.Message, err)
		assert.Equal(t, isRefusal, len(safe) > 0, code.Message)
	}
}

// A prefix of "*" is a common mistake for a wildcard. It leaves all topics open, so the ACL on all topics would close them.
func TestSplitACLsDoesNotTakeAPrefixForAWildcard(t *testing.T) {
	c := testcluster.New(t, kfake.BrokerConfigs(map[string]string{"allow.everyone.if.no.acl.found": "true"}))
	cl := c.PlainClient()
	allTopics := []admin.ACL{{Principal: "User:ops", Operation: kadm.OpDescribe, Type: kmsg.ACLResourceTypeTopic, Name: "*"}}
	for _, pattern := range []kadm.ACLPattern{kadm.ACLPatternPrefixed, kadm.ACLPatternLiteral} {
		existing := kadm.NewACLs().Topics("*").ResourcePatternType(pattern).Operations(kadm.OpRead).Allow("User:alice")
		_, err := kadm.NewClient(cl).CreateACLs(t.Context(), existing)
		require.NoError(t, err)
		safe, _, err := adminOf(t, cl).SplitACLs(t.Context(), allTopics)
		require.NoError(t, err)
		assert.Equal(t, pattern == kadm.ACLPatternLiteral, len(safe) > 0, pattern)
	}
}

// iamStandIn has only the name of Amazon MSK's mechanism. kgo never uses it after a mechanism that works.
type iamStandIn struct{ sasl.Mechanism }

func (iamStandIn) Name() string { return "AWS_MSK_IAM" }

func TestSplitACLsDoesNotOpenATopicThatRefusesTheCaller(t *testing.T) {
	c := testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "pw"), kfake.User("PLAIN", "ops", "pw"),
		kfake.BrokerConfigs(map[string]string{"allow.everyone.if.no.acl.found": "true"}))
	as := func(user string) sasl.Mechanism { return plain.Auth{User: user, Pass: "pw"}.AsMechanism() }
	_, err := adminOf(t, c.PlainClient(kgo.SASL(as("admin")))).CreateACLs(t.Context(), []admin.ACL{
		{Principal: "User:ops", Operation: kadm.OpAll, Type: kmsg.ACLResourceTypeCluster, Name: "kafka-cluster"},
	})
	require.NoError(t, err)
	forEveryone := func(mechanisms ...sasl.Mechanism) []admin.ACL {
		safe, _, err := adminOf(t, c.PlainClient(kgo.SASL(mechanisms...))).SplitACLs(t.Context(), admin.RequiredACLs(admin.ACLPlan{Applications: []string{"alice"}}))
		require.NoError(t, err)
		return slices.DeleteFunc(safe, func(acl admin.ACL) bool { return acl.Principal != "User:*" })
	}
	open := []admin.ACL{
		{Principal: "User:*", Operation: kadm.OpWrite, Type: kmsg.ACLResourceTypeTopic, Name: reportsTopic},
		{Principal: "User:*", Operation: kadm.OpDescribeConfigs, Type: kmsg.ACLResourceTypeTopic, Name: reportsTopic},
		{Principal: "User:*", Operation: kadm.OpRead, Type: kmsg.ACLResourceTypeTopic, Name: overridesTopic},
		{Principal: "User:*", Operation: kadm.OpDescribeConfigs, Type: kmsg.ACLResourceTypeTopic, Name: overridesTopic},
	}
	assert.Empty(t, forEveryone(as("ops")))
	assert.Equal(t, open, forEveryone(as("admin")))
	assert.Equal(t, open, forEveryone(as("ops"), iamStandIn{}), "an IAM policy says nothing about other users")
}
