package integration_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The oldest and newest kafka-clients versions to test.
const oldestJava, newestJava = "2.8.2", kafkatest.DefaultVersion

// classPaths builds the Java reporter. For each kafka-clients version, it returns a class path that includes
// the reporter.
var classPaths = sync.OnceValues(func() (map[string]string, error) {
	mvn := func(args ...string) error {
		if out, err := exec.Command("mvn", append(args, "--batch-mode", "--quiet")...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}
	err := mvn("--file", "../../java", "package", "-DskipTests")
	target, _ := filepath.Abs("../../java/target")
	paths := make(map[string]string)
	for _, version := range []string{oldestJava, newestJava} {
		file := filepath.Join(target, version+".classpath")
		err = errors.Join(err, mvn("--file", "testdata", "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath", "-Dkafka.version="+version, "-Dmdep.outputFile="+file))
		path, _ := os.ReadFile(file)
		paths[version] = string(path) + string(filepath.ListSeparator) + filepath.Join(target, "*")
	}
	return paths, err
})

// startJava runs testdata/App.java with the reporter. It returns a function that reads the log so far, and a
// function that closes the application's clients and waits for it to exit.
func (c *cluster) startJava(version string, args ...string) (log func() string, end func()) {
	paths, err := classPaths()
	require.NoError(c.t, err)
	cmd := exec.Command("java", append([]string{
		"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", paths[version], "testdata/App.java",
		"metric.reporters=io.github.kcfg.KcfgReporter", "kcfg.topics.prefix=" + c.prefix, "bootstrap.servers=" + strings.Join(c.Addrs(), ","),
	}, args...)...)
	file, err := os.Create(filepath.Join(c.t.TempDir(), "log"))
	require.NoError(c.t, err)
	defer file.Close()
	cmd.Stderr = file
	input, err := cmd.StdinPipe()
	require.NoError(c.t, err)
	require.NoError(c.t, cmd.Start())
	log = func() string { text, _ := os.ReadFile(file.Name()); return string(text) }
	end = sync.OnceFunc(func() {
		assert.NoError(c.t, errors.Join(input.Close(), cmd.Wait()))
		if c.t.Failed() {
			c.t.Log(regexp.MustCompile(`.*(kcfg-reporter|Exception|Error).*\n`).FindAllString(log(), 10))
		}
	})
	c.t.Cleanup(end)
	return log, end
}

func (c *cluster) javaSASLArgs(user string) []string {
	return []string{
		"bootstrap.servers=" + strings.Join(c.SASLAddrs(), ","), "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256",
		fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", user, kafkatest.Password(user)),
	}
}

// awaitClients waits until exactly n clients have reported since the call began.
func (c *cluster) awaitClients(n int) (found []admin.ClientReport) {
	c.t.Helper()
	since := time.Now()
	await(c.t, func(t *assert.CollectT) {
		all, err := c.admin.Reports(c.t.Context())
		require.NoError(t, err)
		found = slices.DeleteFunc(all.Clients, func(r admin.ClientReport) bool { return r.At.Before(since) })
		assert.Equal(t, []int{n, 0}, []int{len(found), all.Skipped})
	})
	return found
}

// reporterLogTag appears in every line that the reporter's thread logs.
const reporterLogTag = "[kcfg-reporter]"

func TestJavaClientsAreListedWithTheValuesThatKafkaLogsAndNoSecret(t *testing.T) {
	for _, version := range []string{oldestJava, newestJava} {
		t.Run(version, func(t *testing.T) {
			c := setUp(t, "java"+version+".", admin.Setup{Interval: 4 * time.Second})
			args := append(c.javaSASLArgs(kafkatest.Admin), "client.rack=https://a:canary@host")
			for key := range strings.FieldsSeq(`ssl.key.password ssl.keystore.password ssl.keystore.key ssl.keystore.location ssl.keystore.certificate.chain
				ssl.truststore.password ssl.truststore.location ssl.truststore.certificates ssl.provider sasl.kerberos.service.name sasl.kerberos.kinit.cmd
				sasl.oauthbearer.client.credentials.client.secret basic.auth.user.info schema.registry.url db.password metrics.context.note innocent`) {
				args = append(args, key+"=canary")
			}
			args = append(args, "producer:client.id=weak:acks=1:reconnect.backoff.ms=70", "producer:client.id=exact:transactional.id=ghp_canary0123456789",
				"consumer:client.id=member:group.id=--password canary", "consumer:client.id=alone", "admin:client.id=tool",
				"streams:application.id=words"+version+":topic="+c.orders+":state.dir="+t.TempDir())
			// These nine clients include those of Kafka Streams: a producer, two consumers and an admin client.
			kinds := map[string]int{"producer": 3, "consumer": 4, "admin": 2}
			if version == newestJava {
				args = append(args, "share:client.id=queue:group.id=q")
				kinds["share"] = 1
			}
			log, end := c.startJava(version, args...)
			got := make(map[string]int)
			var cluster string
			for _, r := range c.awaitClients(9 + kinds["share"]) {
				cluster = r.Cluster
				got[r.Kind.String()]++
				assert.Equal(t, []any{"admin", "apache-kafka-java/" + version, int64(4000)}, []any{r.User, r.Software, r.IntervalMillis})
				assertAsLogged(t, &r.Report, log())
			}
			assert.Equal(t, kinds, got)
			end()
			assert.NotContains(t, log(), reporterLogTag)

			reader := c.newBareClient(c.opts(kgo.ConsumeTopics(c.reports)))
			registered := make(map[string]bool)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for len(registered) == 0 || slices.Contains(slices.Collect(maps.Values(registered)), true) {
				fetches := reader.PollFetches(ctx)
				require.NoError(t, fetches.Err(), "each client leaves a last record")
				for r := range fetches.RecordsAll() {
					assert.NotRegexp(t, "canary|secret", string(r.Value))
					registered[string(r.Key)] = r.Value != nil && !strings.Contains(string(r.Value), `"closed":true`)
					if r.Value == nil {
						assert.Contains(t, r.Headers, kgo.RecordHeader{Key: "cluster", Value: []byte(cluster)})
					}
				}
			}
		})
	}
}

// assertAsLogged checks that each reported value equals the value that the Java client logged at startup.
func assertAsLogged(t *testing.T, r *pushconfig.Report, log string) {
	t.Helper()
	block := regexp.MustCompile(`(\t.*\n)*\tclient.id = ` + regexp.QuoteMeta(r.ClientID) + `\n(\t.*\n)*`).FindString(log)
	block = strings.NewReplacer("[", "", "]", "", "class ", "", ", ", ",", "acks = -1", "acks = all").Replace(block)
	assert.Greater(t, len(r.Configs), 15)
	for _, cfg := range r.Configs {
		e := cfg.Entry()
		if e.Key == "enable.auto.commit" && strings.HasSuffix(r.Software, oldestJava) {
			continue // this version logs the value before it notices that there is no group
		}
		assert.Equal(t, "\t"+e.Key+" = "+e.Value, regexp.MustCompile("\t"+e.Key+" = .*").FindString(block), r.ClientID)
		kinds := pushconfig.KindsOf(e.Key)
		assert.True(t, kinds == 0 || kinds.Has(r.Kind), "%s of a %s", e.Key, r.Kind)
	}
}

func TestJavaReporterLeavesOneClosedReportForSimilarClients(t *testing.T) {
	c := setUp(t, "closed.", admin.Setup{})
	// The last client would allow only 500 ms, which a busy machine can exceed.
	log, end := c.startJava(newestJava, "client.id=job", "producer:acks=all:retries=1", "producer:acks=1:retries=2", "producer:acks=1:retries=3",
		"pause:ms=3000", "admin:client.id=last")
	c.awaitClients(4)
	end()
	await(t, func(collect *assert.CollectT) {
		all, err := c.admin.Reports(t.Context())
		require.NoError(collect, err)
		assert.False(collect, slices.ContainsFunc(all.Clients, func(r admin.ClientReport) bool { return r.ClientID == "job" }))
		retries := make(map[string]string)
		for _, r := range all.Closed {
			if r.ClientID == "job" {
				retries[control.RunOf(&r.Report).Acks], _ = r.Config("retries")
				assert.Equal(collect, all.Closed[0].ProcessStart, r.ProcessStart)
				assert.WithinRange(collect, r.ProcessStart, r.Since.Add(-time.Minute), r.Since)
			}
		}
		assert.Equal(collect, map[string]string{"all": "1", "1": "2"}, retries, "the third client has left a tombstone")
	})
	assert.NotContains(t, log(), reporterLogTag)
}

func TestAShortJavaJobReportsTheProducerThatClosesBeforeItsAdmin(t *testing.T) {
	c := setUp(t, "short.", admin.Setup{})
	log, end := c.startJava(newestJava, "producer:client.id=job:acks=1:topic="+c.orders, "pause:ms=3000", "admin:client.id=last")
	end()
	await(t, func(collect *assert.CollectT) {
		all, err := c.admin.Reports(t.Context())
		require.NoError(collect, err)
		assert.True(collect, slices.ContainsFunc(all.Closed, func(r admin.ClientReport) bool { return r.ClientID == "job" }))
	})
	assert.NotContains(t, log(), reporterLogTag)
}

func TestJavaReporterDeregistersAfterTheLeaderHasMoved(t *testing.T) {
	c := setUp(t, "moved.", admin.Setup{})
	// The last client would allow only 500 ms, which a busy machine can exceed.
	log, end := c.startJava(newestJava, "producer:client.id=app", "pause:ms=5000", "producer:client.id=last")
	c.awaitClients(2)

	before, err := c.kafka.ListTopics(t.Context(), c.reports)
	require.NoError(t, err)
	var moves kadm.AlterPartitionAssignmentsReq
	before.EachPartition(func(p kadm.PartitionDetail) {
		moves.Assign(p.Topic, p.Partition, slices.DeleteFunc(p.Replicas, func(node int32) bool { return node == p.Leader }))
	})
	_, err = c.kafka.AlterPartitionAssignments(t.Context(), moves)
	require.NoError(t, err)
	for _, addr := range c.Addrs() { // the reporter may ask any broker
		seed := c.newBareClient(c.opts(kgo.SeedBrokers(addr))).SeedBrokers()[0]
		await(t, func(collect *assert.CollectT) {
			after, err := control.RequestMetadata(t.Context(), seed, c.reports)
			require.NoError(collect, err)
			for _, p := range after.Topics[0].Partitions {
				assert.NotContains(collect, p.Replicas, before[c.reports].Partitions[p.Partition].Leader)
			}
		})
	}
	await(t, func(collect *assert.CollectT) {
		assert.NotEmpty(collect, c.findReports(collect, "app"), "every new leader has taken over")
	})

	end()
	await(t, func(collect *assert.CollectT) { assert.Empty(collect, c.findReports(collect, "app")) })
	assert.NotContains(t, log(), reporterLogTag)
}

// This test kills a broker, so it does not run in parallel.
func TestJavaReporterSurvivesTopicDeletionAndBrokerRestart(t *testing.T) {
	c := setUp(t, "silenced.", admin.Setup{Interval: time.Second})
	log, _ := c.startJava(newestJava, "producer:client.id=app")
	deniedLog, _ := c.startJava(newestJava, append(c.javaSASLArgs(kafkatest.Alice), "producer:client.id=denied")...)
	c.awaitClients(1)
	requests := func() []kafkatest.Request { all, _ := c.Requests("kcfg-reporter"); return all }

	_, err := c.kafka.DeleteTopic(t.Context(), c.reports)
	require.NoError(t, err)
	await(t, func(t *assert.CollectT) { assert.Contains(t, log(), reporterLogTag) })
	began := time.Now()
	requestsBefore := len(requests())
	await(t, func(t *assert.CollectT) { assert.Greater(t, len(requests()), requestsBefore+5) })
	assert.Greater(t, time.Since(began), 2*time.Second, "the reporter checks for the topic once per interval")
	_, err = c.admin.Setup(t.Context(), admin.Setup{})
	require.NoError(t, err)
	c.awaitClients(1)

	firstReport := c.newBareClient(c.opts(kgo.ConsumeTopics(c.reports))).PollFetches(t.Context()).Records()[0]
	topics, err := kadm.NewClient(c.newBareClient(c.opts())).ListTopics(t.Context(), c.reports)
	require.NoError(t, err)
	leader := int(topics[c.reports].Partitions[firstReport.Partition].Leader)
	require.NoError(t, c.Kill(leader))
	require.NoError(t, c.Restart(t.Context(), leader))
	require.NoError(t, c.AwaitTopic(t.Context(), c.reports))
	c.awaitClients(1)

	// The broker's restart may have logged further causes, but each outage ends with one line.
	assert.Contains(t, log(), "kcfg: this cluster is not set up")
	await(t, func(t *assert.CollectT) {
		lines := regexp.MustCompile(regexp.QuoteMeta(reporterLogTag)+".*").FindAllString(log(), -1)
		assert.Contains(t, lines[len(lines)-1], "kcfg: reporting works again")
		assert.Len(t, slices.Compact(slices.Clone(lines)), len(lines), "no line is repeated")
	})
	assert.Equal(t, 1, strings.Count(deniedLog(), "TopicAuthorizationException: topic "+c.reports))
}
