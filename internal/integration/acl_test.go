package integration_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// awaitACLs waits until every broker lets a user describe the topics. By then, the brokers also know all ACLs
// that were created earlier.
func (c *cluster) awaitACLs(user string, topics ...string) {
	c.t.Helper()
	c.awaitMetadataError(user, 0, topics...)
}

// awaitMetadataError waits until every broker gives a user that error code for the topics.
func (c *cluster) awaitMetadataError(user string, code int16, topics ...string) {
	c.t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	for _, addr := range c.SASLAddrs() {
		broker := c.newBareClient(c.optsAs(user, kgo.SeedBrokers(addr))).SeedBrokers()[0]
		await(c.t, func(t *assert.CollectT) {
			resp, err := req.RequestWith(c.t.Context(), broker)
			require.NoError(t, err)
			for _, topic := range resp.Topics {
				require.Equal(t, code, topic.ErrorCode)
			}
		})
	}
}

func TestRequiredApplicationACLsAreEnoughAndEachIsNeeded(t *testing.T) {
	t.Parallel()
	for prefix, tt := range map[string]struct {
		without, instead kadm.ACLOperation // the application's operation to drop, and its replacement
		err              string
	}{
		"enough.":   {0, 0, "<nil>"},
		"no-read.":  {kadm.OpRead, kadm.OpDescribe, "the user needs Read on topic no-read._kcfg_dynamic_configs"},
		"no-write.": {kadm.OpWrite, kadm.OpDescribe, "the user needs Write on topic no-write._kcfg_clients"},
		"unseen.":   {kadm.OpWrite, 0, `"unseen._kcfg_clients" is not set up`},
	} {
		t.Run(prefix, func(t *testing.T) {
			c := setUp(t, prefix, admin.Setup{})
			c.grant(admin.ACLPlan{Operators: []string{kafkatest.Bob}})
			acls := []admin.ACL{{Operation: kadm.OpRead, Name: c.orders}, {Operation: kadm.OpWrite, Name: c.orders}}
			for _, acl := range admin.RequiredACLs(admin.ACLPlan{Applications: []string{kafkatest.Alice}, TopicsPrefix: prefix}) {
				if acl.Operation == tt.without {
					acl.Operation = tt.instead
				}
				if acl.Operation != 0 {
					acls = append(acls, acl)
				}
			}
			for _, acl := range acls {
				acl.Principal = "User:" + kafkatest.Alice
				acl.Type = kmsg.ACLResourceTypeTopic
				created, err := c.kafka.CreateACLs(t.Context(), acl.Builder())
				require.NoError(t, err)
				require.NoError(t, created[0].Err)
				c.awaitACLs(kafkatest.Alice, acl.Name)
			}
			alter := func(a *admin.Client, acks string) error {
				_, err := a.AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{
					Entity: dynconfig.User(kafkatest.Alice), Set: map[string]string{dynconfig.Acks: acks},
				})
				return err
			}
			operator := c.newAdmin(c.newBareClient(c.optsAs(kafkatest.Bob)))
			require.NoError(t, alter(operator, "1"))

			cl := c.newClient(c.optsAs(kafkatest.Alice, kgo.ConsumeTopics(c.orders)))
			var err error
			for range 2 { // in the second round, a request has carried the override
				require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("")).FirstErr())
				err = cl.Refresh(t.Context())
			}
			assert.Contains(t, fmt.Sprint(err), tt.err)
			fetches := cl.PollFetches(t.Context())
			require.NoError(t, fetches.Err())
			assert.Positive(t, fetches.NumRecords())
			o, _ := cl.Status().Override(dynconfig.Acks)
			assert.Equal(t, tt.without != kadm.OpRead, o.State == pushconfig.Applied, o.Reason)
			reports, err := operator.Reports(t.Context())
			require.NoError(t, err)
			assert.Equal(t, tt.without != kadm.OpWrite, len(reports.Clients) == 1 && reports.Clients[0].User == kafkatest.Alice)
			_, denied := errors.AsType[*cfgerrors.AuthorizationError](alter(c.newAdmin(cl.Client), "all"))
			assert.True(t, denied, "an application must not change overrides")
		})
	}
}

// Operators can describe all topics, so this test must not run in parallel with tests that hide a topic from
// Alice.
func TestTwoTeamsCannotReadChangeOrFakeEachOthersClients(t *testing.T) {
	c := setUp(t, "red.", admin.Setup{Interval: time.Second})
	c.grant(admin.ACLPlan{Applications: []string{kafkatest.Alice}, Operators: []string{kafkatest.Alice}})
	blue := setUp(t, "blue.", admin.Setup{Interval: time.Second})
	blue.grant(admin.ACLPlan{Applications: []string{kafkatest.Bob}, Operators: []string{kafkatest.Bob}})
	defer func() {
		_, err := c.kafka.DeleteACLs(t.Context(), kadm.NewACLs().Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Allow().AllowHosts().Operations(kadm.OpAny))
		assert.NoError(t, err)
	}()
	for user, team := range map[string]*cluster{kafkatest.Alice: c, kafkatest.Bob: blue} {
		team.awaitACLs(user, team.reports, team.overrides)
		cl := team.newClient(team.optsAs(user, kgo.ClientID("app")))
		require.NoError(t, cl.Ping(t.Context()))
		await(t, func(t *assert.CollectT) { require.Len(t, team.findReports(t, "app"), 1) })
	}
	aliceAtBlue := c.newBareClient(blue.optsAs(kafkatest.Alice, kgo.ClientID("fake"), kgo.WithHooks(client.NewReporter(client.TopicsPrefix(blue.prefix)))))
	require.NoError(t, aliceAtBlue.Ping(t.Context()))
	_, err := blue.newAdmin(aliceAtBlue).Reports(t.Context())
	require.Error(t, err)
	_, err = blue.newAdmin(aliceAtBlue).AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{
		Entity: dynconfig.User(kafkatest.Bob), Set: map[string]string{dynconfig.FetchMinBytes: "2"},
	})
	require.Error(t, err)
	err = aliceAtBlue.ProduceSync(t.Context(), &kgo.Record{Topic: blue.reports, Value: []byte("{}")}).FirstErr()
	require.ErrorIs(t, err, kerr.TopicAuthorizationFailed)
	assert.Empty(t, blue.findReports(t, "fake"))
	redReports, err := c.newAdmin(c.newBareClient(c.optsAs(kafkatest.Alice))).Reports(t.Context())
	require.NoError(t, err)
	assert.Len(t, redReports.Clients, 1, "a team can read its own reports")
}
