package e2e

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var brokerVersions = flag.String("brokers", "", "run TestEachBroker on these comma-separated Kafka versions")

// brokerTimeout limits every wait in TestEachBroker.
const brokerTimeout = 3 * time.Minute

// The subtests mostly wait for real sessions to expire, so run them with -parallel 32.
func TestEachBroker(t *testing.T) {
	if *brokerVersions == "" {
		t.Skip("needs Kafka: run make broker-test")
	}
	for version := range strings.SplitSeq(*brokerVersions, ",") {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			b := startBroker(t, version, nil)
			t.Run("follows the README", func(t *testing.T) {
				t.Parallel()
				b.testReadme(t)
			})
			t.Run("evicts as reported", b.testEvictions)
			t.Run("guards broker-side changes", b.testBrokerSide)
		})
	}
}

// broker is a one-node Kafka with the topic "orders".
type broker struct {
	*kafkatest.Cluster
	kafka *kgo.Client
}

func startBroker(t *testing.T, version string, config map[string]string) *broker {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute) // includes downloading Kafka
	defer cancel()
	cluster, err := kafkatest.Start(ctx, kafkatest.Options{Version: version, Nodes: 1, Config: config})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, cluster.Close()) })
	b := &broker{Cluster: cluster}
	b.kafka = b.newBareClient(t)
	_, err = kadm.NewClient(b.kafka).CreateTopic(ctx, 2, 1, nil, "orders")
	require.NoError(t, err)
	require.NoError(t, b.AwaitTopic(ctx, "orders"))
	return b
}

func (b *broker) newBareClient(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(b.Addrs()...))...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func (b *broker) newClient(t *testing.T, kopts []kgo.Opt, opts ...client.Option) *client.Client {
	t.Helper()
	cl, err := client.New(append(kopts, kgo.SeedBrokers(b.Addrs()...)), opts...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// laterChange returns how a change of a running member's session timeout ends on this broker.
func (b *broker) laterChange() (state pushconfig.State, reason string) {
	switch {
	case b.Version() < "3.2":
		return pushconfig.Pending, "restart"
	case b.Version() < "3.5":
		return pushconfig.Applied, "unconfirmed"
	}
	return pushconfig.Applied, ""
}

func eventually(t *testing.T, description string, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, brokerTimeout, 200*time.Millisecond, description)
}

// readmeSteps returns the arguments of the commands in the README's numbered steps that change the cluster.
func readmeSteps(t *testing.T) (steps []string) {
	t.Helper()
	readme, err := os.ReadFile("../../../../README.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(readme), "\n## Your first override\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, m := range regexp.MustCompile(`(?m)^ +go run ./cmd/kcfg ((?:setup|alter|undo) .*)`).FindAllStringSubmatch(section, -1) {
		steps = append(steps, m[1])
	}
	require.Len(t, steps, 4, "setup, two changes and undo")
	return steps
}

func (b *broker) testReadme(t *testing.T) {
	t.Helper()
	run := func(line string) (out string, code int) {
		cmd := exec.CommandContext(t.Context(), *kcfgPath, append(strings.Fields(line), "--bootstrap-server", b.Addrs()[0])...)
		text, _ := cmd.CombinedOutput()
		t.Logf("$ kcfg %s\n%s", line, text)
		return string(text), cmd.ProcessState.ExitCode()
	}
	mustRun := func(line string) string {
		out, code := run(line)
		require.Zero(t, code, out)
		return out
	}
	steps := readmeSteps(t)
	mustRun(steps[0])
	require.NoError(t, b.AwaitTopic(t.Context(), "_kcfg_clients"))
	require.NoError(t, b.AwaitTopic(t.Context(), "_kcfg_dynamic_configs"))

	producer := b.newClient(t, []kgo.Opt{kgo.ClientID("orders-api"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DefaultProduceTopic("orders")})
	go func() {
		for tick := time.Tick(200 * time.Millisecond); t.Context().Err() == nil; <-tick {
			producer.Produce(t.Context(), kgo.StringRecord("order"), nil)
		}
	}()
	consumer := b.newClient(t, []kgo.Opt{kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")})
	eventually(t, "the consumer joins", func() bool { _, generation := consumer.GroupMetadata(); return generation > 0 })
	require.NoError(t, consumer.Refresh(t.Context()))
	eventually(t, "both clients are listed", func() bool { out, _ := run("clients"); return strings.Contains(out, "2 clients") })

	watch := func(line string, wantCode int, want string) {
		out, code := run(line)
		if strings.Contains(out, "silent") { // on a busy machine, a client can miss its reports and end the watch
			eventually(t, want, func() bool { out, code = run("status"); return code == wantCode && strings.Contains(out, want) })
		}
		assert.Equal(t, wantCode, code)
		assert.Contains(t, out, want)
	}
	watch(steps[1], 0, "acks=all: applied by 1 of 1 client")
	switch state, reason := b.laterChange(); {
	case state == pushconfig.Pending: // by default, --watch would wait two minutes for the restart
		watch(steps[2]+" --timeout 30s", 4, "1 pending: needs a restart")
	case reason != "":
		watch(steps[2], 0, "60000: applied by 1 of 1 client; 1 unconfirmed")
	default:
		watch(steps[2], 0, "60000: applied by 1 of 1 client\n")
	}
	mustRun(steps[3])
	eventually(t, "the change is rolled back", func() bool {
		_, overridden := consumer.Status().Override(dynconfig.SessionTimeout)
		return !overridden
	})
}
