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
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// selection says which of the clients that report a verb is for.
type selection struct {
	name       string // a client id, or the beginning of an instance
	conditions []func(*admin.ClientReport) bool
	file       string     // of rules
	rules      *rules.Set // in the file, once reports has read it
	now        time.Time  // the brokers'
}

func (s *selection) addFlags(fs *pflag.FlagSet) {
	for _, f := range []struct {
		name, usage string
		of          func(*admin.ClientReport) string
	}{
		{"user", "only clients of this `user`", func(c *admin.ClientReport) string { return c.User }},
		{"client-id", "only clients with this client `id`", func(c *admin.ClientReport) string { return c.ClientID }},
		{"group", "only clients in this `group`", func(c *admin.ClientReport) string { return c.Group }},
	} {
		fs.Func(f.name, f.usage, func(want string) (err error) {
			if f.name == "user" {
				want, err = dynconfig.UserName(want)
			}
			s.conditions = append(s.conditions, func(c *admin.ClientReport) bool { return f.of(c) == want })
			return err
		})
	}
	fs.Func("where", "only clients for which this `expression` is true, or that have these words in a name: see kcfg rules --help", func(text string) error {
		if strings.TrimSpace(text) == "" {
			return errors.New("it is empty")
		}
		search, err := rules.ParseSearch(text)
		s.conditions = append(s.conditions, func(c *admin.ClientReport) bool { return search.Selects(s.judge(c)) })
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

func (s *selection) of(all []admin.ClientReport) (out []admin.ClientReport) {
	conditions := slices.Clone(s.conditions)
	if s.name != "" {
		isNamed := func(c *admin.ClientReport) bool { return strings.HasPrefix(c.Instance, s.name) }
		if slices.ContainsFunc(all, func(c admin.ClientReport) bool { return c.ClientID == s.name }) {
			isNamed = func(c *admin.ClientReport) bool { return c.ClientID == s.name }
		}
		conditions = append(conditions, isNamed)
	}
	for i := range all {
		if !slices.ContainsFunc(conditions, func(holds func(*admin.ClientReport) bool) bool { return !holds(&all[i]) }) {
			out = append(out, all[i])
		}
	}
	return out
}

func (s *selection) judge(c *admin.ClientReport) *rules.Client {
	return s.rules.Judge(rules.FromReport(&c.Report, c.Silent), s.now)
}

// reports calls show with the selected clients. If some cannot be read, it shows the
// others.
func (a *app) reports(ctx context.Context, s *selection, show func([]admin.ClientReport) error) (err error) {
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
			a.warn("skipped %d records that are no reports", got.Skipped)
		}
		if err != nil {
			err = partlyError{err}
		}
		return errors.Join(err, show(s.of(got.Clients)))
	})
}

// errNone is for verbs that have nothing to say without a client.
var errNone = errors.New("no client that reports is selected: kcfg clients lists them")
