package cli

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func (a *app) aclsCommand() *cobra.Command {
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
all other users, so --apply creates such an ACL only with --force first-acl. kcfg's own topics
are exempt if kcfg knows your principal or you name an --operator.`,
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
			plan.TopicsPrefix = a.topicsPrefix
			acls := admin.RequiredACLs(plan)
			if !apply {
				if err := a.checkPrefix(); err != nil {
					a.warn("warning: %v", err)
				}
				return a.printer.Print(aclViews(acls), func(t *output.Table) {
					aclsTable(t, acls, false)
					t.Line("# With allow.everyone.if.no.acl.found=true, a resource's first ACL denies access to other users. Use --apply, which checks for this.")
				})
			}
			return a.withSession(cmd.Context(), func(ctx context.Context, s session) error {
				created, err := a.createACLs(ctx, s, plan, force)
				if len(created) == 0 {
					return err
				}
				return errors.Join(err, a.printer.Print(aclViews(created), func(t *output.Table) { aclsTable(t, created, true) }), a.printClientDelay())
			})
		},
	}
	fs := cmd.Flags()
	addPrincipalFlags(fs, &plan.Applications, &plan.Operators)
	fs.StringArrayVar(&topics, "topic", nil, "also allow operators to configure this `topic` (repeatable)")
	fs.StringArrayVar(&groups, "group", nil, "also allow operators to configure this `group` (repeatable)")
	fs.BoolVar(&brokers, "brokers", false, "also allow operators to configure brokers")
	fs.BoolVar(&apply, "apply", false, "create the ACLs instead of printing commands")
	addForceFlag(fs, &force)
	return cmd
}

// createACLs creates the ACLs that the plan requires, and returns those that it created.
//
// The first ACL on a resource can deny access to all other users, so createACLs creates a first ACL only if
// force is set. Without force, it fails and changes nothing if a first ACL is for a resource that the operator
// named with --topic, --group or --brokers. It skips any other first ACL, because no principal needs the ACL
// while the resource is open to everyone.
func (a *app) createACLs(ctx context.Context, s session, plan admin.ACLPlan, force bool) ([]admin.ACL, error) {
	acls, firstACLs, err := s.SplitACLs(ctx, admin.RequiredACLs(plan))
	if err != nil {
		return nil, err
	}
	a.warnAboutFirstACLs(ctx, s, acls, firstACLs, force)
	isForNamedResource := func(acl admin.ACL) bool {
		return slices.ContainsFunc(plan.Resources, func(r admin.Resource) bool {
			return r.Name == acl.Name || r.Name == "" && acl.Type == kmsg.ACLResourceTypeCluster
		})
	}
	if force {
		acls = append(acls, firstACLs...)
	} else if slices.ContainsFunc(firstACLs, isForNamedResource) {
		return nil, errors.New("nothing was changed; to create the ACLs anyway, add --force " + firstACLGuard)
	}
	acls, err = s.CreateACLs(ctx, acls)
	if err != nil && len(acls) > 0 {
		err = partialError{err}
	}
	return acls, err
}

// firstACLGuard is the name of the only guard of the acls and setup commands.
const firstACLGuard = "first-acl"

func addForceFlag(fs *pflag.FlagSet, force *bool) {
	fs.Func("force", "bypass the `guard` "+firstACLGuard+": create a resource's first ACL even if it denies access to other users", func(name string) error {
		*force = name == firstACLGuard
		if !*force {
			return errors.New("the only guard is " + firstACLGuard)
		}
		return nil
	})
}

// warnAboutFirstACLs warns about the users that may lose access when a resource gets its first ACL. It also
// warns if the safe ACLs grant permissions to all users, which preserves their access to the kcfg topics.
// safe and first are the two results of admin.Client.SplitACLs.
func (a *app) warnAboutFirstACLs(ctx context.Context, s session, safe, first []admin.ACL, forced bool) {
	if slices.ContainsFunc(safe, func(acl admin.ACL) bool { return acl.Principal == "User:*" }) {
		owners := make(map[string]bool)
		for _, acl := range safe {
			if acl.Operation == kadm.OpAll {
				owners[acl.Principal] = true
			}
		}
		a.warn("all users keep application permissions on the kcfg topics; only the named operators can change overrides")
		if len(owners) > 0 {
			a.warn("only super users and %s keep all permissions on the kcfg topics, which setup and restore need", joinTruncated(slices.Sorted(maps.Keys(owners))))
		}
	}
	if len(first) == 0 {
		return
	}
	// The permissions of applications are first ACLs only if SplitACLs found neither a user nor an operator.
	applications := admin.RequiredACLs(admin.ACLPlan{Applications: []string{"*"}, TopicsPrefix: a.topicsPrefix})
	if slices.ContainsFunc(first, func(acl admin.ACL) bool { return slices.Contains(applications, acl) }) {
		a.warn("your principal is unknown, so the first ACL on the kcfg topics would leave only super users able to run setup, restore and suspend; name your principal with --operator")
	} else {
		a.warnAboutDeniedUsers(ctx, s, first)
	}
	if !forced {
		a.warn("skipped these ACLs, which are unnecessary while everyone has access; to create them, add --force %s", firstACLGuard)
	}
}

// warnAboutDeniedUsers names the resources that get their first ACL, and the users that lose access to them.
func (a *app) warnAboutDeniedUsers(ctx context.Context, s session, first []admin.ACL) {
	resources := make(map[string]bool)
	granted := make(map[string]bool)
	deniedUsers := make(map[string]bool)
	for _, acl := range first {
		resources[strings.ToLower(acl.Type.String())+" "+acl.Name] = true
		granted[acl.Principal] = true
	}
	reports, _ := s.Reports(ctx) // the reports only add user names to the warning
	for i := range reports.Clients {
		c := &reports.Clients[i]
		if c.User != "" && !granted["User:"+c.User] {
			deniedUsers["User:"+c.User] = true
		}
	}
	joinSorted := func(set map[string]bool) string { return joinTruncated(slices.Sorted(maps.Keys(set))) }
	denied := "everyone except super users and " + joinSorted(granted)
	if len(deniedUsers) > 0 {
		denied += ". Affected users with reporting clients: " + joinSorted(deniedUsers)
	}
	a.warn("if the brokers have allow.everyone.if.no.acl.found=true, the first ACL on %s denies access to %s", joinSorted(resources), denied)
}

// checkPrincipals returns an error for the first principal that is not valid.
func checkPrincipals(lists ...[]string) error {
	for _, p := range slices.Concat(lists...) {
		if _, err := dynconfig.UserName(p); err != nil {
			return err
		}
	}
	return nil
}

// addPrincipalFlags defines --application and --operator. Their values are not split at commas, because the
// principals of TLS clients contain commas.
func addPrincipalFlags(fs *pflag.FlagSet, applications, operators *[]string) {
	fs.StringArrayVar(applications, "application", nil, "`principal` of an application, such as User:orders (repeatable)")
	fs.StringArrayVar(operators, "operator", nil, "`principal` of an operator (repeatable)")
}

// aclView is the JSON form of an ACL.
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

// aclsTable prints the ACLs if they were created, and otherwise the kafka-acls.sh commands that create them.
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
