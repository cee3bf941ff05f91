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

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAnOrdinaryDay(t *testing.T) {
	const bob = kafkatest.Bob
	d := newDay(t)
	assert.Regexp(t, `the first ACL on cluster kafka-cluster, group \*, topic \* denies access`, d.setUp("--interval 2s --name prod"))
	d.member() // no ACL names its user
	cl := d.member(client.DisableConfigsPush())
	d.awaitOutput("clients --user User:alice", "1 client.")

	out, code := d.run(kafkatest.Admin, "acls --operator bob --apply --topic "+d.name)
	assert.Equal(t, 2, code)
	assert.Contains(t, out, "with reporting clients: User:alice")

	const change = "alter --client-id orders --set fetch.min.bytes=2 --yes --max-clients "
	out, code = d.run(bob, change+"1")
	assert.Equal(t, 2, code)
	assert.Contains(t, out, "the change affects 2 clients")
	for _, line := range []string{change + "2 --for 1h", "undo --yes", change + "2", "suspend --yes", "resume --yes"} {
		assert.Contains(t, d.ok(bob, line+" --watch"), "applied by 1 of 1 client")
	}
	assert.Contains(t, d.ok(bob, "describe --entity-type users"), "consumer_byte_rate")
	assert.Contains(t, d.ok(bob, "history"), "undone")
	saved := d.write("overrides.yaml", d.ok(bob, "describe --entity-type overrides --output yaml"))
	d.ok(bob, "alter --client-id orders --delete fetch.min.bytes --yes")
	assert.Contains(t, d.ok(bob, "apply --yes --watch "+saved), "fetch.min.bytes=2: applied by 1 of 1 client")
	d.serve(bob)("/api/topics", `"topic":"`+d.name+`","replicas":3,"minInSyncReplicas":1`)
	require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: d.name}).FirstErr(), "the application is not shut out")
}

// Each broker has more reports than the quota lets through at once.
func TestAFleetIsReadWholeBehindAQuota(t *testing.T) {
	d := newDay(t)
	d.setUp("")
	meta, err := d.admin.BrokerMetadata(t.Context())
	require.NoError(t, err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addrs()...), kgo.ProducerBatchMaxBytes(8<<10))
	require.NoError(t, err)
	defer cl.Close()
	var records []*kgo.Record
	for i := range 1000 {
		value, err := json.Marshal(pushconfig.Report{Version: 1, Cluster: meta.Cluster, Instance: strconv.Itoa(i), Member: strings.Repeat("x", 2000)})
		require.NoError(t, err)
		records = append(records, &kgo.Record{Topic: d.name + "_kcfg_clients", Key: []byte(strconv.Itoa(i)), Value: value})
	}
	require.NoError(t, cl.ProduceSync(t.Context(), records...).FirstErr())
	assert.Contains(t, d.ok(kafkatest.Admin, "clients"), "1000 clients.")
	_, code := d.run(kafkatest.Admin, "alter --user alice --set acks=all --yes --timeout 2s")
	assert.Contains(t, []int{4, 6}, code, "a timeout that was given holds")
}

func TestAnOperatorNeedsEachRightAndNoOther(t *testing.T) {
	d := newDay(t)
	d.setUp("--interval 2s")
	d.member()
	// With Alice's ACLs each resource stays closed to Bob when he loses his.
	_, err := d.admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:alice").AllowHosts("*").Topics("*").Groups("*").Clusters().Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
	require.NoError(t, err)
	d.ok(kafkatest.Admin, "acls --operator bob --brokers --apply --force first-acl")
	for _, acl := range admin.RequiredACLs(admin.ACLPlan{Applications: []string{"*"}, TopicsPrefix: d.name}) {
		_, err := d.admin.DeleteACLs(t.Context(), acl.Builder())
		require.NoError(t, err)
	}
	cl, err := kgo.NewClient(append(d.opts(kafkatest.Bob), kgo.MetadataMinAge(100*time.Millisecond))...)
	require.NoError(t, err)
	defer cl.Close()
	n := 1
	works := func(line string) func() bool {
		return func() bool {
			n++
			_, code := d.run(kafkatest.Bob, strings.Replace(line, "N", strconv.Itoa(n), 1))
			return code == 0
		}
	}
	change := works("alter --client-id orders --set fetch.min.bytes=N --yes --max-clients 1")
	needs := map[string]func() bool{
		"CLUSTER ALTER_CONFIGS":    works("alter --user carol --set producer_byte_rate=N"),
		"CLUSTER DESCRIBE_CONFIGS": works("describe --user alice"),
		"TOPIC DESCRIBE_CONFIGS":   works("describe --topic " + d.name),
		"CLUSTER DESCRIBE": func() bool { // this machine's time has a monotonic reading
			adm, _ := admin.New(cl, admin.TopicsPrefix(d.name))
			_, err := adm.Reports(t.Context())
			return err == nil && !strings.Contains(adm.Now().String(), "m=") && time.Since(adm.Now()).Abs() < 5*time.Second
		},
		"TOPIC DESCRIBE": func() bool { // the lag
			ends, err := kadm.NewClient(cl).ListEndOffsets(t.Context(), d.name)
			return err == nil && ends.Error() == nil
		},
	}
	for _, acl := range admin.RequiredACLs(admin.ACLPlan{Operators: []string{"bob"}}) {
		acl.Name = strings.Replace(acl.Name, "_kcfg", d.name+"_kcfg", 1)
		job, taken := needs[acl.Type.String()+" "+acl.Operation.String()], acl.Builder()
		if job == nil {
			job = change
		}
		if acl.Operation == kadm.OpDescribeConfigs {
			taken.Operations(acl.Operation, kadm.OpAlterConfigs) // which implies it
		}
		d.await("with "+acl.Command(), job)
		_, err := d.admin.DeleteACLs(t.Context(), taken)
		require.NoError(t, err)
		d.await("without "+acl.Command(), func() bool { return !job() })
		_, err = d.admin.CreateACLs(t.Context(), taken)
		require.NoError(t, err)
	}
}
