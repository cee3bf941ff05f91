package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/sensitive"
)

// policyFunc adapts a function to ConfigPolicy.
type policyFunc func(context.Context, Push) error

func (f policyFunc) Process(ctx context.Context, p Push) error { return f(ctx, p) }

// recordingPolicy is an AlterPolicy that records calls to Configure and Close.
type recordingPolicy struct {
	configs []map[string]string
	closed  bool
	err     error
}

func (*recordingPolicy) Validate(context.Context, Alteration) error { return nil }

func (c *recordingPolicy) Configure(configs map[string]string) error {
	c.configs = append(c.configs, configs)
	return c.err
}

func (c *recordingPolicy) Close() error {
	c.closed = true
	return nil
}

func TestPoliciesAreConfiguredAndClosed(t *testing.T) {
	p := new(recordingPolicy)
	first, second := map[string]string{"color": "red"}, map[string]string{"color": "blue"}
	b := startBroker(t, Alterations(p), PolicyConfigs(first))
	require.NoError(t, b.Reconfigure(second))
	assert.Equal(t, []map[string]string{first, second}, p.configs)
	assert.False(t, p.closed)
	b.Close()
	assert.True(t, p.closed)
}

func TestThePolicySeesTypedValues(t *testing.T) {
	b := startBroker(t, Policy(nil))
	roundTrip[*wire.PushConfigResponse](b.dial(t, 0), pushRequest(t,
		sensitive.Entry{Key: "enable.idempotence", Value: "TRUE", Type: sensitive.Boolean},
		sensitive.Entry{Key: "client.id", Value: " a ", Type: sensitive.String},
		sensitive.Entry{Key: "x.int", Value: "-5", Type: sensitive.Int},
		sensitive.Entry{Key: "x.double", Value: "0.8", Type: sensitive.Double},
		sensitive.Entry{Key: "x.list", Value: "a, b", Type: sensitive.List},
		sensitive.Entry{Key: "x.empty", Type: sensitive.List},
	))
	require.Len(t, b.Pushes(), 1)
	var got []any
	for _, c := range b.Pushes()[0].Configs {
		got = append(got, c.Parsed)
		assert.NotContains(t, fmt.Sprintf("%v %+v %#v", c, c, c), "TRUE")
	}
	assert.Equal(t, []any{true, " a ", int64(-5), 0.8, []string{"a", "b"}, []string{}}, got)
}

func TestAPushThatIsRefusedNamesTheKeyAndNoValue(t *testing.T) {
	const secret = "hunter2"
	entry := func(key string, typ sensitive.Type) sensitive.Entry {
		return sensitive.Entry{Key: key, Value: secret, Type: typ}
	}
	rejectingPolicy := func(err error) Option { return Policy(policyFunc(func(context.Context, Push) error { return err })) }
	customProtocol := wire.DefaultProtocol()
	customProtocol.ConfigTooLargeCode = 138
	for _, tt := range []struct {
		name    string
		opts    []Option
		configs []sensitive.Entry
		code    int16
		message string
	}{
		{"no key", nil, []sensitive.Entry{entry("", sensitive.String)}, 40, "no key"},
		{"twice", nil, []sensitive.Entry{entry("x", sensitive.String), entry("x", sensitive.String)}, 40, `"x" comes twice`},
		{"no number", nil, []sensitive.Entry{entry("x.int", sensitive.Int)}, 40, `"x.int"`},
		{"other type", nil, []sensitive.Entry{entry("linger.ms", sensitive.String)}, 40, `"linger.ms" has the type LONG, and not STRING`},
		{"CLASS", nil, []sensitive.Entry{entry("x.class", sensitive.Class)}, 40, `"x.class"`},
		{"PASSWORD", nil, []sensitive.Entry{entry("x.pass", sensitive.Password)}, 40, `"x.pass"`},
		{"unknown type", nil, []sensitive.Entry{entry("x", 99)}, 40, `"x"`},
		{"policy", []Option{rejectingPolicy(errors.New("not today"))}, []sensitive.Entry{stringEntry("x", secret)}, 40, "not today"},
		{"policy with a code", []Option{rejectingPolicy(fmt.Errorf("not today: %w", kerr.PolicyViolation))}, nil, 44, "not today"},
		{"too large", []Option{MaxBytes(100), Protocol(customProtocol)}, []sensitive.Entry{stringEntry("x", strings.Repeat(secret, 14))}, 138, "client.configs.max.bytes is 100"},
	} {
		b := startBroker(t, append([]Option{Policy(nil)}, tt.opts...)...)
		resp := roundTrip[*wire.PushConfigResponse](b.dial(t, 0), pushRequest(t, tt.configs...))
		assert.Equal(t, tt.code, resp.ErrorCode, tt.name)
		assert.Contains(t, *resp.ErrorMessage, tt.message, tt.name)
		assert.NotContains(t, *resp.ErrorMessage, secret, tt.name)
		assert.Empty(t, b.Pushes(), tt.name)
	}
}

func TestTheSizeLimitIsInclusive(t *testing.T) {
	push := pushRequest(t, stringEntry("client.id", strings.Repeat("x", 200)))
	for limit, want := range map[int]int16{push.ConfigsSize(): 0, push.ConfigsSize() - 1: 900} { // 900 is ConfigTooLargeCode
		policyCalled := false
		b := startBroker(t, MaxBytes(limit), Policy(policyFunc(func(context.Context, Push) error {
			policyCalled = true
			return nil
		})))
		assert.Equal(t, want, roundTrip[*wire.PushConfigResponse](b.dial(t, 0), push).ErrorCode)
		assert.Equal(t, want == 0, policyCalled, "an oversized push does not reach the policy")
	}
}

func TestCloseWaitsForThePolicy(t *testing.T) {
	called := make(chan struct{})
	finished := false
	b := startBroker(t, Policy(policyFunc(func(ctx context.Context, _ Push) error {
		close(called)
		<-ctx.Done()
		finished = true
		return nil
	})))
	b.dial(t, 0).send(pushRequest(t))
	<-called
	b.Close()
	assert.True(t, finished)
}
