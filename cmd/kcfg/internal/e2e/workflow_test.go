package e2e

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestOperatorSetsUpChangesAndExportsOverrides(t *testing.T) {
	const bob = kafkatest.Bob
	s := newScenario(t)
	assert.Contains(t, s.runSetup("--interval 2s --name prod"), "open to everyone: cluster kafka-cluster, group *, topic *")
	s.startConsumer() // no ACL names the consumer's user
	cl := s.startConsumer(client.DisableConfigsPush())
	s.awaitOutput("clients --user User:alice", "1 client.")

	out, code := s.run(kafkatest.Admin, "acls --operator bob --apply --topic "+s.name)
	assert.Equal(t, 2, code)
	assert.Contains(t, out, "--if-no-acl")

	const change = "alter --client-id orders --set fetch.min.bytes=2 --yes --max-clients "
	out, code = s.run(bob, change+"1")
	assert.Equal(t, 2, code)
	assert.Contains(t, out, "the change affects 2 clients")
	for _, line := range []string{change + "2 --for 1h", "undo ID --yes", change + "2", "suspend --yes", "resume --yes"} {
		out = s.mustRun(bob, withPrintedID(line, out)+" --watch")
		assert.Contains(t, out, "applied by 1 of 1 client")
	}
	assert.Contains(t, s.mustRun(bob, "describe --entity-type users"), "consumer_byte_rate")
	assert.Contains(t, s.mustRun(bob, "history"), "undone")
	saved := s.writeFile("overrides.yaml", s.mustRun(bob, "describe --entity-type overrides --output yaml"))
	s.mustRun(bob, "alter --client-id orders --delete fetch.min.bytes --yes")
	assert.Contains(t, s.mustRun(bob, "apply --overwrite --yes --watch "+saved), "fetch.min.bytes=2: applied by 1 of 1 client")
	s.startServe(bob)("/api/topics", `"topic":"`+s.name+`","replicas":3,"minInSyncReplicas":1`)
	require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: s.name}).FirstErr(), "the application still has access")
}

// Each broker stores more reports than the quota allows in one fetch.
func TestAllReportsAreReadDespiteAQuota(t *testing.T) {
	s := newScenario(t)
	s.runSetup("")
	meta, err := s.admin.BrokerMetadata(t.Context())
	require.NoError(t, err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addrs()...), kgo.ProducerBatchMaxBytes(8<<10))
	require.NoError(t, err)
	defer cl.Close()
	var records []*kgo.Record
	for i := range 1000 {
		value, err := json.Marshal(pushconfig.Report{Version: 1, Cluster: meta.Cluster, Instance: strconv.Itoa(i), Member: strings.Repeat("x", 2000)})
		require.NoError(t, err)
		records = append(records, &kgo.Record{Topic: s.name + "_kcfg_clients", Key: []byte(strconv.Itoa(i)), Value: value})
	}
	require.NoError(t, cl.ProduceSync(t.Context(), records...).FirstErr())
	assert.Contains(t, s.mustRun(kafkatest.Admin, "clients"), "1000 clients.")
	_, code := s.run(kafkatest.Admin, "alter --user alice --set acks=all --yes --timeout 2s")
	assert.Contains(t, []int{4, 6}, code, "an explicit --timeout is enforced despite throttling")
}

func TestOperatorNeedsExactlyTheRequiredACLs(t *testing.T) {
	s := newScenario(t)
	s.runSetup("--interval 2s")
	s.startConsumer()
	// Alice's ACLs ensure that each resource still has an ACL after Bob's is deleted. Otherwise,
	// allow.everyone.if.no.acl.found would let Bob in.
	_, err := s.admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:alice").AllowHosts("*").Topics("*").Groups("*").Clusters().Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
	require.NoError(t, err)
	s.mustRun(kafkatest.Admin, "acls --operator bob --brokers --apply --if-no-acl allow")
	for _, acl := range admin.RequiredACLs(admin.ACLPlan{Applications: []string{"*"}, TopicsPrefix: s.name}) {
		_, err := s.admin.DeleteACLs(t.Context(), acl.Builder())
		require.NoError(t, err)
	}
	cl, err := kgo.NewClient(append(s.clientOpts(kafkatest.Bob), kgo.MetadataMinAge(100*time.Millisecond))...)
	require.NoError(t, err)
	defer cl.Close()
	n := 1
	// succeeds returns a check that runs a command line as Bob. Each run replaces N with a new number, so that
	// the command always has something to change.
	succeeds := func(line string) func() bool {
		return func() bool {
			n++
			_, code := s.run(kafkatest.Bob, strings.Replace(line, "N", strconv.Itoa(n), 1))
			return code == 0
		}
	}
	change := succeeds("alter --client-id orders --set fetch.min.bytes=N --yes --max-clients 1")
	checks := map[string]func() bool{
		"CLUSTER ALTER_CONFIGS":    succeeds("alter -y --user carol --set producer_byte_rate=N"),
		"CLUSTER DESCRIBE_CONFIGS": succeeds("describe --user alice"),
		"TOPIC DESCRIBE_CONFIGS":   succeeds("describe --topic " + s.name),
		// Now must return the cluster's time. Only the local clock has a monotonic reading ("m=").
		"CLUSTER DESCRIBE": func() bool {
			adm, _ := admin.New(cl, admin.TopicsPrefix(s.name))
			_, err := adm.Reports(t.Context())
			return err == nil && !strings.Contains(adm.Now().String(), "m=") && time.Since(adm.Now()).Abs() < 5*time.Second
		},
		"TOPIC DESCRIBE": func() bool { // needed to compute consumer lag
			ends, err := kadm.NewClient(cl).ListEndOffsets(t.Context(), s.name)
			return err == nil && ends.Error() == nil
		},
	}
	for _, acl := range admin.RequiredACLs(admin.ACLPlan{Operators: []string{"bob"}, Resources: []admin.Resource{{Type: kmsg.ConfigResourceTypeBroker}}}) {
		if acl.Operation == kadm.OpDescribeConfigs && strings.HasPrefix(acl.Name, "_kcfg") {
			continue // the ACL on all topics covers it here; see TestOperatorIsWarnedWithoutTheACLOnAllTopics
		}
		acl.Name = strings.Replace(acl.Name, "_kcfg", s.name+"_kcfg", 1)
		check := checks[acl.Type.String()+" "+acl.Operation.String()]
		revoked := acl.Builder()
		if check == nil {
			check = change
		}
		if acl.Operation == kadm.OpDescribeConfigs {
			revoked.Operations(acl.Operation, kadm.OpAlterConfigs) // AlterConfigs implies DescribeConfigs
		}
		s.await("with "+acl.Command(), check)
		_, err := s.admin.DeleteACLs(t.Context(), revoked)
		require.NoError(t, err)
		s.await("without "+acl.Command(), func() bool { return !check() })
		_, err = s.admin.CreateACLs(t.Context(), revoked)
		require.NoError(t, err)
	}
}

// The brokers allow everyone by default, so the grant skips the ACL on all topics.
func TestOperatorIsWarnedWithoutTheACLOnAllTopics(t *testing.T) {
	s := newScenario(t)
	s.runSetup("")
	reports, overrides := s.name+"_kcfg_clients", s.name+"_kcfg_dynamic_configs"
	s.mustRun(kafkatest.Admin, "alter -y --topic "+reports+" --set min.insync.replicas=2")
	_, err := s.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}, overrides)
	require.NoError(t, err)
	awaitWarnings := func(want bool, wantCode int) {
		s.await("the warnings", func() bool {
			out, code := s.run(kafkatest.Bob, "status")
			return code == wantCode &&
				strings.Contains(out, "min.insync.replicas=2") == want &&
				strings.Contains(out, "cleanup.policy=delete") == want
		})
	}
	awaitWarnings(true, 2)

	// An operator whose ACLs were granted by hand can lack these.
	for _, topic := range []string{reports, overrides} {
		for _, principal := range []string{"User:bob", "User:*"} {
			acl := admin.ACL{
				Principal: principal, Operation: kadm.OpDescribeConfigs, Type: kmsg.ACLResourceTypeTopic, Name: topic,
			}
			_, err := s.admin.DeleteACLs(t.Context(), acl.Builder())
			require.NoError(t, err)
		}
	}
	awaitWarnings(false, 0)
	s.mustRun(kafkatest.Bob, raiseAcks)

	s.mustRun(kafkatest.Admin, "acls --operator bob --if-no-acl allow --apply")
	awaitWarnings(true, 2)
}
