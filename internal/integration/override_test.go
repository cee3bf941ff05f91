package integration_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestGroupAppliesAndRevertsTheDefaultKeysWithOneRebalanceEach(t *testing.T) {
	t.Parallel()
	c := setUp(t, "keys.", admin.Setup{Interval: 5 * time.Second})
	members := make([]*client.Client, partitions)
	for i := range members {
		members[i] = c.newClient(c.opts(kgo.ClientID("app"), kgo.ConsumerGroup("app"), kgo.ConsumeTopics(c.orders), kgo.Balancers(kgo.RangeBalancer())),
			client.SessionTimeoutBounds(time.Second, 24*time.Hour))
		go poll(members[i])
	}
	awaitGeneration := func(atLeast int32) (generation int32) {
		await(t, func(t *assert.CollectT) {
			groups, err := c.kafka.DescribeGroups(c.t.Context(), "app")
			require.NoError(t, err)
			require.Equal(t, "Stable", groups["app"].State)
			require.Len(t, groups["app"].Members, len(members))
			_, generation = members[0].GroupMetadata()
			require.GreaterOrEqual(t, generation, atLeast)
			for _, cl := range members {
				_, memberGeneration := cl.GroupMetadata()
				require.Equal(t, generation, memberGeneration)
			}
		})
		return generation
	}
	alterAndRefresh := func(set map[string]string, remove ...string) {
		c.alterOverrides(set, remove...)
		var wg sync.WaitGroup
		for _, cl := range members { // every member must know the change before the first one rejoins
			wg.Go(func() { assert.NoError(t, cl.Refresh(t.Context())) })
		}
		wg.Wait()
	}
	baseGeneration := awaitGeneration(1)

	alterAndRefresh(map[string]string{dynconfig.SessionTimeout: "1900000"}) // above Kafka's maximum of 30 minutes
	baseGeneration = awaitGeneration(baseGeneration + 1)
	for _, cl := range members {
		o, _ := cl.Status().Override(dynconfig.SessionTimeout)
		assert.Equal(t, pushconfig.Refused, o.State)
		assert.Contains(t, o.Reason, "group.max.session.timeout.ms")
		assert.Equal(t, "45000", o.InForce)
	}

	values := map[string]string{
		dynconfig.Acks: "1", dynconfig.SessionTimeout: "20000", dynconfig.HeartbeatInterval: "500",
		dynconfig.FetchMinBytes: "2", dynconfig.FetchMaxWait: "700",
	}
	alterAndRefresh(values)
	c.awaitApplied(values, members...)
	assert.Equal(t, baseGeneration+1, awaitGeneration(baseGeneration+1))
	alterAndRefresh(nil, dynconfig.Keys()...)
	assert.Equal(t, baseGeneration+2, awaitGeneration(baseGeneration+2))
	for _, cl := range members {
		assert.Empty(t, cl.Status().Overrides)
	}

	await(t, func(t *assert.CollectT) { // Kafka logs a request after it responds
		sessionTimeouts := make(map[int32][]int32) // by generation
		sawOverriddenFetch := false
		all, err := c.Requests("app")
		require.NoError(t, err)
		for _, r := range all {
			var v struct{ MinBytes, MaxWaitMs, SessionTimeoutMs, GenerationID int32 }
			require.NoError(t, errors.Join(json.Unmarshal(r.Body, &v), json.Unmarshal(r.Response, &v)))
			if r.Name == "JOIN_GROUP" {
				sessionTimeouts[v.GenerationID] = append(sessionTimeouts[v.GenerationID], v.SessionTimeoutMs)
			}
			sawOverriddenFetch = sawOverriddenFetch || v.MinBytes == 2 && v.MaxWaitMs == 700
		}
		assert.True(t, sawOverriddenFetch)
		assert.Equal(t, slices.Repeat([]int32{20000}, len(members)), sessionTimeouts[baseGeneration+1])
		assert.Equal(t, slices.Repeat([]int32{45000}, len(members)), sessionTimeouts[baseGeneration+2])
	})
}

func TestClientWithOldRequestVersionsReportsAndAppliesOverrides(t *testing.T) {
	t.Parallel()
	c := setUp(t, "old.", admin.Setup{Interval: time.Second})
	cl := c.newClient(c.opts(kgo.ClientID("app"), kgo.MaxVersions(kversion.V2_8_0()), kgo.ConsumeTopics(c.orders)))
	go poll(cl)
	values := map[string]string{dynconfig.Acks: "1", dynconfig.FetchMinBytes: "2"}
	c.alterOverrides(values)
	c.awaitApplied(values, cl)
}

func TestSessionTimeoutIsNotApplicableToKIP848Groups(t *testing.T) {
	t.Parallel()
	c := setUp(t, "new.", admin.Setup{Interval: time.Second})
	if c.Version() < "4" {
		t.Skip("KIP-848 groups need Kafka 4.0")
	}
	cl := c.newClient(c.opts(kgo.ClientID("app"), kgo.ConsumerGroup("new"), kgo.ConsumeTopics(c.orders), kgo.ServerSideBalancer()))
	go poll(cl)
	c.alterOverrides(map[string]string{dynconfig.SessionTimeout: "20000"})
	await(t, func(t *assert.CollectT) {
		found := c.findReports(t, "app")
		require.Len(t, found, 1)
		assert.Equal(t, "new", found[0].Group)
		assert.NotEmpty(t, found[0].Member)
		require.Len(t, found[0].Overrides, 1)
		assert.Equal(t, pushconfig.NotApplicable, found[0].Overrides[0].State)
		assert.Contains(t, found[0].Overrides[0].Reason, "kcfg alter --group new --set consumer.session.timeout.ms=20000")
	})
}

// In a group with KIP-848 members, a classic member's rejoin does not start a new generation.
func TestAGroupMovesToKIP848WhileItHasAnOverride(t *testing.T) {
	t.Parallel()
	c := setUp(t, "moves.", admin.Setup{Interval: time.Second})
	if c.Version() < "4" {
		t.Skip("KIP-848 groups need Kafka 4.0")
	}
	c.alterOverrides(map[string]string{dynconfig.SessionTimeout: "30000"})
	group := []kgo.Opt{kgo.ConsumerGroup("moves"), kgo.ConsumeTopics(c.orders), kgo.ClientID("app"), kgo.Balancers(kgo.RangeBalancer())}
	var sent requestCounts
	classic := c.newClient(c.opts(append(group, kgo.WithHooks(&sent), kgo.HeartbeatInterval(time.Second),
		kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) { t.Error("partitions were lost") }))...))
	go poll(classic)
	c.awaitApplied(map[string]string{dynconfig.SessionTimeout: "30000"}, classic)

	go poll(c.newClient(c.opts(append(group, kgo.ServerSideBalancer())...)))
	await(t, func(t *assert.CollectT) {
		groups, err := c.kafka.DescribeConsumerGroups(c.t.Context(), "moves")
		require.NoError(t, err)
		assert.Len(t, groups["moves"].Members, 2)
		assert.Equal(t, "Stable", groups["moves"].State)
	})
	joins := sent[kmsg.JoinGroup].Load()
	c.alterOverrides(map[string]string{dynconfig.SessionTimeout: "20000"})
	c.awaitApplied(map[string]string{dynconfig.SessionTimeout: "20000"}, classic)
	// A second forced join would come within two sync intervals plus five seconds, which is 7s. The member
	// sends one heartbeat per second, so waiting for more than ten heartbeats covers that time.
	heartbeats := sent[kmsg.Heartbeat].Load()
	await(t, func(t *assert.CollectT) { assert.Greater(t, sent[kmsg.Heartbeat].Load(), heartbeats+10) })
	assert.Equal(t, joins+1, sent[kmsg.JoinGroup].Load())
}

// requestCounts is a hook that counts requests by API key.
type requestCounts [kmsg.MaxKey + 1]atomic.Int32

func (r *requestCounts) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	r[key].Add(1)
}

func TestThrottledClientReportsAndAppliesOverrides(t *testing.T) {
	t.Parallel()
	c := setUp(t, "quota.", admin.Setup{Interval: time.Second})
	const id = "slow"
	name := id
	_, err := c.kafka.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &name}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 100}, {Key: "producer_byte_rate", Value: 500}},
	}})
	require.NoError(t, err)
	set := func(value string) {
		_, err := c.admin.AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{
			Entity: dynconfig.User("ANONYMOUS").Client(id), Set: map[string]string{dynconfig.FetchMinBytes: value},
		})
		require.NoError(t, err)
	}
	set("2")
	cl := c.newClient(c.opts(kgo.ClientID(id), kgo.ConsumeTopics(c.orders)))
	go poll(cl)
	for _, value := range []string{"2", "3"} {
		set(value)
		await(t, func(t *assert.CollectT) {
			found := c.findReports(t, id)
			require.Len(t, found, 1)
			require.Len(t, found[0].Overrides, 1)
			assert.Equal(t, value, found[0].Overrides[0].InForce)
		})
	}
	assert.NoError(t, cl.Status().Err)
}
