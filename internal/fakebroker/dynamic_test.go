package fakebroker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/wire"
)

var (
	user   = dynconfig.User("ANONYMOUS")
	orders = user.Client("orders")
)

// describeSelfRequest returns the request with which a client polls for its own configurations.
func describeSelfRequest(clientID string, supported ...string) *wire.DescribeClientConfigsRequest {
	req := wire.NewDescribeClientConfigsRequest(wire.DefaultProtocol())
	req.Components = []wire.DescribeComponent{{EntityType: wire.EntityClientID, Match: &clientID}}
	req.SupportedConfigs = append([]string{}, supported...)
	req.ResolveEntity = true
	req.Strict = true
	return req
}

func describeRequest(components ...wire.DescribeComponent) *wire.DescribeClientConfigsRequest {
	req := wire.NewDescribeClientConfigsRequest(wire.DefaultProtocol())
	req.Components = components
	return req
}

func alterRequest(entries ...wire.AlterEntry) *wire.AlterClientConfigsRequest {
	req := wire.NewAlterClientConfigsRequest(wire.DefaultProtocol())
	req.Entries = entries
	return req
}

func alterEntry(e dynconfig.Entity, ops ...wire.Op) wire.AlterEntry {
	return wire.AlterEntry{Entity: wire.PartsOf(e), Ops: ops}
}

func set(key, value string) wire.Op { return wire.Op{Key: key, Value: value} }
func remove(key string) wire.Op     { return wire.Op{Key: key, Remove: true} }

func TestClientIDConfigsTakePrecedenceOverUserConfigs(t *testing.T) {
	b := startBroker(t, DynamicConfigs())
	b.SetClientConfigs(user, set("acks", "all"), set("session.timeout.ms", "30000"), set("supported.configs", "{}"))
	b.SetClientConfigs(orders, set("acks", "1"))
	b.SetClientConfigs(dynconfig.User("bob"), set("acks", "0"))
	conn := b.dial(t, 0)
	for clientID, acks := range map[string]string{"orders": "1", "billing": "all", "": "all"} {
		resp := roundTrip[*wire.DescribeClientConfigsResponse](conn, describeSelfRequest(clientID))
		assert.Equal(t, []wire.DescribeEntry{{
			Entity: wire.PartsOf(user.Client(clientID)),
			Values: []wire.Value{{Key: "acks", Value: acks}, {Key: "session.timeout.ms", Value: "30000"}},
		}}, resp.Entries, clientID)
	}
}

func TestSupportedKeysAreRegisteredByVersionOfTheSoftware(t *testing.T) {
	b := startBroker(t, DynamicConfigs())
	supported := func() (all map[string][]string) {
		_ = json.Unmarshal([]byte(b.ClientConfigs()[orders]["supported.configs"]), &all)
		return all
	}
	conn := b.dial(t, 0)
	roundTrip[kmsg.Response](conn, describeSelfRequest("orders", "acks"))
	roundTrip[kmsg.Response](conn, apiVersions())
	roundTrip[kmsg.Response](conn, describeSelfRequest("orders", "session.timeout.ms", "acks", "acks"))
	assert.Equal(t, map[string][]string{"app/1.2": {"acks", "session.timeout.ms"}, "unknown/unknown": {"acks"}}, supported())

	roundTrip[kmsg.Response](conn, alterRequest(alterEntry(orders, remove("supported.configs"))))
	assert.Empty(t, b.ClientConfigs())
	roundTrip[kmsg.Response](conn, describeSelfRequest("orders", "acks"))
	assert.Equal(t, map[string][]string{"app/1.2": {"acks"}}, supported(), "the next poll registers the keys again")

	var manyKeys []string
	for i := range 100 {
		manyKeys = append(manyKeys, fmt.Sprintf("key.%03d", i))
	}
	roundTrip[kmsg.Response](conn, describeSelfRequest("orders", append(manyKeys, strings.Repeat("k", 129), "")...))
	assert.Equal(t, manyKeys[:64], supported()["app/1.2"])
	for i := range 100 {
		b.store.register(orders, fmt.Sprint("app/", i), []string{"acks"})
	}
	assert.Len(t, supported(), 64)
}

func TestAFilterSelectsEntities(t *testing.T) {
	b := startBroker(t, DynamicConfigs())
	alice, bob := dynconfig.User("alice"), dynconfig.User("bob")
	for _, e := range []dynconfig.Entity{bob, alice.Client("orders"), alice, alice.Client("")} {
		b.SetClientConfigs(e, set("acks", "1"))
	}
	named := func(typ, name string) wire.DescribeComponent {
		return wire.DescribeComponent{EntityType: typ, Match: &name}
	}
	anyOf := func(typ string, match int8) wire.DescribeComponent {
		return wire.DescribeComponent{EntityType: typ, MatchType: match}
	}
	conn := b.dial(t, 0)
	for _, tt := range []struct {
		filter        []wire.DescribeComponent
		loose, strict []dynconfig.Entity
	}{
		{nil, []dynconfig.Entity{alice, alice.Client(""), alice.Client("orders"), bob}, nil},
		{[]wire.DescribeComponent{named("user", "alice")}, []dynconfig.Entity{alice, alice.Client(""), alice.Client("orders")}, []dynconfig.Entity{alice}},
		{[]wire.DescribeComponent{anyOf("user", wire.MatchAny)}, []dynconfig.Entity{alice, alice.Client(""), alice.Client("orders"), bob}, []dynconfig.Entity{alice, bob}},
		{[]wire.DescribeComponent{named("client-id", "orders")}, []dynconfig.Entity{alice.Client("orders")}, nil},
		{[]wire.DescribeComponent{named("user", "alice"), anyOf("client-id", wire.MatchAny)}, []dynconfig.Entity{alice.Client(""), alice.Client("orders")}, []dynconfig.Entity{alice.Client(""), alice.Client("orders")}},
		{[]wire.DescribeComponent{anyOf("user", wire.MatchDefault)}, nil, nil},
		{[]wire.DescribeComponent{named("user", "bob"), anyOf("client-id", wire.MatchDefault)}, nil, nil},
	} {
		for strict, want := range map[bool][]dynconfig.Entity{false: tt.loose, true: tt.strict} {
			req := describeRequest(tt.filter...)
			req.Strict = strict
			var got []dynconfig.Entity
			for _, entry := range roundTrip[*wire.DescribeClientConfigsResponse](conn, req).Entries {
				e, err := wire.EntityOf(entry.Entity)
				require.NoError(t, err)
				got = append(got, e)
			}
			assert.Equal(t, want, got, "%v, strict %t", tt.filter, strict)
		}
	}
}

func TestInvalidFiltersAreRefused(t *testing.T) {
	b := startBroker(t, DynamicConfigs())
	conn := b.dial(t, 0)
	with := func(req *wire.DescribeClientConfigsRequest, p ...wire.DescribeComponent) *wire.DescribeClientConfigsRequest {
		req.Components = p
		return req
	}
	client := describeSelfRequest("orders").Components[0]
	withoutResolve := describeSelfRequest("orders")
	withoutResolve.ResolveEntity = false
	for want, req := range map[string]*wire.DescribeClientConfigsRequest{
		`unknown entity type "ip\n"`:    describeRequest(wire.DescribeComponent{EntityType: "ip\n", MatchType: wire.MatchAny}),
		"comes twice":                   describeRequest(client, client),
		"unknown match type 3":          describeRequest(wire.DescribeComponent{EntityType: "user", MatchType: 3}),
		"must have a name":              describeRequest(wire.DescribeComponent{EntityType: "user"}),
		"has supported configs":         withoutResolve,
		"names its client id and":       with(describeSelfRequest("x"), wire.DescribeComponent{EntityType: "user", Match: client.Match}),
		"its client id and nothing els": with(describeSelfRequest("x"), wire.DescribeComponent{EntityType: "client-id", MatchType: wire.MatchAny}),
	} {
		resp := roundTrip[*wire.DescribeClientConfigsResponse](conn, req)
		assert.Equal(t, kerr.InvalidRequest.Code, resp.ErrorCode, want)
		assert.Contains(t, *resp.ErrorMessage, want)
		assert.Nil(t, resp.Entries)
	}
	assert.Empty(t, b.ClientConfigs())
}

// noAcks0Policy rejects acks=0 and records every alteration that it sees.
type noAcks0Policy struct{ seen []Alteration }

func (p *noAcks0Policy) Validate(_ context.Context, a Alteration) error {
	p.seen = append(p.seen, a)
	if v := a.Configs["acks"]; v != nil && *v == "0" {
		return errors.New("acks=0 loses records")
	}
	return nil
}

func TestAlterClientConfigsValidatesEachEntity(t *testing.T) {
	p := new(noAcks0Policy)
	b := startBroker(t, DynamicConfigs(), Alterations(p))
	b.SetClientConfigs(user, set("removed.key", "1"))
	x := new("x")
	cases := []struct {
		entry   wire.AlterEntry
		code    int16
		message string
	}{
		{alterEntry(orders, set("acks", "1"), remove("session.timeout.ms")), 0, ""},
		{alterEntry(user, remove("removed.key")), 0, ""},
		{alterEntry(dynconfig.User("a"), set("acks", "0")), 44, "acks=0 loses records"},
		{alterEntry(dynconfig.User("b"), set("acks", "2")), 40, `the value of config "acks" is invalid`},
		{alterEntry(dynconfig.User("c"), set("producer_byte_rate", "2")), 40, "not a dynamic client configuration"},
		{alterEntry(dynconfig.User("d"), remove("no.such")), 40, "not a dynamic client configuration"},
		{alterEntry(dynconfig.User("e"), set("supported.configs", "{}")), 40, "can only be removed"},
		{alterEntry(dynconfig.User("f"), set("acks", "1"), remove("acks")), 42, `"acks" comes twice`},
		{alterEntry(dynconfig.User("g"), set("acks", "1")), 42, "more than once"},
		{alterEntry(dynconfig.User("g"), set("acks", "all")), 42, "more than once"},
		{wire.AlterEntry{Entity: []wire.EntityPart{{Type: "user"}}}, 42, "the default user is not supported"},
		{wire.AlterEntry{Entity: []wire.EntityPart{{Type: "client-id", Name: x}}}, 42, "no user"},
	}
	for _, validateOnly := range []bool{true, false} {
		req := alterRequest()
		req.ValidateOnly = validateOnly
		for _, tt := range cases {
			req.Entries = append(req.Entries, tt.entry)
		}
		resp := roundTrip[*wire.AlterClientConfigsResponse](b.dial(t, 0), req)
		require.Len(t, resp.Entries, len(cases))
		for i, got := range resp.Entries {
			assert.Equal(t, cases[i].entry.Entity, got.Entity)
			assert.Equal(t, cases[i].code, got.ErrorCode, "%d", i)
			if cases[i].message == "" {
				assert.Nil(t, got.ErrorMessage)
			} else {
				assert.Contains(t, *got.ErrorMessage, cases[i].message)
			}
		}
		if validateOnly {
			assert.Equal(t, map[dynconfig.Entity]map[string]string{user: {"removed.key": "1"}}, b.ClientConfigs())
		}
	}
	assert.Equal(t, map[dynconfig.Entity]map[string]string{orders: {"acks": "1"}}, b.ClientConfigs())
	require.Len(t, p.seen, 6)
	assert.Equal(t, orders, p.seen[0].Entity)
	assert.Equal(t, map[string]*string{"acks": new("1"), "session.timeout.ms": nil}, p.seen[0].Configs)
}

func TestClientConfigsNeedACLsExceptToDescribeSelf(t *testing.T) {
	grant := func(op kmsg.ACLOperation) kfake.ACL {
		return kfake.ACL{Principal: "User:ANONYMOUS", Resource: kmsg.ACLResourceTypeCluster, Operation: op}
	}
	denied := kerr.ClusterAuthorizationFailed.Code
	for _, tt := range []struct {
		name                 string
		opts                 []Option
		own, describe, alter int16
	}{
		{"no ACLs configured", nil, 0, 0, 0},
		{"nothing granted", []Option{Grants()}, 0, denied, denied},
		{"as in the proposal", []Option{Grants(), AuthorizeSelf()}, denied, denied, denied},
		{"only DescribeConfigs", []Option{Grants(grant(kmsg.ACLOperationDescribeConfigs)), AuthorizeSelf()}, 0, 0, denied},
		{"All", []Option{Grants(grant(kmsg.ACLOperationAll))}, 0, 0, 0},
	} {
		b := startBroker(t, append(tt.opts, DynamicConfigs())...)
		conn := b.dial(t, 0)
		assert.Equal(t, tt.own, roundTrip[*wire.DescribeClientConfigsResponse](conn, describeSelfRequest("orders", "acks")).ErrorCode, tt.name)
		assert.Equal(t, tt.own == 0, len(b.ClientConfigs()) == 1, "%s: a client that is refused registers nothing", tt.name)
		assert.Equal(t, tt.describe, roundTrip[*wire.DescribeClientConfigsResponse](conn, describeRequest()).ErrorCode, tt.name)
		assert.Equal(t, tt.alter, roundTrip[*wire.AlterClientConfigsResponse](conn, alterRequest(alterEntry(user, set("acks", "1")))).Entries[0].ErrorCode, tt.name)
	}
}
