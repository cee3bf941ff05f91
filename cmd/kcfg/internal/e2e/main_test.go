package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

var (
	command = flag.String("kcfg", "", "test this installed command instead of building one")
	kafka   *kafkatest.Cluster // nil if the environment asks for none
)

func TestMain(m *testing.M) {
	flag.Parse()
	version, asked := kafkatest.RequestedVersion()
	if !asked {
		m.Run()
		return
	}
	if *command == "" {
		dir, err := os.MkdirTemp("", "kcfg")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		*command = filepath.Join(dir, "kcfg")
		if out, err := exec.Command("go", "build", "-o", *command, "../..").CombinedOutput(); err != nil {
			panic(string(out))
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute) // with the download
	defer cancel()
	var err error
	if kafka, err = kafkatest.Start(ctx, kafkatest.Options{Version: version, Config: map[string]string{
		"allow.everyone.if.no.acl.found":                            "true",
		"sasl.enabled.mechanisms":                                   "SCRAM-SHA-256,PLAIN,OAUTHBEARER",
		"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
	}}); err != nil {
		panic(err)
	}
	defer kafka.Close()
	m.Run()
}

// day has the topics of one test. Bob is the operator, and Alice has the application.
type day struct {
	*testing.T
	name      string // of the application's topic and group, and the prefix of kcfg's topics
	admin     *kadm.Client
	passwords string // a directory with a file for each user
}

func newDay(t *testing.T) *day {
	t.Helper()
	if kafka == nil {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addrs()...), kgo.MetadataMinAge(100*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	d := &day{t, fmt.Sprint("day", time.Now().UnixMilli()), kadm.NewClient(cl), t.TempDir()}
	for _, user := range []string{kafkatest.Admin, kafkatest.Alice, kafkatest.Bob} {
		d.write(user, kafkatest.Password(user))
	}
	_, err = d.admin.CreateTopic(t.Context(), 3, 3, nil, d.name)
	require.NoError(t, err)
	d.ok(kafkatest.Admin, "alter --user-defaults --set consumer_byte_rate=50000 --set producer_byte_rate=1000000")
	t.Cleanup(func() {
		_, err := d.admin.DeleteACLs(context.Background(), kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts())
		assert.NoError(t, err)
	})
	return d
}

func (d *day) write(name, content string) (path string) {
	path = filepath.Join(d.passwords, name)
	require.NoError(d, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// command returns kcfg with the words of a line, logged in as a user unless that is empty.
func (d *day) command(user, line string) *exec.Cmd {
	args := append(strings.Fields(line), "--bootstrap-server", strings.Join(kafka.SASLAddrs(), ","), "--topics-prefix", d.name)
	if user != "" {
		args = append(args, "--sasl-user", user, "--sasl-password-file", filepath.Join(d.passwords, user))
	}
	return exec.CommandContext(d.Context(), *command, args...)
}

func (d *day) run(user, line string) (out string, code int) {
	cmd, began := d.command(user, line), time.Now()
	text, _ := cmd.CombinedOutput()
	d.Logf("%s$ kcfg %s (%v)\n%.1500s", user, line, time.Since(began).Round(time.Second/10), text)
	return string(text), cmd.ProcessState.ExitCode()
}

func (d *day) ok(user, line string) string {
	d.Helper()
	out, code := d.run(user, line)
	require.Zero(d, code, out)
	return out
}

func (d *day) await(what string, holds func() bool) {
	d.Helper()
	require.Eventually(d, holds, 90*time.Second, 300*time.Millisecond, what)
}

// awaitOutput runs a line of the operator until it prints a text.
func (d *day) awaitOutput(line, text string) {
	d.Helper()
	d.await(text, func() bool { out, _ := d.run(kafkatest.Bob, line); return strings.Contains(out, text) })
}

func (d *day) opts(user string) []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(kafka.SASLAddrs()...), kgo.SASL(scram.Auth{User: user, Pass: kafkatest.Password(user)}.AsSha256Mechanism())}
}

// member starts one of the application.
func (d *day) member(opts ...client.Option) *client.Client {
	cl, err := client.New(append(d.opts(kafkatest.Alice), kgo.ClientID("orders"), kgo.ConsumerGroup(d.name), kgo.ConsumeTopics(d.name),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.HeartbeatInterval(500*time.Millisecond)), append(opts, client.TopicsPrefix(d.name))...)
	require.NoError(d, err)
	d.Cleanup(cl.Close)
	d.await("it joins", func() bool { _, generation := cl.GroupMetadata(); return generation > 0 })
	return cl
}

// setUp runs kcfg setup, and waits until every broker knows the topics.
func (d *day) setUp(flags string) string {
	out := d.ok(kafkatest.Admin, "setup --operator bob --apply-acls "+flags)
	for _, topic := range []string{"_kcfg_clients", "_kcfg_dynamic_configs"} {
		require.NoError(d, kafka.AwaitTopic(d.Context(), d.name+topic))
	}
	return out
}
