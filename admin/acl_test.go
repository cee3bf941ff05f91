package admin_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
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
