package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// entityType is a type of what has configurations.
type entityType struct {
	plural     string // as --entity-type has it
	name       string // as the protocol and the flag for one of them have it
	resource   kmsg.ConfigResourceType
	hasDefault bool
}

var entityTypes = [...]entityType{
	{"users", "user", 0, true},
	{"clients", "client-id", 0, true},
	{"ips", "ip", 0, true},
	{"topics", "topic", kmsg.ConfigResourceTypeTopic, false},
	{"brokers", "broker", kmsg.ConfigResourceTypeBroker, true},
	{"broker-loggers", "broker-logger", kmsg.ConfigResourceTypeBrokerLogger, false},
	{"groups", "group", kmsg.ConfigResourceTypeGroupConfig, false},
	{"client-metrics", "client-metrics", kmsg.ConfigResourceTypeClientMetrics, false},
}

// part is a type and the name of one of it.
type part struct {
	Type string  `json:"type"` // the name of an entityType
	Name *string `json:"name"` // nil for the default

	all bool // no name was given
}

func (p part) info() entityType {
	i := slices.IndexFunc(entityTypes[:], func(t entityType) bool { return t.name == p.Type })
	return entityTypes[i]
}

// target is whose configurations are meant: one part, or a user and a client id.
type target []part

func (t target) get(name string) *part {
	i := slices.IndexFunc(t, func(p part) bool { return p.Type == name })
	if i < 0 {
		return nil
	}
	return &t[i]
}

// ofClients reports whether it has quotas, and not configurations of a resource.
func (t target) ofClients() bool { return t[0].info().resource == 0 }

// targetOf returns the target of an override.
func targetOf(e dynconfig.Entity) target {
	t := target{{Type: "user", Name: new(e.User())}}
	if id, one := e.ClientID(); one {
		t = append(t, part{Type: "client-id", Name: &id})
	}
	return t
}

// text returns a target as in: user alice, client-id orders.
func (t target) text() string {
	parts := make([]string, len(t))
	for i, p := range t {
		parts[i] = p.Type + " " + output.Default
		if p.Name != nil {
			parts[i] = p.Type + " " + output.Quote(*p.Name)
		}
	}
	return strings.Join(parts, ", ")
}

func (t target) resource() admin.Resource {
	r := admin.Resource{Type: t[0].info().resource}
	if t[0].Name != nil {
		r.Name = *t[0].Name
	}
	return r
}

// matches reports whether an entity is meant: a user, say, with and without a client id.
func (t target) matches(e []part) bool {
	for _, want := range t {
		got := target(e).get(want.Type)
		if got == nil || !want.all && !same(want.Name, got.Name) {
			return false
		}
	}
	return true
}

func same(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// entityFlags are the flags that name a target, as kafka-configs.sh has them.
type entityFlags struct {
	types []part
	names []*string // of the types, in the same order
	short []part

	overrides bool // all of them, and nothing else
}

func addEntityFlags(fs *pflag.FlagSet) *entityFlags {
	f := new(entityFlags)
	var plurals []string
	for _, t := range entityTypes {
		plurals = append(plurals, t.plural)
	}
	fs.Func("entity-type", "entity `type`: "+strings.Join(plurals, ", ")+"; users and clients can be combined", func(s string) error {
		if s == "overrides" {
			f.overrides = true
			return nil
		}
		i := slices.Index(plurals, s)
		if i < 0 {
			return fmt.Errorf("must be one of %s", strings.Join(plurals, ", "))
		}
		f.types = append(f.types, part{Type: entityTypes[i].name})
		return nil
	})
	fs.Func("entity-name", "entity `name`; names are paired with types in order", func(s string) error {
		f.names = append(f.names, &s)
		return nil
	})
	noValue(fs, "entity-default", "select the default entity of the type", func() { f.names = append(f.names, nil) })
	for _, t := range entityTypes {
		one := func(name string) error {
			f.short = append(f.short, part{Type: t.name, Name: &name})
			return nil
		}
		fs.Func(t.name, "short for --entity-name `name` --entity-type "+t.plural, one)
		kafka := t.name
		if t.name == "client-id" {
			kafka = "client"
			fs.Func(kafka, "alias for --client-id `name`", one)
		}
		if t.hasDefault {
			noValue(fs, kafka+"-defaults", "short for --entity-default --entity-type "+t.plural, func() { f.short = append(f.short, part{Type: t.name}) })
		}
	}
	return f
}

// noValue defines a flag without a value.
func noValue(fs *pflag.FlagSet, name, usage string, given func()) {
	fs.BoolFunc(name, usage, func(value string) error {
		if value != "true" {
			return errors.New("the flag takes no value")
		}
		given()
		return nil
	})
}

func (f *entityFlags) target() (target, error) {
	if f.overrides {
		return nil, errors.New(`--entity-type overrides works only with "kcfg describe", and without other types or names`)
	}
	if len(f.names) > len(f.types) {
		return nil, errors.New("more names than entity types; add an --entity-type for each name")
	}
	t := target(f.types)
	for i := range t {
		if t[i].all = i >= len(f.names); !t[i].all {
			t[i].Name = f.names[i]
		}
	}
	t = append(t, f.short...)
	if len(t) == 0 {
		return nil, errors.New("no entity given; add --user, --client-id, --topic, --broker or --group")
	}
	for _, p := range t {
		isBroker := strings.HasPrefix(p.Type, "broker")
		switch {
		case p.all:
		case p.Name == nil && !p.info().hasDefault:
			return nil, fmt.Errorf("%s have no default entity; use --entity-name", p.info().plural)
		case p.Name != nil && !utf8.ValidString(*p.Name):
			return nil, fmt.Errorf("the name %q is not valid UTF-8", *p.Name)
		case p.Name != nil && p.Type == "user":
			var err error
			if *p.Name, err = dynconfig.UserName(*p.Name); err != nil {
				return nil, err
			}
		case p.Name != nil && isBroker:
			if _, err := strconv.ParseInt(*p.Name, 10, 32); err != nil {
				return nil, fmt.Errorf("%q is not a valid broker ID; use a number", *p.Name)
			}
		}
	}
	if len(t) > 1 && (len(t) > 2 || t.get("user") == nil || t.get("client-id") == nil) {
		return nil, errors.New("too many entities; only a user and a client ID can be combined")
	}
	slices.SortStableFunc(t, func(x, y part) int { return strings.Compare(y.Type, x.Type) }) // the user first
	return t, nil
}

// complete returns an error if a name is missing.
func (t target) complete() error {
	for _, p := range t {
		if p.all {
			return fmt.Errorf("no name given for the entity type %s; add --entity-name", p.info().plural)
		}
	}
	return nil
}

// completed is what kafka-configs.sh prints after an alteration.
func (t target) completed() string {
	plural := t[0].info().plural
	if t[0].Name == nil {
		return "Completed updating default config for " + plural + " in the cluster."
	}
	return "Completed updating config for " + plural[:len(plural)-1] + " " + output.Quote(*t[0].Name) + "."
}
