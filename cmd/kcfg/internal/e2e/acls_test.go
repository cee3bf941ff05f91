package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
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

const (
	grantOperator = "acls --apply --operator bob"
	grantInOutage = grantOperator + " --topic _kcfg_dynamic_configs"
	stateTopic    = " --topic __transaction_state"
	onlyIfFalse   = " --named-only --force first-acl"
)

func TestGrantsLockNobodyOutIfTheBrokersAllowEveryone(t *testing.T) {
	c := startACLCluster(t, "true")
	c.run(kafkatest.Admin, grantOperator, 0)
	c.assertAccess(kafkatest.Alice, "WRITE", "READ")
	c.assertAccess(kafkatest.Bob, "READ WRITE", "READ WRITE")
	c.assertDescribesVisibleTopics(kafkatest.Alice)

	assert.Contains(t, c.run(kafkatest.Admin, grantInOutage+stateTopic, 2), "leave out"+stateTopic+":")
	c.run(kafkatest.Admin, grantInOutage, 0)
	c.lowerMinInSyncReplicas()

	c.reset()
	c.run(kafkatest.Bob, "setup --apply-acls --application orders", 0)
	c.assertAccess(kafkatest.Alice, "WRITE", "READ")
	c.assertAccess(kafkatest.Bob, everything, everything)

	c.reset()
	assert.Contains(t, c.run(kafkatest.Bob, "setup --apply-acls --application alice --named-only", 0), "other users lose their access")
	c.assertAccess(kafkatest.Alice, "WRITE", "READ")
	c.assertAccess(kafkatest.Bob, nothing, nothing)
}

func TestThePrintedCommandsEndTheLockoutOfAForcedGrant(t *testing.T) {
	c := startACLCluster(t, "true")
	for _, command := range []string{"acls --apply --topic orders", "setup --apply-acls"} {
		c.reset(allow(kafkatest.Bob, kadm.OpDescribe).Groups("kept"))
		out := c.execute(kafkatest.Bob, command+" --application alice --operator bob --operator carol"+onlyIfFalse, 0)
		require.ErrorIs(t, c.produce(), kerr.TopicAuthorizationFailed)
		c.execute(kafkatest.Bob, "acls --apply --application *", 3) // the caller has lost Alter

		c.runRemovals(out, "bypassed the guard first-acl")
		require.NoError(t, c.produce())
		c.assertAccess(kafkatest.Alice, "WRITE", "READ")    // kcfg's topics stay closed
		c.assertAccess(kafkatest.Bob, "READ", "READ WRITE") // the grant did not name Bob as an application
		reopen := regexp.MustCompile(`(?m)^ +kcfg (acls .*)`).FindStringSubmatch(out)
		require.NotNil(t, reopen, out)
		c.run(kafkatest.Bob, strings.ReplaceAll(reopen[1], "'", ""), 0)
		c.assertAccess(kafkatest.Bob, "READ WRITE", "READ WRITE")
		c.assertAccess(kafkatest.Alice, "WRITE", "READ")
		kept, err := c.admin.DescribeACLs(t.Context(), allow(kafkatest.Bob, kadm.OpDescribe).Groups("kept"))
		require.NoError(t, err)
		assert.Len(t, kept[0].Described, 1)
		// The guard finds the same open resources as before, and the cluster accepts the caller's grants again.
		assert.Contains(t, c.run(kafkatest.Bob, grantOperator+" --application *", 0), "the first ACL on cluster kafka-cluster, group *, topic * denies")
	}
}

func TestGrantsOpenNothingInSilenceIfTheBrokersDenyExplicitly(t *testing.T) {
	c := startACLCluster(t, "false")
	assert.Contains(t, c.run(kafkatest.Admin, grantInOutage+stateTopic, 2), onlyIfFalse)
	c.run(kafkatest.Admin, grantInOutage+stateTopic+onlyIfFalse, 0)
	c.assertAccess(kafkatest.Alice, nothing, nothing)
	c.assertAccess(kafkatest.Bob, "READ", "READ WRITE ALTER_CONFIGS")
	c.lowerMinInSyncReplicas()

	// A super user cannot tell, and opens the topics. The printed commands close them again.
	c.reset()
	assert.Contains(t, c.run(kafkatest.Admin, grantOperator, 0), "open kcfg's topics to everyone")
	out := c.run(kafkatest.Admin, grantOperator+onlyIfFalse, 0)
	c.assertAccess(kafkatest.Alice, "WRITE", "READ")
	c.runRemovals(out, "existing ACLs for User:*")
	c.assertAccess(kafkatest.Alice, nothing, nothing)

	// The topics refuse an administrator who is not a super user.
	c.reset(allow(kafkatest.Bob, kadm.OpAlter, kadm.OpDescribeConfigs).Clusters())
	assert.Contains(t, c.run(kafkatest.Bob, "acls --apply --application orders", 0), "give User:bob All")
	c.assertAccess(kafkatest.Alice, nothing, nothing)
	c.assertAccess(kafkatest.Bob, everything, everything)

	// They refuse only Delete to a team that may run setup, but may not list ACLs.
	c.reset(
		allow(kafkatest.Bob, kadm.OpDescribeConfigs).Clusters(),
		allow(kafkatest.Bob, kadm.OpCreate, kadm.OpRead, kadm.OpWrite, kadm.OpAlterConfigs).Topics("*"),
		allow(kafkatest.Bob, kadm.OpWrite).TransactionalIDs("*"),
	)
	out = c.run(kafkatest.Bob, "setup --application orders", 0)
	assert.Equal(t, 2, strings.Count(out, "kafka-acls.sh"), out)
	assert.NotContains(t, out, "kcfg: ")

	// AlterConfigs does not imply Describe. The warning also shows that kcfg finds eligible leader replicas on a real broker.
	c.reset(allow(kafkatest.Bob, kadm.OpAlterConfigs).Topics("orders"))
	out = c.run(kafkatest.Bob, "alter --topic orders --set min.insync.replicas=1", 0)
	assert.Equal(t, kafka.Version() >= "4.1", strings.Contains(out, "you lack Describe"), out)
}

// aclCluster is a broker that is set up for kcfg, and on which Alice must always be able to produce to "orders".
type aclCluster struct {
	*testing.T
	broker  *broker
	admin   *kadm.Client
	setting string // of allow.everyone.if.no.acl.found
}

func startACLCluster(t *testing.T, setting string) *aclCluster {
	t.Helper()
	if kafka == nil {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	b := startBroker(t, kafka.Version(), map[string]string{"allow.everyone.if.no.acl.found": setting})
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
	_, err := c.admin.DeleteACLs(c.Context(), kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts())
	require.NoError(c, err)
	if c.setting == "false" {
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

// runRemovals has a super user carry out the kafka-acls.sh commands of the warning that begins with the given words.
// That tool is not among the brokers' jars, so kadm sends its requests.
func (c *aclCluster) runRemovals(out, beginning string) {
	c.Helper()
	warning := regexp.MustCompile(`kcfg: ` + regexp.QuoteMeta(beginning) + `.*(\n  .*)*`).FindString(out)
	commands := regexp.MustCompile(`kafka-acls.sh --bootstrap-server BROKERS --remove --force (.*)`).FindAllStringSubmatch(warning, -1)
	require.NotEmpty(c, commands, out)
	for _, command := range commands {
		flags := pflag.NewFlagSet("kafka-acls.sh", pflag.ContinueOnError)
		principals, names := flags.StringArray("allow-principal", nil, ""), flags.StringArray("operation", nil, "")
		topic, group, cluster := flags.String("topic", "", ""), flags.String("group", "", ""), flags.Bool("cluster", false, "")
		require.NoError(c, flags.Parse(strings.Fields(strings.ReplaceAll(command[1], "'", ""))))
		var operations []kadm.ACLOperation
		for _, name := range *names {
			operation, err := kmsg.ParseACLOperation(name)
			require.NoError(c, err)
			operations = append(operations, operation)
		}
		filter := kadm.NewACLs().Allow(*principals...).AllowHosts("*").Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral)
		switch {
		case *cluster:
			filter.Clusters()
		case *group != "":
			filter.Groups(*group)
		default:
			filter.Topics(*topic)
		}
		results, err := c.admin.DeleteACLs(c.Context(), filter)
		require.NoError(c, err)
		for _, result := range results {
			require.Len(c, result.Deleted, 1, "%s names an ACL that does not exist", command[0])
		}
	}
	c.settle()
}

// lowerMinInSyncReplicas takes the operator's step of the outage procedure.
func (c *aclCluster) lowerMinInSyncReplicas() {
	for _, topic := range []string{"_kcfg_dynamic_configs", "__transaction_state"} {
		c.run(kafkatest.Bob, "alter --set min.insync.replicas=1 --topic "+topic, 0)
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
