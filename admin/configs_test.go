package admin_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

var (
	ordersTopic   = admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: "orders"}
	missingTopic  = admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: "missing"}
	group         = admin.Resource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: "g"}
	broker        = admin.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: "2"}
	wholeCluster  = admin.Resource{Type: kmsg.ConfigResourceTypeBroker}
	clientMetrics = admin.Resource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: "m"}
)

func alter(r admin.Resource, keyValues ...string) admin.ConfigAlteration {
	a := admin.ConfigAlteration{Resource: r}
	for i := 0; i < len(keyValues); i += 2 {
		a.Ops = append(a.Ops, kadm.AlterConfig{Name: keyValues[i], Value: &keyValues[i+1]})
	}
	return a
}

func configOf(t *testing.T, a *admin.Client, r admin.Resource, key string) admin.Config {
	t.Helper()
	got, err := a.DescribeConfigs(t.Context(), r)
	require.NoError(t, err)
	for _, c := range got[0].Configs {
		if c.Key == key {
			return c
		}
	}
	require.Fail(t, "the resource does not have the key", "%s of %s", key, r)
	return admin.Config{}
}

func TestAlterConfigsChangesTopicsGroupsBrokersAndClientMetrics(t *testing.T) {
	c := testcluster.New(t)
	a := adminOf(t, c.PlainClient())
	all := []admin.ConfigAlteration{
		alter(ordersTopic, "segment.ms", "3600000"), alter(group, "consumer.session.timeout.ms", "50000"),
		alter(broker, "log.retention.ms", "7200000"), alter(clientMetrics, "interval.ms", "60000"),
	}
	_, err := a.AlterConfigs(t.Context(), true, all...)
	require.NoError(t, err)
	assert.NotEqual(t, "3600000", *configOf(t, a, ordersTopic, "segment.ms").Value, "it was only validated")
	out, err := a.AlterConfigs(t.Context(), false, all...)
	require.NoError(t, err)
	for i, alteration := range all {
		assert.Equal(t, admin.ConfigAltered{Resource: alteration.Resource}, out[i])
		assert.Equal(t, *alteration.Ops[0].Value, *configOf(t, a, alteration.Resource, alteration.Ops[0].Name).Value, alteration.Resource)
	}
}

func TestOneRefusedResourceDoesNotStopTheOthers(t *testing.T) {
	a := adminOf(t, testcluster.New(t).PlainClient())
	described, err := a.DescribeConfigs(t.Context(), missingTopic, ordersTopic, broker, group, group)
	require.ErrorContains(t, err, `kcfg: describe topic "missing": `)
	for i, want := range []error{kerr.UnknownTopicOrPartition, nil, nil, cfgerrors.ErrDuplicateResource, cfgerrors.ErrDuplicateResource} {
		require.ErrorIs(t, described[i].Err, want)
	}
	assert.NotEmpty(t, described[1].Configs)

	_, err = a.DescribeConfigs(t.Context(), group, group)
	require.ErrorIs(t, err, cfgerrors.ErrDuplicateResource)
	described, err = a.DescribeConfigs(t.Context())
	require.NoError(t, err)
	assert.Empty(t, described)

	altered, err := a.AlterConfigs(t.Context(), false, alter(missingTopic, "segment.ms", "1"), alter(ordersTopic, "segment.ms", "3600000"))
	require.ErrorIs(t, err, kerr.UnknownTopicOrPartition)
	require.ErrorIs(t, altered[0].Err, kerr.UnknownTopicOrPartition)
	require.NoError(t, altered[1].Err)
}

func TestSensitiveValuesAreNeverReturnedAndUnknownTypesKeepTheirNumber(t *testing.T) {
	c := testcluster.New(t)
	c.ControlKey(kmsg.DescribeConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		r := kmsg.NewDescribeConfigsResponseResource()
		r.ResourceType = ordersTopic.Type
		r.ResourceName = ordersTopic.Name
		r.Configs = []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "c", Value: new("hunter2"), IsSensitive: true},
			{Name: "b", Value: new("hunter2"), ConfigType: kmsg.ConfigTypePassword},
			{Name: "a", Value: new("x"), ConfigType: 42, Source: 43, ReadOnly: true},
		}
		resp.Resources = append(resp.Resources, r)
		return resp, nil, true
	})
	got, err := adminOf(t, c.PlainClient()).DescribeConfigs(t.Context(), ordersTopic)
	require.NoError(t, err)
	assert.Equal(t, []admin.Config{
		{Key: "a", Value: new("x"), Type: 42, Source: 43, ReadOnly: true},
		{Key: "b", Type: kmsg.ConfigTypePassword, Sensitive: true},
		{Key: "c", Sensitive: true},
	}, got[0].Configs)
}

func TestReadOnlyKeysAreNamedAndNoValueIsShown(t *testing.T) {
	for _, r := range []admin.Resource{broker, wholeCluster} {
		c := testcluster.New(t)
		c.ControlKey(kmsg.IncrementalAlterConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
			result := kmsg.NewIncrementalAlterConfigsResponseResource()
			result.ResourceType = r.Type
			result.ResourceName = r.Name
			result.ErrorCode = kerr.InvalidRequest.Code
			result.ErrorMessage = new("cannot update broker.rack to hunter2")
			resp.Resources = append(resp.Resources, result)
			return resp, nil, true
		})
		_, err := adminOf(t, c.PlainClient()).AlterConfigs(t.Context(), false, alter(r, "log.retention.ms", "1", "broker.rack", "hunter2"))
		var readOnly *cfgerrors.ReadOnlyConfigError
		require.ErrorAs(t, err, &readOnly)
		assert.Equal(t, []string{"broker.rack"}, readOnly.Keys)
		assert.Equal(t, r.String(), readOnly.Resource)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func TestPolicyChecksResourcesAndRedactsTheirValues(t *testing.T) {
	c := testcluster.New(t)
	p := &policy{key: "segment.ms", value: "7200000"}
	out, err := adminOf(t, c.PlainClient(), admin.CheckAlterations(p)).AlterConfigs(t.Context(), false,
		alter(ordersTopic, p.key, p.value), alter(group, "consumer.session.timeout.ms", "50000"))
	require.ErrorContains(t, err, "[redacted] is against the rules")
	require.ErrorIs(t, out[0].Err, kerr.PolicyViolation)
	require.NoError(t, out[1].Err)
	assert.Equal(t, group, p.requests[1].Resource)
}

func TestAuthorizationErrorsNameTheOperationAndResource(t *testing.T) {
	c := testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.User("PLAIN", "ops", "pw"))
	a := adminOf(t, c.PlainClient(kgo.SASL(plain.Auth{User: "ops", Pass: "pw"}.AsMechanism())))
	for r, on := range map[admin.Resource]string{ordersTopic: `topic "orders"`, broker: "cluster"} {
		_, err := a.DescribeConfigs(t.Context(), r)
		assertDenied(t, err, "DescribeConfigs", on)
		_, err = a.AlterConfigs(t.Context(), false, alter(r, "segment.ms", "1"))
		assertDenied(t, err, "AlterConfigs", on)
	}
}

func TestCallsFailAfterTheClientIsClosed(t *testing.T) {
	cl := testcluster.New(t).PlainClient()
	a := adminOf(t, cl)
	cl.Close()
	_, err := a.DescribeConfigs(t.Context(), ordersTopic, broker)
	require.ErrorIs(t, err, cfgerrors.ErrClosed)
	_, err = a.Overrides(t.Context())
	require.ErrorIs(t, err, cfgerrors.ErrClosed)
	_, err = a.Reports(t.Context())
	require.ErrorIs(t, err, cfgerrors.ErrClosed)
}

func TestARefusedLongNameReturnsIdentifierTooLargeError(t *testing.T) {
	_, cl := rpcCluster(t, kgo.ClientID("ops"), fakebroker.IdentifierLimits())
	_, err := adminOf(t, cl).DescribeConfigs(t.Context(), admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: strings.Repeat("x", 250)})
	var tooLarge *cfgerrors.IdentifierTooLargeError
	require.ErrorAs(t, err, &tooLarge)
	require.ErrorIs(t, err, kerr.InvalidRequest, "the broker's answer")
}

// The protocol cannot encode the length of a longer string.
func TestANameOfMoreThan32767BytesReachesNoBroker(t *testing.T) {
	c := testcluster.New(t)
	long := strings.Repeat("x", 1<<15)
	_, err := client.New(c.Opts(kgo.ConsumerGroup(long)))
	require.Error(t, err)
	_, err = adminOf(t, c.PlainClient()).DescribeConfigs(t.Context(), admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: long})
	require.ErrorContains(t, err, "too long to encode")
}

func TestAFailedChangeOfAListenersOrAPluginsKeyNeedsNoRestart(t *testing.T) {
	for _, config := range []kmsg.DescribeConfigsResponseResourceConfig{
		{Name: "listener.name.tls.ssl.keystore.location", ConfigType: kmsg.ConfigTypeString, ReadOnly: true},
		{Name: "plugin.limit", IsSensitive: true, ReadOnly: true},
	} {
		c := testcluster.New(t)
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.IncrementalAlterConfigs}, Err: kerr.InvalidRequest})
		c.ControlKey(kmsg.DescribeConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			r := kmsg.DescribeConfigsResponseResource{ResourceType: broker.Type, ResourceName: broker.Name}
			r.Configs = append(r.Configs, config)
			return &kmsg.DescribeConfigsResponse{Version: req.GetVersion(), Resources: []kmsg.DescribeConfigsResponseResource{r}}, nil, true
		})
		_, err := adminOf(t, c.PlainClient()).AlterConfigs(t.Context(), false, alter(broker, config.Name, "value"))
		require.ErrorIs(t, err, kerr.InvalidRequest)
		assert.NotContains(t, err.Error(), "restart")
	}
}
