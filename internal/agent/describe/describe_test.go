package describe

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/override/produce"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

const credential = "postgres://alice:wonder@db/orders"

type listener struct {
	reasons  map[string]string
	withheld []string
}

func (l *listener) NotReported(key, reason string) { l.reasons[key] = reason }

func (l *listener) Withheld(entries []sensitive.Held) {
	l.withheld = nil
	for _, e := range entries {
		l.withheld = append(l.withheld, e.Key)
	}
}

// newDescriber returns the Describer of a client that never connects.
func newDescriber(t *testing.T, o Options, accepts []string, opts ...kgo.Opt) (*Describer, *listener) {
	t.Helper()
	cl, err := kgo.NewClient(opts...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	l := &listener{reasons: make(map[string]string)}
	return New(Config{Options: &o, Client: cl, Source: pushconfig.NewSource(cl), Accepts: accepts, Listener: l}), l
}

func extra(key, value string) []sensitive.Entry {
	return []sensitive.Entry{{Key: key, Value: value, Type: sensitive.String}}
}

func TestAKeyIsReportedOrExplained(t *testing.T) {
	for name, tt := range map[string]struct {
		options            Options
		accepts            []string
		key, value, reason string
		isWithheld         bool
	}{
		"a default key":            {key: "acks", value: "all"},
		"an optional key":          {key: "bootstrap.servers"},
		"a requested key":          {options: Options{PushKeys: []string{"bootstrap.servers"}}, key: "bootstrap.servers", value: "127.0.0.1:9092"},
		"a key of another kind":    {options: Options{PushKeys: []string{"fetch.min.bytes"}}, key: "fetch.min.bytes", reason: "does not apply"},
		"a requested secret":       {options: Options{PushKeys: []string{"sasl.mechanism", "sasl.mechanism"}}, key: "sasl.mechanism", reason: "starts with sasl.", isWithheld: true},
		"a listed class":           {options: Options{HasAllowList: true, AllowList: []string{"key.serializer"}}, key: "key.serializer", reason: sensitive.ReasonType.String(), isWithheld: true},
		"a number without a value": {options: Options{PushKeys: []string{"send.buffer.bytes"}}, key: "send.buffer.bytes", reason: "kgo has no value"},
		"an extra key":             {options: Options{ExtraConfigs: extra("release", "1.4")}, key: "release", value: "1.4"},
		"the first value wins":     {options: Options{ExtraConfigs: append(extra("release", "1.4"), extra("release", "1.3")...)}, key: "release", value: "1.4"},
		"the client wins":          {options: Options{ExtraConfigs: extra("acks", "0")}, key: "acks", value: "all"},
		"a secret":                 {options: Options{ExtraConfigs: extra("db", credential)}, key: "db", reason: sensitive.ReasonValue.String(), isWithheld: true},
		"a listed key":             {options: Options{HasAllowList: true, AllowList: []string{"acks"}}, key: "acks", value: "all"},
		"an unlisted key":          {options: Options{HasAllowList: true}, key: "acks"},
		"an unlisted extra key":    {options: Options{HasAllowList: true, ExtraConfigs: extra("release", "1.4")}, key: "release", reason: "not listed"},
		"a key that plans need":    {options: Options{HasAllowList: true}, accepts: []string{"acks"}, key: "enable.idempotence", value: "true"},
	} {
		d, l := newDescriber(t, tt.options, tt.accepts)
		value, _ := d.Outgoing(d.Describe()).Config(tt.key)
		assert.Equal(t, tt.value, value, name)
		assert.Contains(t, l.reasons[tt.key], tt.reason, name)
		assert.Equal(t, tt.reason == "", l.reasons[tt.key] == "", name)
		assert.Equal(t, tt.isWithheld, len(l.withheld) == 1 && l.withheld[0] == tt.key, name)
	}
}

func TestANameThatLooksLikeACredentialIsWithheld(t *testing.T) {
	d, l := newDescriber(t, Options{ApplicationName: credential}, nil, kgo.ClientID(credential), kgo.ConsumerGroup(credential))
	description := d.Describe()
	description.User = credential
	r := d.Outgoing(description)
	assert.Empty(t, r.ApplicationName+r.ClientID+r.Group+r.User)
	for _, reason := range []string{l.reasons["ApplicationName"], r.Withheld.ClientID, r.Withheld.Group, r.Withheld.User} {
		assert.NotEmpty(t, reason)
	}
}

func TestAnAllowListChangesOnlyTheOutgoingCopy(t *testing.T) {
	d, _ := newDescriber(t, Options{HasAllowList: true}, nil)
	description := d.Describe()
	description.Overrides = []pushconfig.Override{{Key: "acks", Own: "all", InForce: "all"}}
	description.Limits.MaxHeartbeatMillis = 3000

	r := d.Outgoing(description)
	assert.True(t, r.Partial)
	assert.Empty(t, r.Configs)
	assert.Equal(t, []pushconfig.Override{{Key: "acks"}}, r.Overrides)
	assert.Zero(t, r.Limits)
	acks, _ := description.Config("acks")
	assert.Equal(t, "all", acks)
	assert.Equal(t, "all", description.Overrides[0].Own)
}

func TestRequestsRevealHowAClientIsUsed(t *testing.T) {
	for name, tt := range map[string]struct {
		requests   []kmsg.Key
		key, value string
		isOutdated bool
	}{
		"a consumer":            {[]kmsg.Key{kmsg.Fetch}, "acks", "", false},
		"it also produces":      {[]kmsg.Key{kmsg.Produce}, "acks", "all", true},
		"a classic group":       {[]kmsg.Key{kmsg.JoinGroup}, "group.protocol", "classic", true},
		"KIP-848 after classic": {[]kmsg.Key{kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat}, "group.protocol", "consumer", false},
	} {
		d, _ := newDescriber(t, Options{}, nil, kgo.ConsumerGroup("g"), kgo.ServerSideBalancer())
		before := d.Describe()
		for _, key := range tt.requests {
			d.ObserveRequest(key)
		}
		assert.Equal(t, tt.isOutdated, d.IsOutdated(UsageOf(&before)), name)
		after := d.Update(before)
		value, _ := after.Config(tt.key)
		assert.Equal(t, tt.value, value, name)
		assert.False(t, d.IsOutdated(UsageOf(&after)), name)
	}
}

func TestConfiguredFollowsTheClientsRequests(t *testing.T) {
	kip848 := []kgo.Opt{kgo.ConsumerGroup("g"), kgo.ServerSideBalancer()}
	for key, tt := range map[string]struct {
		opts    []kgo.Opt
		request kmsg.Key
	}{
		"acks":               {kip848, kmsg.Produce},
		"session.timeout.ms": {kip848, kmsg.JoinGroup},
		"fetch.min.bytes":    {nil, kmsg.Fetch}, // after AddConsumeTopics
	} {
		d, _ := newDescriber(t, Options{}, []string{key}, tt.opts...)
		assert.Empty(t, d.Configured(), key)
		d.ObserveRequest(tt.request)
		assert.Contains(t, d.Configured(), key)
	}
}

func TestNoNameRepeatsAWithheldPassword(t *testing.T) {
	for _, password := range []string{"wonder", "another"} {
		options := Options{ApplicationName: "app-wonder", ExtraConfigs: extra("db", "postgres://alice:"+password+"@db/orders")}
		d, _ := newDescriber(t, options, nil, kgo.ClientID("id-wonder"), kgo.ConsumerGroup("group-wonder"), kgo.InstanceID("instance-wonder"),
			kgo.Rack("rack-wonder"), kgo.SoftwareNameAndVersion("name-wonder", "version-wonder"))
		description := d.Describe()
		description.User = "user-wonder"
		r := d.Outgoing(description)
		d.AddRejectedTopics(r, map[string][]produce.Topic{"acks": {{Name: "topic-wonder"}}}, nil)
		sent, err := json.Marshal(r)
		require.NoError(t, err)
		for name := range strings.FieldsSeq("app id group instance rack name version user topic") {
			assert.Equal(t, password != "wonder", strings.Contains(string(sent), name+"-wonder"), name)
		}
		assert.Equal(t, password == "wonder", r.Withheld.MayHideClientID("id-wonder"))
	}
}

func TestTheSoftwareNameAndVersionAreFiltered(t *testing.T) {
	token := "AKIA" + "Q7ZR4TW8K9X2LP5N"
	for want, opt := range map[string]kgo.Opt{
		"orders/1.4.2":   kgo.SoftwareNameAndVersion("orders", "1.4.2"),
		"unknown/1.4.2":  kgo.SoftwareNameAndVersion(token, "1.4.2"),
		"orders/unknown": kgo.SoftwareNameAndVersion("orders", "1.4.2-"+token),
	} {
		d, l := newDescriber(t, Options{}, nil, opt)
		assert.Equal(t, want, d.Describe().Software)
		assert.Len(t, l.reasons, strings.Count(want, "unknown"))
	}
}

func TestARepeatedKeyIsWithheldIfAnyOfItsEntriesIsSensitive(t *testing.T) {
	text := func(value string) sensitive.Entry {
		return sensitive.Entry{Key: "login", Value: value, Type: sensitive.String}
	}
	password := func(value string) sensitive.Entry {
		return sensitive.Entry{Key: "login", Value: value, Type: sensitive.Password}
	}
	otherPassword := sensitive.Entry{Key: "pin", Value: "walrus-27", Type: sensitive.Password}
	for name, tt := range map[string]struct {
		entries  []sensitive.Entry
		value    string
		withheld []string
		clientID string // "orders-walrus-27", unless the password in it is known
	}{
		"both harmless":        {[]sensitive.Entry{text("first"), text("second")}, "first", nil, "orders-walrus-27"},
		"a later password":     {[]sensitive.Entry{text("walrus-27"), password("walrus-27")}, "", []string{"login"}, ""},
		"an earlier password":  {[]sensitive.Entry{password("walrus-27"), text("second")}, "", []string{"login"}, ""},
		"a later credential":   {[]sensitive.Entry{text("first"), text(credential), text("third")}, "", []string{"login"}, "orders-walrus-27"},
		"two passwords":        {[]sensitive.Entry{password("heron-31"), password("walrus-27")}, "", []string{"login"}, ""},
		"another key's secret": {[]sensitive.Entry{text("first"), otherPassword, text("walrus-27")}, "", []string{"login", "pin"}, ""},
	} {
		d, l := newDescriber(t, Options{ExtraConfigs: append(tt.entries, extra("release", "1.4")...)}, nil, kgo.ClientID("orders-walrus-27"))
		r := d.Describe()
		value, _ := r.Config("login")
		assert.Equal(t, tt.value, value, name)
		assert.Equal(t, tt.clientID, r.ClientID, name)
		assert.Equal(t, tt.withheld, slices.DeleteFunc(l.withheld, func(key string) bool { return key == "client.id" }), name)
		release, _ := r.Config("release")
		assert.Equal(t, "1.4", release, name)
		haveSameKey := func(x, y sensitive.Clean) bool { return x.Entry().Key == y.Entry().Key }
		assert.Len(t, slices.CompactFunc(slices.Clone(r.Configs), haveSameKey), len(r.Configs), name)
	}
}
