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
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// Policy is the client.config.policy of "kcfg broker". It logs the keys of each push, and rejects a push that
// violates one of the selected rules.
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

// Process logs a push, and returns an error if the push violates one of the selected rules.
func (p *Policy) Process(ctx context.Context, push fakebroker.Push) error {
	from := push.Context
	r := pushconfig.Report{User: from.Principal, ClientID: from.ClientID, Software: from.SoftwareName + "/" + from.SoftwareVersion}
	// A push does not include the kind of client, so infer it from keys that only one kind has.
	kinds := map[string]pushconfig.Kind{"enable.idempotence": pushconfig.Producer, "isolation.level": pushconfig.Consumer, "share.acquire.mode": pushconfig.Share}
	var keys, violated []string
	pushed := make(map[string]bool)
	for _, c := range push.Configs {
		pushed[c.Key] = true
		clean, withheld := sensitive.Filter(c.Entry)
		keys = append(keys, errtext.Key(c.Key, len(withheld) > 0))
		r.Configs = append(r.Configs, clean...)
		r.Kind |= kinds[c.Key]
	}
	r.Kind = cmp.Or(r.Kind, rules.KindOf(pushed), pushconfig.Admin) // an allow-list may omit those keys
	for i, verdict := range p.rules.Evaluate(rules.FromReport(&r, false), push.At).Verdicts {
		if name := p.rules.Rules[i].Name; verdict == rules.Violated && slices.Contains(p.reject, name) {
			violated = append(violated, name)
		}
	}
	log := p.log.With("rpc", "PushConfig", "user", r.User, "client.id", r.ClientID, "instance", push.ClientInstanceID, "software", r.Software, "keys", keys)
	if violated == nil {
		log.InfoContext(ctx, "client pushed its configuration")
		return nil
	}
	log.WarnContext(ctx, "client pushed its configuration, which is rejected", "rules", violated)
	return errors.New("the configuration violates " + strings.Join(violated, ", "))
}

// LogPoll logs a request if it is a client's poll for overrides.
func (p *Policy) LogPoll(r fakebroker.Request) {
	if overrides, ok := r.Polled(); ok {
		p.log.Info("client polled for overrides", "rpc", "DescribeClientConfigs", "user", r.Context.Principal, "client.id", r.Context.ClientID, "overrides", overrides)
	}
}
