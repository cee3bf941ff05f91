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
		Use: "acls", Short: "List the rights that applications and operators need, or give them", Args: cobra.NoArgs,
		Long: `Acls prints the commands that give applications and operators the rights that they need,
and no other. With --apply it gives them.

On brokers with allow.everyone.if.no.acl.found the first ACL of a resource shuts out all
others. --apply makes such an ACL only with --force first-acl.`,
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
				return errors.New("for whom? Name an --application or an --operator")
			case len(plan.Operators) == 0 && len(plan.Resources) > 0:
				return errors.New("--topic, --group and --brokers are for an --operator")
			}
			plan.TopicsPrefix = a.prefix
			acls := admin.RequiredACLs(plan)
			if !apply {
				return a.print.Print(aclViews(acls), func(t *output.Table) {
					aclsTable(t, acls, false)
					t.Line("# Not for brokers with allow.everyone.if.no.acl.found=true, where a first ACL shuts others out: --apply checks that.")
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
	fs.StringArrayVar(&topics, "topic", nil, "operators configure this `topic` too; may be repeated")
	fs.StringArrayVar(&groups, "group", nil, "operators configure this `group` too; may be repeated")
	fs.BoolVar(&brokers, "brokers", false, "operators configure brokers too")
	fs.BoolVar(&apply, "apply", false, "give the rights in the cluster that --bootstrap-server names")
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
		return nil, errors.New("nothing was changed. To do it all the same, add --force " + firstACL)
	}
	if acls, err = s.CreateACLs(ctx, acls); err != nil && len(acls) > 0 {
		err = partlyError{err}
	}
	return acls, err
}

// firstACL is the guard of acls and setup.
const firstACL = "first-acl"

func forceFlag(fs *pflag.FlagSet, force *bool) {
	fs.Func("force", "with the `guard` "+firstACL+": make the first ACL of a resource where that shuts others out", func(name string) error {
		if *force = name == firstACL; !*force {
			return errors.New("the only guard is " + firstACL)
		}
		return nil
	})
}

// warnOfFirst says whom first ACLs shut out.
func (a *app) warnOfFirst(ctx context.Context, s session, safe, first []admin.ACL, forced bool) {
	if slices.ContainsFunc(safe, func(acl admin.ACL) bool { return acl.Principal == "User:*" }) {
		a.warn("on the topics of kcfg all users keep the rights of applications; only the operators that are named can change clients")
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
	who := "all but super users and " + list(named)
	if len(others) > 0 {
		who += ". Of the users whose clients report, that hits " + list(others)
	}
	a.warn("the brokers may have allow.everyone.if.no.acl.found=true: then the first ACL of %s shuts out %s", list(resources), who)
	if !forced {
		a.warn("these ACLs are left out, and are not needed while all are allowed; --force %s makes them", firstACL)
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
	fs.StringArrayVar(applications, "application", nil, "the `principal` of an application, such as User:orders; may be repeated")
	fs.StringArrayVar(operators, "operator", nil, "the `principal` of an operator; may be repeated")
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
