package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

const describeHelp = `Describe prints what is set: for users and their client ids the quotas and overrides,
and as supported.configs the keys that their clients accept; for topics, brokers, groups and
client metrics their configurations. Without a name it prints those of every entity of
the type. It takes the arguments of kafka-configs.sh.`

func (a *app) describeVerb() *cobra.Command {
	var flags *entityFlags
	var all bool
	cmd := &cobra.Command{
		Use: "describe", Short: "Print what is set for users, client ids, topics, brokers and groups", Long: describeHelp, Args: cobra.NoArgs,
		Example: `  kcfg describe --entity-type users
  kcfg describe --user team-orders --client-id orders-api
  kcfg describe --topic orders --all --output json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			t, err := flags.target()
			if err != nil {
				return err
			}
			return a.connected(cmd.Context(), func(ctx context.Context, s session) error {
				found, err := s.describe(ctx, t, all)
				if err != nil && len(found) == 0 {
					return err
				}
				if err != nil {
					err = partlyError{err}
				}
				d := description{Configs: found, Supported: s.supported(ctx, t)}
				return errors.Join(err, a.print.Print(d, func(out *output.Table) { d.table(out, t) }))
			})
		},
	}
	flags = addEntityFlags(cmd.Flags())
	cmd.Flags().BoolVar(&all, "all", false, "print defaults too")
	noValue(cmd.Flags(), "describe", "for kafka-configs.sh", func() {})
	_ = cmd.Flags().MarkHidden("describe") // it exists
	return cmd
}

// description is what the verb prints.
type description struct {
	Configs   []setting `json:"configs"`
	Supported []setting `json:"supported,omitempty"` // clients tell it, and no operator sets it
}

func (d *description) table(out *output.Table, t target) {
	settingsTable(out, t, d.Configs)
	if len(d.Supported) > 0 {
		out.Line("")
		settingsTable(out, t, d.Supported)
	}
}

// setting is a configuration of an entity.
type setting struct {
	Entity target  `json:"entity"`
	Key    string  `json:"key"`
	Value  *string `json:"value"` // null if it is sensitive
	// Source is override, quota, clients (of supported.configs), or where a broker has the configuration from.
	Source    string `json:"source"`
	ReadOnly  bool   `json:"readOnly,omitempty"`
	Sensitive bool   `json:"sensitive,omitempty"`
	// Override says who set an override, when and why, and what was set before.
	Override *dynconfig.Override `json:"override,omitempty"`
}

// The sources that are not a broker's.
const (
	sourceQuota   = "quota"
	sourceClients = "clients"
)

// describe returns what is set for the target, sorted. With an error it returns the rest.
func (s session) describe(ctx context.Context, t target, all bool) ([]setting, error) {
	if !t.ofClients() {
		return s.describeResources(ctx, t, all)
	}
	quotas, quotasErr := s.quotas(ctx, t)
	overrides, err := s.overrides(ctx, t)
	if missing, is := errors.AsType[*cfgerrors.NotSetUpError](err); is && missing.Missing {
		err = nil // any Kafka has quotas
	}
	out := slices.Concat(overrides, quotas)
	slices.SortStableFunc(out, byEntity)
	return out, errors.Join(quotasErr, err)
}

func (s session) overrides(ctx context.Context, t target) ([]setting, error) {
	all, err := s.Overrides(ctx)
	out := []setting{}
	for _, o := range all.All {
		if e := targetOf(o.Entity); t.matches(e) {
			out = append(out, setting{Entity: e, Key: o.Key, Value: o.Standing, Source: sourceOverride, Override: &o})
		}
	}
	return out, err
}

// supported returns supported.configs of KIP-649. Without the right to read reports there is none.
func (s session) supported(ctx context.Context, t target) (out []setting) {
	if !t.ofClients() {
		return nil
	}
	all, _ := s.Supported(ctx)
	for entity, keys := range all {
		if e := targetOf(entity); t.matches(e) {
			value, _ := json.Marshal(keys) // strings cannot fail
			out = append(out, setting{Entity: e, Key: "supported.configs", Value: new(string(value)), Source: sourceClients, ReadOnly: true})
		}
	}
	slices.SortFunc(out, byEntity)
	return out
}

func byEntity(x, y setting) int { return slices.CompareFunc(x.Entity, y.Entity, comparePart) }

func comparePart(x, y part) int {
	text := func(p part) string {
		if p.Name == nil {
			return "" // the default comes first
		}
		return " " + *p.Name
	}
	return cmp.Or(-cmp.Compare(x.Type, y.Type), cmp.Compare(text(x), text(y)))
}

func (s session) describeResources(ctx context.Context, t target, all bool) ([]setting, error) {
	resources := []client.Resource{t.resource()}
	if t[0].all {
		var err error
		if resources, err = s.resources(ctx, t[0]); err != nil {
			return nil, err
		}
	}
	got, err := s.DescribeConfigs(ctx, resources...)
	out := []setting{}
	for _, r := range got {
		e := target{{Type: t[0].Type, Name: &r.Resource.Name}}
		if r.Resource == (client.Resource{Type: kmsg.ConfigResourceTypeBroker}) {
			e[0].Name = nil
		}
		for _, c := range r.Configs {
			if all || c.Source != kmsg.ConfigSourceDefaultConfig {
				out = append(out, setting{Entity: e, Key: c.Key, Value: c.Value, Source: c.Source.String(), ReadOnly: c.ReadOnly, Sensitive: c.Sensitive})
			}
		}
	}
	return out, err
}

// resources returns all of a type.
func (s session) resources(ctx context.Context, p part) (out []client.Resource, err error) {
	var names []string
	switch p.Type {
	case "topic":
		topics, err := s.kafka.ListTopicsWithInternal(ctx)
		if err != nil {
			return nil, err
		}
		names = topics.Names()
	case "broker":
		brokers, err := s.kafka.ListBrokers(ctx)
		if err != nil {
			return nil, err
		}
		names = append(names, "") // what is set for all of them
		for _, id := range brokers.NodeIDs() {
			names = append(names, strconv.Itoa(int(id)))
		}
	case "group":
		groups, err := s.kafka.ListGroups(ctx)
		if err != nil {
			return nil, err
		}
		names = groups.Groups()
		fallthrough
	case "client-metrics":
		configured, err := s.kafka.ListConfigResources(ctx, p.info().resource)
		if err = errors.Join(err, configured.Err); err != nil && p.Type != "group" { // brokers before Kafka 4.1 list no groups there
			return nil, err
		}
		for _, r := range configured.FilterTypes(p.info().resource) {
			names = append(names, r.Name)
		}
	default:
		return nil, fmt.Errorf("which of the %s? Add --entity-name", p.info().plural)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		out = append(out, client.Resource{Type: p.info().resource, Name: name})
	}
	return out, nil
}

func settingsTable(out *output.Table, t target, found []setting) {
	if len(found) == 0 {
		out.Line("Nothing is set.")
		return
	}
	columns := []string{t[0].Type}
	if t.get("user") != nil || t.get("client-id") != nil {
		columns = []string{"user", "client-id"}
	}
	out.Header(append(strings.Split(strings.ToUpper(strings.Join(columns, " ")), " "), "KEY", "VALUE", "SOURCE", "NOTE")...)
	for _, s := range found {
		var row []any
		for _, c := range columns {
			row = append(row, nameCell(s.Entity.get(c)))
		}
		value := any((*string)(nil))
		if s.Value != nil {
			value = output.Long(*s.Value)
		}
		out.Row(append(row, s.Key, value, s.Source, output.Long(note(&s)))...)
	}
}

func nameCell(p *part) any {
	switch {
	case p == nil:
		return ""
	case p.Name == nil:
		return output.Word(output.Default)
	}
	return p.Name
}

func note(s *setting) string {
	switch o := s.Override; {
	case o != nil:
		var parts []string
		if trial := o.Trial; trial != nil {
			parts = append(parts, fmt.Sprintf("trial of %s for %d%% of the clients", valueText(trial.Value), cmp.Or(trial.Percent, 100)))
			if !trial.Until.IsZero() {
				parts = append(parts, "until "+moment(trial.Until))
			}
		}
		if !o.At.IsZero() {
			parts = append(parts, fmt.Sprintf("set by %s at %s", cmp.Or(o.By, "an unknown user"), moment(o.At)), "before: "+valueText(o.Before.Standing))
		}
		if o.Reason != "" {
			parts = append(parts, "reason: "+o.Reason)
		}
		return strings.Join(parts, ", ")
	case s.Sensitive:
		return "sensitive"
	case s.ReadOnly:
		return "read-only"
	}
	return ""
}

// valueText is a value that is set, or that is not.
func valueText(v *string) string {
	if v == nil {
		return "the client's own"
	}
	return *v
}
