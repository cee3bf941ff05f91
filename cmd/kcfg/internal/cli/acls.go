package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func (a *app) aclsVerb() *cobra.Command {
	var (
		plan                  admin.ACLPlan
		topics, groups        []string
		brokers, apply, force bool
	)
	cmd := &cobra.Command{
		Use: "acls", Short: "Print or create the ACLs that applications and operators need", Args: cobra.NoArgs,
		Long: `Print the kafka-acls.sh commands that grant applications and operators the minimum permissions for
kcfg. With --apply, create the ACLs instead.

On brokers with allow.everyone.if.no.acl.found=true, the first ACL on a resource denies access to
all other users. Except on kcfg's own topics, --apply creates such an ACL only with
--force first-acl.`,
		Example: `  kcfg acls --application User:orders --operator User:ops
  kcfg acls --operator "User:CN=ops,O=Example" --topic orders --brokers --output yaml`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, name := range topics {
				plan.Resources = append(plan.Resources, admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: name})
			}
			for _, name := range groups {
				plan.Resources = append(plan.Resources, admin.Resource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: name})
			}
			if brokers {
				plan.Resources = append(plan.Resources, admin.Resource{Type: kmsg.ConfigResourceTypeBroker})
			}
			switch err := checkPrincipals(plan.Applications, plan.Operators); {
			case err != nil:
				return err
			case len(plan.Applications)+len(plan.Operators) == 0:
				return errors.New("no principal given; add --application or --operator")
			case len(plan.Operators) == 0 && len(plan.Resources) > 0:
				return errors.New("--topic, --group and --brokers require --operator")
			}
			plan.TopicsPrefix = a.prefix
			acls := admin.RequiredACLs(plan)
			if !apply {
				return a.print.Print(aclViews(acls), func(t *output.Table) {
					aclsTable(t, acls, false)
					t.Line("# With allow.everyone.if.no.acl.found=true, a resource's first ACL denies access to other users. Use --apply, which checks for this.")
				})
			}
			return a.connected(cmd.Context(), func(ctx context.Context, s session) error {
				given, err := a.give(ctx, s, plan, force)
				if len(given) == 0 {
					return err
				}
				return errors.Join(err, a.print.Print(aclViews(given), func(t *output.Table) { aclsTable(t, given, true) }), a.printClientDelay())
			})
		},
	}
	fs := cmd.Flags()
	principals(fs, &plan.Applications, &plan.Operators)
	fs.StringArrayVar(&topics, "topic", nil, "also allow operators to configure this `topic` (repeatable)")
	fs.StringArrayVar(&groups, "group", nil, "also allow operators to configure this `group` (repeatable)")
	fs.BoolVar(&brokers, "brokers", false, "also allow operators to configure brokers")
	fs.BoolVar(&apply, "apply", false, "create the ACLs instead of printing commands")
	forceFlag(fs, &force)
	return cmd
}

// give creates ACLs. It stops before the first ACL of a resource that the plan names, and leaves out
// the other first ones, which no principal needs while the resource is open to all.
func (a *app) give(ctx context.Context, s session, plan admin.ACLPlan, force bool) ([]admin.ACL, error) {
	acls, first, err := s.SplitACLs(ctx, admin.RequiredACLs(plan))
	if err != nil {
		return nil, err
	}
	a.warnOfFirst(ctx, s, acls, first, force)
	named := func(acl admin.ACL) bool {
		return slices.ContainsFunc(plan.Resources, func(r admin.Resource) bool {
			return r.Name == acl.Name || r.Name == "" && acl.Type == kmsg.ACLResourceTypeCluster
		})
	}
	if force {
		acls = append(acls, first...)
	} else if slices.ContainsFunc(first, named) {
		return nil, errors.New("nothing was changed; to create the ACLs anyway, add --force " + firstACL)
	}
	if acls, err = s.CreateACLs(ctx, acls); err != nil && len(acls) > 0 {
		err = partlyError{err}
	}
	return acls, err
}

// firstACL is the guard of acls and setup.
const firstACL = "first-acl"

func forceFlag(fs *pflag.FlagSet, force *bool) {
	fs.Func("force", "bypass the `guard` "+firstACL+": create a resource's first ACL even if it denies access to other users", func(name string) error {
		if *force = name == firstACL; !*force {
			return errors.New("the only guard is " + firstACL)
		}
		return nil
	})
}

// warnOfFirst says whom first ACLs shut out.
func (a *app) warnOfFirst(ctx context.Context, s session, safe, first []admin.ACL, forced bool) {
	if slices.ContainsFunc(safe, func(acl admin.ACL) bool { return acl.Principal == "User:*" }) {
		a.warn("all users keep application permissions on the kcfg topics; only the named operators can change overrides")
	}
	if len(first) == 0 {
		return
	}
	resources, named, others := make(map[string]bool), make(map[string]bool), make(map[string]bool)
	for _, acl := range first {
		resources[strings.ToLower(acl.Type.String())+" "+acl.Name], named[acl.Principal] = true, true
	}
	reports, _ := s.Reports(ctx) // they only add names
	for _, c := range reports.Clients {
		if c.User != "" && !named["User:"+c.User] {
			others["User:"+c.User] = true
		}
	}
	list := func(set map[string]bool) string { return some(slices.Sorted(maps.Keys(set))) }
	who := "everyone except super users and " + list(named)
	if len(others) > 0 {
		who += ". Affected users with reporting clients: " + list(others)
	}
	a.warn("if the brokers have allow.everyone.if.no.acl.found=true, the first ACL on %s denies access to %s", list(resources), who)
	if !forced {
		a.warn("skipped these ACLs, which are unnecessary while everyone has access; to create them, add --force %s", firstACL)
	}
}

// some joins the first names of a list, and counts the others.
func some(names []string) string {
	const most = 10
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// checkPrincipals refuses those that no client can have.
func checkPrincipals(lists ...[]string) error {
	for _, p := range slices.Concat(lists...) {
		if _, err := dynconfig.UserName(p); err != nil {
			return err
		}
	}
	return nil
}

// principals defines flags that are not split: the names of TLS clients have commas.
func principals(fs *pflag.FlagSet, applications, operators *[]string) {
	fs.StringArrayVar(applications, "application", nil, "`principal` of an application, such as User:orders (repeatable)")
	fs.StringArrayVar(operators, "operator", nil, "`principal` of an operator (repeatable)")
}

type aclView struct {
	Principal string `json:"principal"`
	Operation string `json:"operation"`
	Type      string `json:"resourceType"`
	Name      string `json:"resourceName"`
	Command   string `json:"command"`
}

func aclViews(acls []admin.ACL) []aclView {
	out := make([]aclView, len(acls))
	for i, a := range acls {
		out[i] = aclView{a.Principal, a.Operation.String(), a.Type.String(), a.Name, a.Command()}
	}
	return out
}

// aclsTable prints the rights that were given, or the commands that give them.
func aclsTable(t *output.Table, acls []admin.ACL, applied bool) {
	if !applied {
		for _, a := range acls {
			t.Line("%s", a.Command())
		}
		return
	}
	t.Header("PRINCIPAL", "OPERATION", "RESOURCE", "NAME")
	for _, a := range acls {
		t.Row(a.Principal, a.Operation, a.Type, a.Name)
	}
}
