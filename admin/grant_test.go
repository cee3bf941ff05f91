package admin_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func topicACL(pattern kadm.ACLPattern, name string, operation kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(name).ResourcePatternType(pattern).Operations(operation)
}

// grantBeside makes a grant as the user "me" on a new cluster with the existing ACLs. It checks that the cluster gains
// exactly the ACLs of the result, and that a dry run and a repetition agree.
func grantBeside(t *testing.T, plan admin.ACLPlan, existing ...*kadm.ACLBuilder) (admin.Grant, error) {
	t.Helper()
	cl := testcluster.New(t).PlainClient()
	for _, acl := range existing {
		_, err := kadm.NewClient(cl).CreateACLs(t.Context(), acl)
		require.NoError(t, err)
	}
	countACLs := func() int {
		all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts()
		results, err := kadm.NewClient(cl).DescribeACLs(t.Context(), all)
		require.NoError(t, err)
		return len(results[0].Described)
	}
	a := adminOf(t, cl, admin.Principal("me"))
	dry, dryErr := a.GrantACLs(t.Context(), true, plan)
	require.Equal(t, len(existing), countACLs())
	g, err := a.GrantACLs(t.Context(), false, plan)
	assert.Equal(t, dry, g)
	assert.Equal(t, fmt.Sprint(dryErr), fmt.Sprint(err))
	_, againErr := a.GrantACLs(t.Context(), false, plan)
	assert.Equal(t, fmt.Sprint(err), fmt.Sprint(againErr))
	assert.Equal(t, len(existing)+len(g.ACLs), countACLs())
	return g, err
}

func aclLines(acls []admin.ACL) (lines []string) {
	for _, a := range acls {
		lines = append(lines, fmt.Sprint(a.Principal, " ", a.Operation, " ", a.Type, " ", a.Name))
	}
	return lines
}

func TestGrantACLsNeedsTheSettingOnlyForAFirstACL(t *testing.T) {
	const literal, prefixed = kadm.ACLPatternLiteral, kadm.ACLPatternPrefixed
	plan := admin.ACLPlan{Applications: []string{"app"}}
	for name, tt := range map[string]struct {
		existing *kadm.ACLBuilder
		first    string
	}{
		"another topic":     {topicACL(literal, "_kcfg", kadm.OpRead).Allow("User:x"), "topic _kcfg_clients, topic _kcfg_dynamic_configs"},
		"a group":           {kadm.NewACLs().Groups("*").ResourcePatternType(literal).Operations(kadm.OpRead).Allow("User:x"), "topic _kcfg_clients, topic _kcfg_dynamic_configs"},
		"the prefix *":      {topicACL(prefixed, "*", kadm.OpRead).Allow("User:x"), "topic _kcfg_clients, topic _kcfg_dynamic_configs"},
		"one of the topics": {topicACL(literal, reportsTopic, kadm.OpRead).Allow("User:x"), "topic _kcfg_dynamic_configs"},
		"a prefix":          {topicACL(prefixed, "_", kadm.OpRead).Allow("User:x"), ""},
		"the wildcard":      {topicACL(literal, "*", kadm.OpRead).Allow("User:x"), ""},
		"a Deny":            {topicACL(literal, "*", kadm.OpAll).Deny("User:x"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			g, err := grantBeside(t, plan, tt.existing)
			if tt.first == "" {
				require.NoError(t, err)
				assert.Equal(t, admin.Grant{ACLs: admin.RequiredACLs(plan)}, g)
				return
			}
			require.ErrorIs(t, err, admin.ErrFirstACL)
			assert.Contains(t, err.Error(), "no ACL yet on "+tt.first+", and")
			assert.Zero(t, g)
		})
	}
}

func TestGrantACLsWithDenyCreatesExactlyThePlansACLs(t *testing.T) {
	plan := admin.ACLPlan{Applications: []string{"app"}, Operators: []string{"ops"}, Resources: []admin.Resource{ordersTopic}, IfNoACL: admin.DenyIfNoACL}
	g, err := grantBeside(t, plan)
	require.NoError(t, err)
	assert.Equal(t, admin.Grant{ACLs: admin.RequiredACLs(plan)}, g)
}

func TestGrantACLsWithAllowClosesOnlyKcfgsResources(t *testing.T) {
	closed := admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: "payments"}
	plan := admin.ACLPlan{Operators: []string{"ops"}, Resources: []admin.Resource{ordersTopic, closed}, IfNoACL: admin.AllowIfNoACL}
	g, err := grantBeside(t, plan,
		topicACL(kadm.ACLPatternPrefixed, "pay", kadm.OpRead).Allow("User:x"),
		topicACL(kadm.ACLPatternPrefixed, "*", kadm.OpRead).Allow("User:x"), // not the wildcard
	)
	require.NoError(t, err)
	assert.Equal(t, []string{"cluster kafka-cluster", "group *", "topic *", "topic orders"}, g.Skipped)
	extra := []string{
		"User:* WRITE TOPIC _kcfg_clients",
		"User:* DESCRIBE_CONFIGS TOPIC _kcfg_clients",
		"User:* READ TOPIC _kcfg_dynamic_configs",
		"User:* DESCRIBE_CONFIGS TOPIC _kcfg_dynamic_configs",
		"User:me ALL TOPIC _kcfg_clients",
		"User:me ALL TOPIC _kcfg_dynamic_configs",
		"User:me ALL TRANSACTIONAL_ID _kcfg_dynamic_configs",
	}
	assert.Equal(t, extra, aclLines(g.Extra))
	assert.Equal(t, slices.Concat(extra, []string{
		"User:ops READ TOPIC _kcfg_clients",
		"User:ops DESCRIBE_CONFIGS TOPIC _kcfg_clients",
		"User:ops READ TOPIC _kcfg_dynamic_configs",
		"User:ops WRITE TOPIC _kcfg_dynamic_configs",
		"User:ops DESCRIBE_CONFIGS TOPIC _kcfg_dynamic_configs",
		"User:ops DESCRIBE TOPIC payments",
		"User:ops DESCRIBE_CONFIGS TOPIC payments",
		"User:ops ALTER_CONFIGS TOPIC payments",
		"User:ops WRITE TRANSACTIONAL_ID _kcfg_dynamic_configs",
	}), aclLines(g.ACLs))
}

func TestGrantACLsWithAllowDoesNotOpenTopicsThatHaveACLs(t *testing.T) {
	plan := admin.ACLPlan{Applications: []string{"app"}, IfNoACL: admin.AllowIfNoACL}
	g, err := grantBeside(t, plan, topicACL(kadm.ACLPatternPrefixed, "_kcfg", kadm.OpRead).Allow("User:x"))
	require.NoError(t, err)
	assert.Equal(t, admin.Grant{ACLs: admin.RequiredACLs(plan), OpenCluster: true}, g)
}

func TestGrantACLsWithAllowDoesNotSkipAWildcardThatThePlanNames(t *testing.T) {
	plan := admin.ACLPlan{Operators: []string{"ops"}, Resources: []admin.Resource{{Type: kmsg.ConfigResourceTypeTopic, Name: "*"}}, IfNoACL: admin.AllowIfNoACL}
	_, err := grantBeside(t, plan)
	require.ErrorContains(t, err, "the first ACL on topic * would deny access to all other users")
	_, err = grantBeside(t, plan, topicACL(kadm.ACLPatternLiteral, "*", kadm.OpRead).Allow("User:x"))
	require.NoError(t, err)
}

func TestGrantACLsFailsIfADenyCancelsIt(t *testing.T) {
	const literal, prefixed = kadm.ACLPatternLiteral, kadm.ACLPatternPrefixed
	for name, tt := range map[string]struct {
		deny   *kadm.ACLBuilder
		denied string
	}{
		"by name":                {topicACL(literal, reportsTopic, kadm.OpWrite).Deny("User:app"), `"User:app" would have no access to topic _kcfg_clients`},
		"everyone, by prefix":    {topicACL(prefixed, "_", kadm.OpAll).Deny("User:*"), `denies "User:*" ALL on the prefixed name "_"`},
		"by wildcard":            {topicACL(literal, "*", kadm.OpRead).Deny("User:app"), "topic _kcfg_dynamic_configs"},
		"the implied Describe":   {topicACL(literal, overridesTopic, kadm.OpDescribe).Deny("User:app"), "topic _kcfg_dynamic_configs"},
		"the transactional ID":   {kadm.NewACLs().TransactionalIDs("*").ResourcePatternType(literal).Operations(kadm.OpWrite).Deny("User:ops"), "transactional ID"},
		"another user":           {topicACL(prefixed, "_", kadm.OpAll).Deny("User:x"), ""},
		"another operation":      {topicACL(literal, overridesTopic, kadm.OpWrite).Deny("User:app"), ""},
		"one host":               {topicACL(prefixed, "_", kadm.OpAll).Deny("User:*").DenyHosts("127.0.0.2"), ""},
		"one of the many topics": {topicACL(prefixed, "secret", kadm.OpAll).Deny("User:ops"), ""},
	} {
		for _, answer := range []admin.IfNoACL{admin.AllowIfNoACL, admin.DenyIfNoACL} {
			t.Run(name+"/"+string(answer), func(t *testing.T) {
				_, err := grantBeside(t, admin.ACLPlan{Applications: []string{"app"}, Operators: []string{"ops"}, IfNoACL: answer}, tt.deny)
				if tt.denied == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, tt.denied)
				}
			})
		}
	}
}

// If a failure counted as a cluster without ACLs, the grant would open kcfg's topics to every user.
func TestGrantACLsDoesNotGuessTheExistingACLs(t *testing.T) {
	c := testcluster.New(t)
	a := adminOf(t, c.PlainClient())
	for _, code := range []*kerr.Error{kerr.ClusterAuthorizationFailed, kerr.SecurityDisabled, kerr.InvalidRequest, kerr.UnknownServerError} {
		fault := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeACLs}, Err: code, Count: -1})
		for _, answer := range []admin.IfNoACL{"", admin.AllowIfNoACL, admin.DenyIfNoACL} {
			_, err := a.GrantACLs(t.Context(), false, admin.ACLPlan{Applications: []string{"app"}, IfNoACL: answer})
			if answer == admin.DenyIfNoACL && code.Code == kerr.ClusterAuthorizationFailed.Code {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, code, answer)
			}
		}
		fault.Remove()
	}
}

func TestGrantACLsUsesTheClientsTopicsAndRefusesAnInvalidPlan(t *testing.T) {
	a := adminOf(t, testcluster.New(t).PlainClient(), admin.TopicsPrefix("shop."))
	g, err := a.GrantACLs(t.Context(), true, admin.ACLPlan{Applications: []string{"app"}, IfNoACL: admin.DenyIfNoACL})
	require.NoError(t, err)
	assert.Equal(t, []string{"User:app WRITE TOPIC shop._kcfg_clients", "User:app READ TOPIC shop._kcfg_dynamic_configs"}, aclLines(g.ACLs))
	for want, plan := range map[string]admin.ACLPlan{
		"no principal":         {},
		"a principal is empty": {Operators: []string{"User:"}},
		`use "User:a"`:         {Applications: []string{"user:a"}},
		"use allow or deny":    {Applications: []string{"a"}, IfNoACL: "true"},
		"TopicsPrefix differs": {Applications: []string{"a"}, TopicsPrefix: "other."},
	} {
		_, err := a.GrantACLs(t.Context(), false, plan)
		require.ErrorContains(t, err, want)
	}
}

// kfake does not open resources that have no ACL, so a super user creates the ACLs in the name of ops.
func TestGrantACLsWithAllowLetsTheCallerSetUpAndRestore(t *testing.T) {
	c := testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "pw"), kfake.User("PLAIN", "ops", "pw"))
	as := func(user string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: "pw"}.AsMechanism()) }
	a := adminOf(t, c.PlainClient(as("admin")), admin.Principal("ops"))
	_, err := a.Setup(t.Context(), admin.Setup{})
	require.NoError(t, err)
	_, err = a.GrantACLs(t.Context(), false, admin.ACLPlan{Operators: []string{"bob"}, IfNoACL: admin.AllowIfNoACL})
	require.NoError(t, err)
	ops := c.PlainClient(as("ops"))
	_, err = kadm.NewClient(ops).DeleteTopic(t.Context(), overridesTopic)
	require.NoError(t, err)
	_, err = adminOf(t, ops).Restore(t.Context(), admin.Change{}, admin.Backup{Cluster: "kfake"})
	require.NoError(t, err)
	result, err := adminOf(t, ops).Setup(t.Context(), admin.Setup{Interval: time.Hour})
	require.NoError(t, err)
	assert.Empty(t, result.Topics[0].LeftOut)
}
