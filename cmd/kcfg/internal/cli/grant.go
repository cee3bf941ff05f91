package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/grant"
)

// firstACLGuard is the guard against creating the first ACL of a resource.
const firstACLGuard = "first-acl"

// Brokers hide the value of the setting, so each line that depends on the value names its condition.
const (
	ifOpen = "If the brokers have " + grant.SettingKey + "=true"

	firstACLHelp = "create a resource's first ACL, which locks other users out if the brokers have " + grant.SettingKey + "=true"
)

const lockoutManual = `"Locked out after a grant" (docs/recovery.md#locked-out-after-a-grant)`

// aclGrant is the decision about the ACLs of "kcfg acls" or "kcfg setup". Its methods explain that decision.
type aclGrant struct {
	grant.Decision
	request grant.Request
	facts   grant.Facts
	prefix  string // --topics-prefix
	// reportingUsers returns the sorted principals of the clients that report, and whether those are all of them.
	// It reads the reports on its first call, which must precede the new ACLs, because they can lock the caller out.
	reportingUsers func() (principals []string, complete bool)
}

// decideACLs decides which ACLs to create. It changes nothing.
func (a *app) decideACLs(ctx context.Context, s session, acls []admin.ACL, namedOnly, force bool) (aclGrant, error) {
	names := control.DefaultNames(a.topicsPrefix)
	request := grant.Request{ACLs: grant.Convert[grant.ACL](acls), Names: names, NamedOnly: namedOnly, Force: force}
	facts, err := grant.Gather(ctx, control.OperatorConfig(s.cl, names, &a.waitReporter), request)
	if err != nil {
		return aclGrant{}, err
	}
	reportingUsers := sync.OnceValues(func() ([]string, bool) { return a.readReportingUsers(ctx, s) })
	return aclGrant{grant.Decide(request, facts), request, facts, a.topicsPrefix, reportingUsers}, nil
}

// readReportingUsers implements aclGrant.reportingUsers. The users only add detail to warnings, so it leaves most of
// the timeout for creating the ACLs, which must also work while the reports are unavailable.
func (a *app) readReportingUsers(ctx context.Context, s session) (principals []string, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout.Remaining()/3)
	defer cancel()
	reports, err := s.Reports(ctx)
	complete = err == nil && reports.Skipped == 0
	for i := range reports.Clients {
		if user := reports.Clients[i].User; user != "" {
			principals = append(principals, "User:"+user)
		} else {
			complete = false
		}
	}
	slices.Sort(principals)
	return slices.Compact(principals), complete
}

// warnings says how the ACLs may change the access of users that the command did not name. A warning that does not
// apply is empty.
func (g *aclGrant) warnings() []string {
	return []string{g.settingWarning(), g.listingWarning(), g.closingWarning(), g.firstACLWarning(), g.extraWarning(), g.stillOpenWarning()}
}

func (g *aclGrant) settingWarning() string {
	if g.facts.Setting != grant.SettingDenied || len(g.Closes)+len(g.First) == 0 {
		return ""
	}
	return "cannot check whether the brokers set " + grant.SettingKey + ", because you lack DescribeConfigs on the cluster."
}

func (g *aclGrant) listingWarning() string {
	if len(g.Unlisted) == 0 {
		return ""
	}
	return paragraph(
		"cannot list the ACLs of "+resourceList(g.Unlisted)+", so kcfg assumes that there are none.",
		`Listing needs Describe on the cluster. If a resource already has ACLs, it needs exactly those that "kcfg acls" prints for it.`,
	)
}

func (g *aclGrant) closesTopics() bool {
	return slices.ContainsFunc(g.Closes, func(r grant.Resource) bool { return r.Type == kmsg.ACLResourceTypeTopic })
}

// closesTopicsToUnnamed reports whether applications that the request does not name may lose kcfg's topics.
func (g *aclGrant) closesTopicsToUnnamed() bool {
	return g.closesTopics() && !slices.Contains(principalsOf(g.request.ACLs), grant.Everyone)
}

func (g *aclGrant) closingWarning() string {
	if len(g.Closes) == 0 {
		return ""
	}
	affected := ""
	if g.closesTopics() {
		affected = g.unnamedApplications()
	}
	return paragraph(
		"only the named principals get ACLs on "+resourceList(g.Closes)+".",
		ifOpen+", other users lose their access, and you may no longer be able to run setup and restore unless you are a super user.",
		affected,
	)
}

func (g *aclGrant) firstACLWarning() string {
	if len(g.First) == 0 {
		return ""
	}
	if g.request.Force {
		return paragraph("bypassed the guard "+firstACLGuard+". "+g.lockout(), g.undoAdvice())
	}
	advice := g.forceAdvice()
	if !g.LacksOwner && len(g.unlistedFirst()) == 0 {
		advice = "If it is true, skipping them is correct. " + advice
	}
	return paragraph("skipped some ACLs. "+g.lockout(), advice)
}

// unlistedFirst returns the resources of g.First that may already have ACLs.
func (g *aclGrant) unlistedFirst() []grant.Resource {
	return slices.DeleteFunc(grant.Resources(g.First), func(r grant.Resource) bool { return g.facts.Resources[r].Listing == grant.Listed })
}

// undoAdvice says how to remove the ACLs of g.First. A second run cannot say that, because they are no longer the first.
func (g *aclGrant) undoAdvice() string {
	who := "That takes a super user, or a user with an ACL for Alter on the cluster."
	if slices.ContainsFunc(g.First, func(acl grant.ACL) bool { return acl.Type == kmsg.ACLResourceTypeCluster }) {
		who += " This grant can take that permission from you, and can stop brokers that are not super users."
	}
	more := "For the whole procedure, see " + lockoutManual + "."
	if g.LacksOwner { // g.First is for kcfg's own topics, which that procedure leaves alone
		more = "Undoing it opens kcfg's topics to everyone again, so then repeat the grant, with --operator and without --force."
	}
	lines := []string{"Undo this grant only if the setting is true and users lose access. " + who, more}
	if unlisted := g.unlistedFirst(); len(unlisted) > 0 {
		lines = append(lines, "Some of these ACLs may have existed before, because kcfg cannot list the ACLs of "+resourceList(unlisted)+".")
	}
	lines = append(lines, "To undo the grant on true, run only the commands in this warning, in order, with your BROKERS and --command-config:")

	// Kafka numbers topics before groups, and they must reopen in that order: a consumer that rejoins its group while
	// its topic is still closed can stop consuming without an error.
	resources := grant.Resources(g.First)
	slices.SortStableFunc(resources, func(x, y grant.Resource) int { return cmp.Compare(x.Type, y.Type) })
	for _, resource := range resources {
		// The named principals have the same operations: they are all operators, or else all applications. The extra ACLs
		// for User:* have other operations. They go last, because applications need them until the topic has no other ACL.
		named := slices.DeleteFunc(grant.On(resource, g.First), func(acl grant.ACL) bool { return slices.Contains(g.Extra, acl) })
		lines = append(lines, "  "+grant.RemoveCommand(named...))
		if extra := grant.On(resource, g.Extra); len(extra) > 0 {
			lines = append(lines, "  "+grant.RemoveCommand(extra...))
		}
	}
	if g.closesTopicsToUnnamed() && !g.LacksOwner { // with LacksOwner, the removals reopen them
		command := "kcfg acls --application '*' --apply"
		if g.prefix != "" {
			command += " --topics-prefix " + output.Shell(g.prefix)
		}
		lines = append(lines,
			"Finally, give kcfg's topics back to the applications that you did not name. Do this only if the setting is true, "+
				"because it lets every user write reports and read overrides. Add your usual connection flags:",
			"  "+command,
		)
	}
	return paragraph(lines...)
}

// refusal returns the error for flags that name a resource which would get its first ACL.
func (g *aclGrant) refusal(flags []string) error {
	ifTrue := "If it is true, leave out " + strings.Join(flags, " ") + ": everyone can already configure a resource without ACLs."
	if slices.ContainsFunc(flags, func(flag string) bool { return strings.HasSuffix(flag, " '*'") }) {
		ifTrue += " Instead of '*', name each resource that has ACLs."
	}
	if g.closesTopicsToUnnamed() {
		ifTrue += " Also add --application '*', or applications that you did not name lose kcfg's topics."
	}
	return errors.New(paragraph("nothing was changed. "+g.lockout(), ifTrue, g.forceAdvice()))
}

// lockout says who may lose access through the ACLs of g.First.
func (g *aclGrant) lockout() string {
	text := ifOpen + ", the first ACL on " + resourceList(grant.Resources(g.First))
	if g.LacksOwner && !g.request.NamedOnly {
		return text + " leaves only super users able to run setup, restore and suspend, because your principal is unknown; name your principal with --operator."
	}
	text += " denies access to all users without their own ACLs"
	if others, _ := g.reportingUsersExcept(principalsOf(g.First)); others != "" {
		text += ", possibly those with reporting clients: " + others
	}
	return text + "."
}

func (g *aclGrant) forceAdvice() string {
	flags := "--force " + firstACLGuard
	if !g.request.NamedOnly {
		flags = "--named-only " + flags
	}
	condition := "Only if " + grant.SettingKey + " is false"
	if g.facts.Setting == grant.SettingDenied {
		condition += " (the default of Apache Kafka, but not of Amazon MSK)"
	}
	return condition + ", add " + flags + " to create these ACLs."
}

func (g *aclGrant) extraWarning() string {
	if len(g.Extra) == 0 {
		return ""
	}
	var open []string
	var all []grant.ACL
	for _, acl := range g.Extra {
		switch acl.Operation {
		case kmsg.ACLOperationWrite:
			open = append(open, "write reports")
		case kmsg.ACLOperationRead:
			open = append(open, "read overrides")
		case kmsg.ACLOperationAll:
			all = append(all, acl)
		}
	}
	owners := joinTruncated(principalsOf(all))
	var effects []string
	ifTrue := ifOpen + ", leave these ACLs in place"
	if g.LacksOwner { // see undoAdvice
		ifTrue += " unless you undo the whole grant"
	}
	ifTrue += ": applications keep their access to kcfg's topics"
	ifFalse := "If the setting is false, these ACLs grant more than you asked for"
	if len(open) > 0 {
		effects = append(effects, "let every user (User:*) "+strings.Join(open, " and "))
		ifFalse = "If the setting is false, these ACLs open kcfg's topics to everyone"
	}
	if len(all) > 0 {
		effects = append(effects, "give "+owners+" All on kcfg's resources for setup and restore")
		ifTrue += ", and only super users and " + owners + " keep all permissions"
	}
	if slices.ContainsFunc(g.Extra, func(acl grant.ACL) bool { return acl.Name == g.request.Names.Overrides }) {
		ifTrue += ". Changing overrides takes an operator's ACLs, but any user can grant itself those until the resource kafka-cluster has an ACL"
	}
	effect := "extra ACLs " + strings.Join(effects, ", and ")
	refuses := func(acl grant.ACL) bool { return g.facts.Resources[acl.Resource()].RefusesCaller }
	if len(open) == 0 && slices.ContainsFunc(all, refuses) { // the topics are closed, whatever the setting
		return paragraph(effect+"; --named-only would leave them out.", g.removal("To remove these ACLs", g.Extra))
	}
	return paragraph(effect+".", ifTrue+".", ifFalse+"; use --named-only.", g.removal("Remove these ACLs only if the setting is false. To do so", g.Extra))
}

func (g *aclGrant) stillOpenWarning() string {
	if len(g.StillOpen) == 0 {
		return ""
	}
	return paragraph(
		"existing ACLs for User:* still give every user an application's access to "+resourceList(grant.Resources(g.StillOpen))+".",
		g.removal("To remove these ACLs", g.StillOpen),
	)
}

// removal returns the commands that remove acls, after the condition under which that is safe. The sentence about the
// condition begins with opening.
func (g *aclGrant) removal(opening string, acls []grant.ACL) string {
	condition, unnamed := `whoever runs setup and restore has the ACLs in "kcfg setup --help"`, ""
	if slices.Contains(principalsOf(acls), grant.Everyone) {
		condition, unnamed = "every application has its own grant, and "+condition, g.unnamedApplications()
	}
	lines := []string{unnamed, opening + ", first make sure that " + condition + ". Then run, with your BROKERS and --command-config:"}
	for _, acl := range acls {
		lines = append(lines, "  "+grant.RemoveCommand(acl))
	}
	return paragraph(lines...)
}

// unnamedApplications names the reporting users that the request does not allow to report.
func (g *aclGrant) unnamedApplications() string {
	var named []string
	for _, acl := range g.request.ACLs {
		if acl.Name == g.request.Names.Reports && acl.Operation == kmsg.ACLOperationWrite {
			named = append(named, acl.Principal)
		}
	}
	if slices.Contains(named, grant.Everyone) {
		return ""
	}
	const (
		label = "Reporting users that you did not name with --application: "
		why   = ", because reports cannot be read or name no user."
	)
	switch others, complete := g.reportingUsersExcept(named); {
	case complete && others == "":
		return ""
	case complete:
		return label + others + "."
	case others == "":
		return label + "unknown" + why
	default:
		return label + others + ", and perhaps others" + why
	}
}

// reportingUsersExcept lists the reporting users that are not in named, and says whether the list is complete.
func (g *aclGrant) reportingUsersExcept(named []string) (list string, complete bool) {
	principals, complete := g.reportingUsers()
	var others []string
	for _, principal := range principals {
		if !slices.Contains(named, principal) {
			others = append(others, output.Quote(principal))
		}
	}
	return joinTruncated(others), complete
}

// principalsOf returns the distinct principals of sorted ACLs.
func principalsOf(acls []grant.ACL) []string {
	var principals []string
	for _, acl := range acls {
		principals = append(principals, acl.Principal)
	}
	return slices.Compact(principals)
}

func resourceList(resources []grant.Resource) string {
	var names []string
	for _, r := range resources {
		names = append(names, r.String())
	}
	return joinTruncated(names)
}

// paragraph joins the lines of one message, and indents all but the first. It omits empty lines.
func paragraph(lines ...string) string {
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n  ")
}
