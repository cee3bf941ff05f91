package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

const describeHelp = `Print the configs of an entity, or of every entity of a type if you give no name. The command
accepts the arguments of kafka-configs.sh.

For users and client IDs, the output lists quotas, overrides and supported.configs (the keys that
their clients allow you to override). For topics, brokers, groups and client metrics, it lists the
broker-side configs.

--entity-type overrides prints all overrides. With --output yaml, the result is a file for
"kcfg apply" and "kcfg restore".`

func (a *app) describeVerb() *cobra.Command {
	var flags *entityFlags
	var all bool
	cmd := &cobra.Command{
		Use: "describe", Short: "Print overrides, quotas and broker-side configs", Long: describeHelp, Args: cobra.NoArgs,
		Example: `  kcfg describe --entity-type users
  kcfg describe --entity-type overrides --output yaml
  kcfg describe --user team-orders --client-id orders-api
  kcfg describe --topic orders --all --output json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if flags.overrides && len(flags.types)+len(flags.names)+len(flags.short) == 0 {
				return a.connected(cmd.Context(), a.describeOverrides)
			}
			t, err := flags.target()
			if err != nil {
				return err
			}
			return a.connected(cmd.Context(), func(ctx context.Context, s session) error {
				d, err := s.describe(ctx, t, all)
				if d.noQuotas {
					a.warn("quotas are not shown: %v", errNoQuotas)
				}
				if err != nil && len(d.Configs) == 0 {
					return err
				}
				if err != nil {
					err = partlyError{err}
				}
				return errors.Join(err, a.print.Print(d, func(out *output.Table) { d.table(out, t) }))
			})
		},
	}
	flags = addEntityFlags(cmd.Flags())
	cmd.Flags().BoolVar(&all, "all", false, "include default values")
	noValue(cmd.Flags(), "describe", "accepted for compatibility with kafka-configs.sh", func() {})
	_ = cmd.Flags().MarkHidden("describe") // it exists
	return cmd
}

// description is what the verb prints.
type description struct {
	Configs   []setting `json:"configs"`
	Supported []setting `json:"supported,omitempty"` // clients tell it, and no operator sets it

	Suspension *admin.Suspension `json:"suspension,omitempty"`
	notSetUp   bool
	noQuotas   bool
}

func (d *description) table(out *output.Table, t target) {
	if d.Suspension != nil {
		out.Line("%s", suspended(d.Suspension))
	}
	settingsTable(out, t, d.Configs)
	if d.notSetUp {
		out.Line(`The overrides topic was not found, or access was denied. Check your ACLs, run "kcfg restore FILE" to recover lost overrides, or run "kcfg setup" on a new cluster.`)
	}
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
func (s session) describe(ctx context.Context, t target, all bool) (d description, err error) {
	if !t.ofClients() {
		d.Configs, err = s.describeResources(ctx, t, all)
		return d, err
	}
	quotas, quotasErr := s.quotas(ctx, t)
	if errors.Is(quotasErr, errNoQuotas) && t[0].Type != "ip" { // an IP address has only quotas
		d.noQuotas = true
		quotasErr = nil
	}
	overrides, err := s.Overrides(ctx)
	if missing, is := errors.AsType[*cfgerrors.NotSetUpError](err); is && missing.Missing {
		d.notSetUp, err = t[0].Type != "ip", nil // any Kafka has quotas
	}
	d.Configs, d.Suspension, d.Supported = append(t.settings(overrides.All), quotas...), overrides.Suspension, s.supported(ctx, t)
	slices.SortStableFunc(d.Configs, byEntity)
	return d, errors.Join(quotasErr, err)
}

// settings returns those of the overrides that are for the target.
func (t target) settings(all []dynconfig.Override) []setting {
	out := []setting{}
	for _, o := range all {
		if e := targetOf(o.Entity); t.matches(e) {
			out = append(out, setting{Entity: e, Key: o.Key, Value: o.Standing, Source: fleet.SourceOverride, Override: &o})
		}
	}
	return out
}

// supported returns supported.configs of KIP-649. Without the right to read reports there is none.
func (s session) supported(ctx context.Context, t target) (out []setting) {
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
	resources := []admin.Resource{t.resource()}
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
		if r.Resource == (admin.Resource{Type: kmsg.ConfigResourceTypeBroker}) {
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
func (s session) resources(ctx context.Context, p part) (out []admin.Resource, err error) {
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
		return nil, fmt.Errorf("no name given for the entity type %s; add --entity-name", p.info().plural)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		out = append(out, admin.Resource{Type: p.info().resource, Name: name})
	}
	return out, nil
}
