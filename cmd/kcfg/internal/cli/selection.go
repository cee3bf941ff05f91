package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// selection says which of the clients that report a verb is for.
type selection struct {
	name       string // a client id, or the beginning of an instance
	conditions []func(*fleet.Client) bool
	file       string          // of rules
	rules      *rules.Set      // in the file, once reports has read it
	now        time.Time       // the brokers'
	directory  fleet.Directory // of all clients, once reports has read them
}

func (s *selection) addFlags(fs *pflag.FlagSet) {
	for _, f := range []struct {
		name, usage string
		matches     func(*fleet.Client, string) bool
	}{
		{"user", "select only clients of this `user`", func(c *fleet.Client, name string) bool { return c.User == name && c.Withheld.User == "" }},
		{"client-id", "select only clients with this client `ID`", (*fleet.Client).HasClientID},
		{"group", "select only clients in this `group`", func(c *fleet.Client, name string) bool { return c.Group == name && c.Withheld.Group == "" }},
	} {
		fs.Func(f.name, f.usage, func(want string) (err error) {
			if f.name == "user" {
				want, err = dynconfig.UserName(want)
			}
			s.conditions = append(s.conditions, func(c *fleet.Client) bool { return f.matches(c, want) })
			return err
		})
	}
	fs.Func("where", "select only clients that match this `expression` or these search words; see \"kcfg rules --help\"", func(text string) error {
		if strings.TrimSpace(text) == "" {
			return errors.New("the expression is empty")
		}
		search, err := rules.ParseSearch(text)
		s.conditions = append(s.conditions, func(c *fleet.Client) bool { return search.Selects(c.Checked) })
		return err
	})
	rulesFlag(fs, &s.file)
}

// args takes a name from the arguments of a verb.
func (s *selection) args(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		s.name = args[0]
	}
	return cobra.MaximumNArgs(1)(cmd, args)
}

func (s *selection) of(all []*fleet.Client) (out []*fleet.Client) {
	conditions := slices.Clone(s.conditions)
	if s.name != "" {
		isNamed := func(c *fleet.Client) bool { return strings.HasPrefix(c.Instance, s.name) }
		if slices.ContainsFunc(all, func(c *fleet.Client) bool { return c.ClientID == s.name }) {
			isNamed = func(c *fleet.Client) bool { return c.ClientID == s.name }
		}
		conditions = append(conditions, isNamed)
	}
	for i := range all {
		if !slices.ContainsFunc(conditions, func(holds func(*fleet.Client) bool) bool { return !holds(all[i]) }) {
			out = append(out, all[i])
		}
	}
	return out
}

// scope returns the overrides in the form that package fleet evaluates clients against.
func (s session) scope(ctx context.Context, stored admin.Overrides, reports []admin.ClientReport) (*fleet.Scope, error) {
	var history []dynconfig.Event
	var err error
	if stored.Header.Version != 0 && fleet.NeedsHistory(reports) {
		history, err = s.History(ctx)
	}
	return fleet.NewScope("", stored, history, s.Now()), err
}

// readScope reads the overrides. If that fails, clients keep the states that they report.
func (a *app) readScope(ctx context.Context, s session, reports []admin.ClientReport) *fleet.Scope {
	var scope *fleet.Scope
	stored, err := s.Overrides(ctx)
	if err == nil {
		scope, err = s.scope(ctx, stored, reports)
	}
	if err == nil {
		return scope
	}
	if _, reportsOnly := errors.AsType[*cfgerrors.NotSetUpError](err); !reportsOnly {
		a.warn("cannot read the overrides, so states are shown as last reported: %v", err)
	}
	return &fleet.Scope{Now: s.Now()}
}

// reports calls show with the selected clients. If some cannot be read, it shows the
// others.
func (a *app) reports(ctx context.Context, s *selection, show func([]*fleet.Client) error) (err error) {
	if s.rules, _, err = readRules(s.file); err != nil {
		return err
	}
	return a.connected(ctx, func(ctx context.Context, cluster session) error {
		got, err := cluster.Reports(ctx)
		s.now = cluster.Now()
		if err != nil && len(got.Clients) == 0 {
			return err
		}
		if got.Skipped > 0 {
			a.warn("skipped %d records that are not valid reports", got.Skipped)
		}
		if err != nil {
			err = partlyError{err}
		}
		clients := a.readScope(ctx, cluster, got.Clients).Clients(got.Clients, s.rules)
		s.directory = fleet.NewDirectory(clients)
		return errors.Join(err, show(s.of(clients)))
	})
}

// errNone is for verbs that have nothing to say without a client.
var errNone = errors.New(`no reporting client matches; run "kcfg clients" to list clients`)
