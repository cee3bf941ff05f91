package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// Policy is the client.config.policy of kcfg broker. It prints the keys of each push, and
// rejects those that violate some rules.
type Policy struct {
	log    *slog.Logger
	rules  *rules.Set
	reject []string // names of rules
}

// NewPolicy returns a policy that logs to out and rejects violations of the named rules.
func NewPolicy(out io.Writer, set *rules.Set, reject []string) (*Policy, error) {
	for _, name := range reject {
		if !slices.ContainsFunc(set.Rules, func(r rules.Rule) bool { return r.Name == name }) {
			return nil, fmt.Errorf(`--reject: unknown rule %s; run "kcfg rules" to list rules`, output.Quote(name))
		}
	}
	return &Policy{slog.New(slog.NewTextHandler(out, nil)), set, reject}, nil
}

// Process judges a push.
func (b *Policy) Process(ctx context.Context, p fakebroker.Push) error {
	from := p.Context
	r := pushconfig.Report{User: from.Principal, ClientID: from.ClientID, Software: from.SoftwareName + "/" + from.SoftwareVersion}
	// A push does not say what the client is. These keys do.
	kinds := map[string]pushconfig.Kind{"acks": pushconfig.Producer, "isolation.level": pushconfig.Consumer, "share.acquire.mode": pushconfig.Share}
	var keys, violated []string
	pushed := make(map[string]bool)
	for _, c := range p.Configs {
		pushed[c.Key] = true
		clean, _ := sensitive.Filter(c.Entry)
		keys, r.Configs, r.Kind = append(keys, c.Key), append(r.Configs, clean...), r.Kind|kinds[c.Key]
	}
	r.Kind = cmp.Or(r.Kind, rules.KindOf(pushed), pushconfig.Admin) // an allow-list may omit those keys
	for i, verdict := range b.rules.Evaluate(rules.FromReport(&r, false), p.At).Verdicts {
		if name := b.rules.Rules[i].Name; verdict == rules.Violated && slices.Contains(b.reject, name) {
			violated = append(violated, name)
		}
	}
	log := b.log.With("rpc", "PushConfig", "user", r.User, "client.id", r.ClientID, "instance", p.ClientInstanceID, "software", r.Software, "keys", keys)
	if violated == nil {
		log.InfoContext(ctx, "client pushed its configuration")
		return nil
	}
	log.WarnContext(ctx, "client pushed its configuration, which is rejected", "rules", violated)
	return errors.New("the configuration violates " + strings.Join(violated, ", "))
}

// LogPoll logs a request if it is a client's poll for overrides.
func (b *Policy) LogPoll(r fakebroker.Request) {
	if overrides, ok := r.Polled(); ok {
		b.log.Info("client polled for overrides", "rpc", "DescribeClientConfigs", "user", r.Context.Principal, "client.id", r.Context.ClientID, "overrides", overrides)
	}
}
