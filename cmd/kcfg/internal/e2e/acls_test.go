package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// What a user may do with a topic, apart from describing it and its configs.
const (
	nothing    = ""
	everything = "READ WRITE DELETE ALTER_CONFIGS"
)

// Each setting needs a broker of its own. Admin is a super user, and Bob is an ordinary user.
func TestAGrantWithTheTrueAnswerChangesOnlyTheAccessThatItShould(t *testing.T) {
	for _, setting := range []string{"true", "false", ""} {
		t.Run("setting="+setting, func(t *testing.T) {
			c := startACLCluster(t, setting)
			for _, caller := range []string{kafkatest.Admin, kafkatest.Bob} {
				if setting == "true" {
					c.checkGrantsIfBrokersAllow(caller)
				} else {
					c.checkGrantsIfBrokersDeny(caller)
				}
			}
		})
	}
}

// aclCluster is a broker that is set up for kcfg, and on which Alice must always be able to produce to "orders".
type aclCluster struct {
	*testing.T
	broker  *broker
	admin   *kadm.Client
	setting string // of allow.everyone.if.no.acl.found
}

// grant makes Bob an operator, also of the topics that he must configure in an outage. No grant names Alice.
const grant = "acls --apply --application orders --operator bob --topic _kcfg_dynamic_configs --topic __transaction_state"

func (c *aclCluster) checkGrantsIfBrokersAllow(caller string) {
	c.reset()
	assert.Contains(c, c.run(caller, grant, 2), "--if-no-acl")
	c.assertAccess(kafkatest.Alice, everything, everything)

	for range 2 {
		c.run(caller, grant+" --if-no-acl allow", 0)
		c.assertAccess(kafkatest.Alice, "WRITE", "READ")
		if caller == kafkatest.Bob {
			c.assertAccess(kafkatest.Bob, everything, everything)
		} else {
			c.assertAccess(kafkatest.Bob, "READ WRITE", "READ WRITE ALTER_CONFIGS")
		}
	}
	c.assertDescribesVisibleTopics(kafkatest.Alice)
	c.lowerMinInSyncReplicas()

	// The same for a topic that already has ACLs.
	c.reset(allow(kafkatest.Admin, kadm.OpAll).Topics("__transaction_state"))
	c.run(caller, grant+" --if-no-acl allow", 0)
	c.lowerMinInSyncReplicas()

	// The wrong answer, and the way back of docs/recovery.md.
	c.reset()
	c.execute(caller, grant+" --if-no-acl deny", 0)
	require.ErrorIs(c, c.produce(), kerr.TopicAuthorizationFailed)
	c.remove(
		allow(kafkatest.Bob, kadm.OpDescribe, kadm.OpDescribeConfigs).Topics("*"),
		allow(kafkatest.Bob, kadm.OpDescribeConfigs, kadm.OpAlterConfigs).Topics("__transaction_state"),
		allow(kafkatest.Bob, kadm.OpDescribe).Groups("*"),
		allow(kafkatest.Bob, kadm.OpDescribe, kadm.OpDescribeConfigs).Clusters(),
	)
	c.run(caller, "acls --application * --if-no-acl allow --apply", 0)
	c.assertAccess(kafkatest.Alice, "WRITE", "READ")
	c.assertDescribesVisibleTopics(kafkatest.Alice)
}

func (c *aclCluster) checkGrantsIfBrokersDeny(caller string) {
	mayGrant := allow(kafkatest.Bob, kadm.OpAlter).Clusters()
	c.reset(mayGrant)
	assert.Contains(c, c.run(caller, grant, 2), "--if-no-acl")
	c.assertAccess(kafkatest.Bob, nothing, nothing)

	for range 2 {
		c.run(caller, grant+" --if-no-acl deny", 0)
		c.assertAccess(kafkatest.Alice, nothing, nothing)
		c.assertAccess(kafkatest.Bob, "READ", "READ WRITE ALTER_CONFIGS")
	}
	c.lowerMinInSyncReplicas()
	c.run(caller, "acls --apply --application alice", 0) // the topics have ACLs now
	c.assertAccess(kafkatest.Alice, "WRITE", "READ")

	c.reset(mayGrant, kadm.NewACLs().Deny("User:*").Operations(kadm.OpDescribe).Topics("_").ResourcePatternType(kadm.ACLPatternPrefixed))
	assert.Contains(c, c.run(caller, grant+" --if-no-acl deny", 2), "Deny ACL")

	// The wrong answer, and the way back of docs/acls.md.
	c.reset(mayGrant)
	c.run(caller, grant+" --if-no-acl allow", 0)
	c.assertAccess(kafkatest.Alice, "WRITE", "READ")
	c.run(caller, grant+" --if-no-acl deny", 0)
	c.remove(
		allow("*", kadm.OpWrite, kadm.OpDescribeConfigs).Topics("_kcfg_clients"),
		allow("*", kadm.OpRead, kadm.OpDescribeConfigs).Topics("_kcfg_dynamic_configs"),
		allow(caller, kadm.OpAll).Topics("_kcfg_clients", "_kcfg_dynamic_configs").TransactionalIDs("_kcfg_dynamic_configs"),
	)
	c.assertAccess(kafkatest.Alice, nothing, nothing)
	c.assertAccess(kafkatest.Bob, "READ", "READ WRITE ALTER_CONFIGS")

	// AlterConfigs does not imply Describe. The refusal also shows that kcfg finds eligible leader replicas on a real broker.
	if kafka.Version() >= "4.1" {
		c.reset(allow(kafkatest.Bob, kadm.OpAlterConfigs).Topics("orders"))
		assert.Contains(c, c.run(kafkatest.Bob, "alter --topic orders --set min.insync.replicas=1", 2), "you lack Describe")
	}
}

func startACLCluster(t *testing.T, setting string) *aclCluster {
	t.Helper()
	if kafka == nil {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	config := make(map[string]string)
	if setting != "" {
		config["allow.everyone.if.no.acl.found"] = setting
	}
	b := startBroker(t, kafka.Version(), config)
	c := &aclCluster{t, b, kadm.NewClient(b.kafka), setting}
	c.reset()
	c.run(kafkatest.Admin, "setup --timeout 2m", 0)
	return c
}

func allow(user string, operations ...kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + user).AllowHosts("*").Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral)
}

// reset replaces all ACLs.
func (c *aclCluster) reset(acls ...*kadm.ACLBuilder) {
	_, err := c.admin.DeleteACLs(c.Context(), kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts())
	require.NoError(c, err)
	if c.setting != "true" {
		acls = append(acls, allow(kafkatest.Alice, kadm.OpWrite).Topics("orders"))
	}
	for _, acl := range acls {
		_, err := c.admin.CreateACLs(c.Context(), acl)
		require.NoError(c, err)
	}
	c.settle()
}

// settle waits until the broker has applied all changes of ACLs so far, which it does in order.
func (c *aclCluster) settle() {
	marker := allow("marker", kadm.OpRead).Groups(time.Now().Format(time.RFC3339Nano))
	_, err := c.admin.CreateACLs(c.Context(), marker)
	require.NoError(c, err)
	require.Eventually(c, func() bool {
		found, err := c.admin.DescribeACLs(c.Context(), marker)
		return err == nil && len(found[0].Described) > 0
	}, brokerTimeout, 20*time.Millisecond)
}

func (c *aclCluster) clientOf(user string) *kgo.Client {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.broker.SASLAddrs()...), kgo.SASL(plain.Auth{User: user, Pass: kafkatest.Password(user)}.AsMechanism()))
	require.NoError(c, err)
	c.Cleanup(cl.Close)
	return cl
}

// run is like execute, and also checks that Alice can still produce.
func (c *aclCluster) run(user, line string, wantStatus int) string {
	c.Helper()
	out := c.execute(user, line, wantStatus)
	require.NoError(c, c.produce(), line)
	return out
}

func (c *aclCluster) produce() error {
	return c.clientOf(kafkatest.Alice).ProduceSync(c.Context(), &kgo.Record{Topic: "orders"}).FirstErr()
}

// execute runs kcfg, checks its exit status, and returns its output.
func (c *aclCluster) execute(user, line string, wantStatus int) string {
	c.Helper()
	password := filepath.Join(c.TempDir(), "password")
	require.NoError(c, os.WriteFile(password, []byte(kafkatest.Password(user)), 0o600))
	args := append(strings.Fields(line), "--bootstrap-server", c.broker.SASLAddrs()[0], "--sasl-user", user, "--sasl-password-file", password)
	cmd := exec.CommandContext(c.Context(), *kcfgPath, args...)
	out, _ := cmd.CombinedOutput()
	require.Equal(c, wantStatus, cmd.ProcessState.ExitCode(), "%s: %s", line, out)
	c.settle()
	return string(out)
}

// remove has a super user remove ACLs, each of which must exist.
func (c *aclCluster) remove(filters ...*kadm.ACLBuilder) {
	c.Helper()
	for _, filter := range filters {
		results, err := c.admin.DeleteACLs(c.Context(), filter)
		require.NoError(c, err)
		for _, result := range results {
			require.Len(c, result.Deleted, 1)
		}
	}
	c.settle()
}

// lowerMinInSyncReplicas takes the operator's step of the outage procedure.
func (c *aclCluster) lowerMinInSyncReplicas() {
	for _, topic := range []string{"_kcfg_dynamic_configs", "__transaction_state"} {
		c.run(kafkatest.Bob, "alter -y --set min.insync.replicas=1 --topic "+topic, 0)
	}
}

// assertDescribesVisibleTopics reads the configs of every topic that a user can see, as "kafka-topics.sh --describe" does.
func (c *aclCluster) assertDescribesVisibleTopics(user string) {
	c.Helper()
	adm := kadm.NewClient(c.clientOf(user))
	topics, err := adm.ListTopics(c.Context())
	require.NoError(c, err)
	require.Subset(c, topics.Names(), []string{"_kcfg_clients", "_kcfg_dynamic_configs"})
	described, err := adm.DescribeTopicConfigs(c.Context(), topics.Names()...)
	require.NoError(c, err)
	for _, topic := range described {
		assert.NoError(c, topic.Err, topic.Name)
	}
}

// assertAccess asks the broker what a user may do with kcfg's topics.
func (c *aclCluster) assertAccess(user, reports, overrides string) {
	c.Helper()
	for topic, want := range map[string]string{"_kcfg_clients": reports, "_kcfg_dynamic_configs": overrides} {
		req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, IncludeTopicAuthorizedOperations: true}
		resp, err := req.RequestWith(c.Context(), c.clientOf(user))
		require.NoError(c, err)
		var got []string
		for _, operation := range kadm.DecodeACLOperations(resp.Topics[0].AuthorizedOperations) {
			if slices.Contains(strings.Fields(everything), operation.String()) {
				got = append(got, operation.String())
			}
		}
		assert.Equal(c, want, strings.Join(got, " "), "%s on %s", user, topic)
	}
}
