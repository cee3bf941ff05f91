package e2e

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// serve runs kcfg serve, and returns a function that waits until a page matches a pattern.
func (d *day) serve(user string) (awaitPage func(path, pattern string)) {
	cmd := d.command(user, "serve --listen 127.0.0.1:0")
	cmd.Stderr = d.Output()
	out, err := cmd.StdoutPipe()
	require.NoError(d, err)
	require.NoError(d, cmd.Start())
	d.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	var address string
	_, err = fmt.Fscanln(out, &address)
	require.NoError(d, err)
	return func(path, pattern string) {
		d.Helper()
		require.EventuallyWithT(d, func(t *assert.CollectT) {
			resp, err := http.Get(address + path)
			require.NoError(t, err)
			defer resp.Body.Close()
			page, _ := io.ReadAll(resp.Body)
			assert.Regexp(t, pattern, string(page))
		}, 90*time.Second, 200*time.Millisecond)
	}
}

func (d *day) setPassword(user, password string) {
	altered, err := d.admin.AlterUserSCRAMs(context.Background(), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	require.NoError(d, errors.Join(err, altered.Error()))
}

func TestABadDay(t *testing.T) {
	const admin, bob = kafkatest.Admin, kafkatest.Bob
	d := newDay(t)
	d.setUp("--interval 5s")
	d.member()
	awaitPage, awaitBobsPage := d.serve(admin), d.serve(bob)
	awaitPage("/applications", "id=orders")
	awaitBobsPage("/applications", "id=orders")

	// Bob's connections outlive his password, until the leader dies.
	d.setPassword(bob, "rotated")
	defer d.setPassword(bob, kafkatest.Password(bob))
	d.awaitOutput("clients", "check the user and password")
	overrides := d.name + "_kcfg_dynamic_configs"
	topics, err := d.admin.ListTopics(t.Context(), overrides)
	require.NoError(t, err)
	leader := int(topics[overrides].Partitions[0].Leader)

	change := d.command(admin, "alter --client-id orders --set fetch.min.bytes=2 --yes --timeout 1m")
	change.Stderr = t.Output()
	plan, err := change.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, change.Start())
	_, err = plan.Read(make([]byte, 1))
	require.NoError(t, err)
	require.NoError(t, kafka.Kill(leader))
	defer func() { require.NoError(t, kafka.Restart(t.Context(), leader)) }()
	awaitPage("/", "[Bb]roker.*Since 20")
	require.NoError(t, change.Wait())
	awaitPage("/api/overview", `"applied":1`)

	awaitBobsPage("/", "Authentication to the brokers failed.*Since 20")
	_, code := d.run(bob, "serve --listen 127.0.0.1:0")
	assert.NotZero(t, code, "a wrong password ends it at the start")
	d.write(bob, "rotated")

	d.ok(admin, "suspend --yes --reason overload")
	awaitBobsPage("/groups", "suspended.*by admin.*overload")
	assert.Regexp(t, "suspended as of 20.* by admin .overload", d.ok(bob, "status --watch"))
	assert.Contains(t, d.ok(bob, "resume --yes --watch"), "applied by 1 of 1")
}

func TestAnOperatorLogsInWithAToken(t *testing.T) {
	d := newDay(t)
	d.setUp("")
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"bob","exp":%d}`, time.Now().Unix()+600)) + "."
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"expires_in":600}`, token)
	}))
	defer server.Close()
	for endpoint, line := range map[string]string{server.URL: "suspend --yes", "file:" + d.write("token", token): "clients"} {
		d.ok("", line+" --command-config "+d.write("oauth", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"+
			"sasl.jaas.config=m required clientId=a clientSecret=b extension_team=ops;\nsasl.oauthbearer.token.endpoint.url="+endpoint))
	}
}

func TestAGroupOfTypeStreamsIsOnThePage(t *testing.T) {
	d := newDay(t)
	if kafka.Version() < "4" {
		t.Skip("Kafka 3 has no such groups")
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addrs()...), kgo.ClientID("wordcount"))
	require.NoError(t, err)
	defer cl.Close()
	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	require.NoError(t, json.Unmarshal(fmt.Appendf(nil, `{"Group":%[1]q,"MemberID":"m","ProcessID":"p","RebalanceTimeoutMillis":60000,
		"ActiveTasks":[],"StandbyTasks":[],"WarmupTasks":[],"Topology":{"Subtopologies":[{"SubtopologyID":"0","SourceTopics":[%[1]q]}]}}`, d.name), join))
	d.await("it joins", func() bool {
		resp, err := join.RequestWith(t.Context(), cl.Broker(int(d.admin.FindGroupCoordinators(t.Context(), d.name)[d.name].NodeID)))
		t.Log(resp, err)
		return err == nil && resp.ErrorCode == 0
	})
	d.serve(kafkatest.Admin)("/api/groups?q="+d.name, `"type":"streams".*"lag":-1,"members":1.*wordcount`)
}
