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
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// startServe starts kcfg serve, and returns a function that waits until the response for a path matches a
// pattern.
func (s *scenario) startServe(user string) (awaitPage func(path, pattern string)) {
	cmd := s.command(user, "serve --listen 127.0.0.1:0")
	cmd.Stderr = s.Output()
	out, err := cmd.StdoutPipe()
	require.NoError(s, err)
	require.NoError(s, cmd.Start())
	s.Cleanup(func() { _ = cmd.Wait() }) // the process is killed when the test's context ends
	var address string
	_, err = fmt.Fscanln(out, &address)
	require.NoError(s, err)
	return func(path, pattern string) {
		s.Helper()
		route, query, _ := strings.Cut(path, "?")
		link := strings.Replace(address, "/?", route+"?"+query+"&", 1) // keeps the token
		require.EventuallyWithT(s, func(t *assert.CollectT) {
			resp, err := http.Get(link)
			require.NoError(t, err)
			defer resp.Body.Close()
			page, _ := io.ReadAll(resp.Body)
			assert.Regexp(t, pattern, string(page))
		}, 90*time.Second, 200*time.Millisecond)
	}
}

func (s *scenario) setPassword(user, password string) {
	altered, err := s.admin.AlterUserSCRAMs(context.Background(), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	require.NoError(s, errors.Join(err, altered.Error()))
}

func TestCommandsSurviveABrokerFailureAndAPasswordRotation(t *testing.T) {
	const admin, bob = kafkatest.Admin, kafkatest.Bob
	s := newScenario(t)
	s.runSetup("--interval 5s")
	s.startConsumer()
	awaitPage := s.startServe(admin)
	awaitBobsPage := s.startServe(bob)
	awaitPage("/applications", "id=orders")
	awaitBobsPage("/applications", "id=orders")

	// Bob's existing connections keep working after his password changes, until the partition leader is
	// killed.
	s.setPassword(bob, "rotated")
	defer s.setPassword(bob, kafkatest.Password(bob))
	s.awaitOutput("clients", "check the user and password")
	overrides := s.name + "_kcfg_dynamic_configs"
	topics, err := s.admin.ListTopics(t.Context(), overrides)
	require.NoError(t, err)
	leader := int(topics[overrides].Partitions[0].Leader)

	change := s.command(admin, "alter --client-id orders --set fetch.min.bytes=2 --yes --timeout 1m")
	change.Stderr = t.Output()
	plan, err := change.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, change.Start())
	// Wait for the first byte of the plan, so that the broker dies after the command has read the cluster.
	_, err = plan.Read(make([]byte, 1))
	require.NoError(t, err)
	require.NoError(t, kafka.Kill(leader))
	defer func() { require.NoError(t, kafka.Restart(t.Context(), leader)) }()
	awaitPage("/", "[Bb]roker.*Since 20")
	require.NoError(t, change.Wait())
	awaitPage("/api/overview", `"applied":1`)

	awaitBobsPage("/", "Authentication to the brokers failed.*Since 20")
	_, code := s.run(bob, "serve --listen 127.0.0.1:0")
	assert.NotZero(t, code, "serve exits at startup if the password is wrong")
	s.writeFile(bob, "rotated")

	s.mustRun(admin, "suspend --yes --reason overload")
	awaitBobsPage("/groups", "suspended.*by admin.*overload")
	assert.Regexp(t, "suspended as of 20.* by admin .overload", s.mustRun(bob, "status --watch"))
	assert.Contains(t, s.mustRun(bob, "resume --yes --watch"), "applied by 1 of 1")
}

func TestOperatorAuthenticatesWithAnOAuthToken(t *testing.T) {
	s := newScenario(t)
	s.runSetup("")
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"bob","exp":%d}`, time.Now().Unix()+600)) + "."
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"expires_in":600}`, token)
	}))
	defer server.Close()
	for endpoint, line := range map[string]string{server.URL: "suspend --yes", "file:" + s.writeFile("token", token): "clients"} {
		s.mustRun("", line+" --command-config "+s.writeFile("oauth", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"+
			"sasl.jaas.config=m required clientId=a clientSecret=b extension_team=ops;\nsasl.oauthbearer.token.endpoint.url="+endpoint))
	}
}

func TestServeListsAStreamsGroup(t *testing.T) {
	s := newScenario(t)
	if kafka.Version() < "4" {
		t.Skip("Kafka 3 has no such groups")
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addrs()...), kgo.ClientID("wordcount"))
	require.NoError(t, err)
	defer cl.Close()
	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	require.NoError(t, json.Unmarshal(fmt.Appendf(nil, `{"Group":%[1]q,"MemberID":"m","ProcessID":"p","RebalanceTimeoutMillis":60000,
		"ActiveTasks":[],"StandbyTasks":[],"WarmupTasks":[],"Topology":{"Subtopologies":[{"SubtopologyID":"0","SourceTopics":[%[1]q]}]}}`, s.name), join))
	s.await("the member joins the group", func() bool {
		resp, err := join.RequestWith(t.Context(), cl.Broker(int(s.admin.FindGroupCoordinators(t.Context(), s.name)[s.name].NodeID)))
		t.Log(resp, err)
		return err == nil && resp.ErrorCode == 0
	})
	s.startServe(kafkatest.Admin)("/api/groups?q="+s.name, `"type":"streams".*"lag":-1,"members":1.*wordcount`)
}
