// Package cli is the command kcfg: a file for each verb, which calls the library and
// prints the result.
package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// app is one run of the command.
type app struct {
	in      *bufio.Reader // nil without a terminal
	errOut  io.Writer
	cluster *connect.Flags
	kopts   []kgo.Opt
	prefix  string
	osUser  string // replaces the OS user and host in tests
	timeout timeout
	waiting waitReporter
	print   output.Printer
	begun   bool // the arguments are right
}

// Run runs the command until it is done or ctx ends, and returns its exit code. The
// arguments are those behind its name. kopts are for tests, which connect in another way.
func Run(ctx context.Context, out, errOut io.Writer, args []string, kopts ...kgo.Opt) int {
	a := &app{in: terminal(), errOut: errOut, print: output.Printer{Out: out}, kopts: kopts}
	return a.run(ctx, args)
}

func (a *app) run(ctx context.Context, args []string) int {
	a.waiting.out = a.errOut
	a.errOut = a.waiting.observe(a.errOut)
	a.print.Out = a.waiting.observe(a.print.Out)
	root := a.root()
	root.SetOut(a.print.Out)
	root.SetErr(a.errOut)
	root.SetArgs(append(impliedVerb(root, args), args...)) // of nil cobra takes those of the process
	err := root.ExecuteContext(ctx)
	if err != nil {
		a.printError(err)
	}
	return a.code(err)
}

// impliedVerb returns the verb of arguments that have none, as scripts call kafka-configs.sh.
func impliedVerb(root *cobra.Command, args []string) []string {
	for _, verb := range []string{"describe", "alter"} {
		if found, _, _ := root.Find(args); found.Name() != "describe" && found.Name() != "alter" && slices.Contains(args, "--"+verb) {
			return []string{verb}
		}
	}
	return []string{}
}

const rootHelp = `kcfg shows how your Kafka clients are configured, and overrides their configuration while they run.
It works with clients that use the kcfg library. It also manages quotas and the configs of topics,
brokers and groups.

Exit codes:
  0  Success.
  1  Invalid arguments or input. Nothing was sent to the cluster.
  2  Failure or partial success. A partial listing or a partly applied "kcfg alter" exits with
     status 2 even if the cause was a timeout or a missing ACL.
  3  Authentication or authorization failed.
  4  The command timed out, or an override is still pending.
  5  "kcfg check" found a violation with severity error.
  6  With --yes or --alter, nothing was changed because some clients could not be read or another
     operator made a conflicting change. Run the command again.`

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use: "kcfg", Short: "Inspect and change the configuration of Kafka clients", Long: rootHelp,
		Version: buildVersions().String(),
		Example: `  kcfg clients
  kcfg alter --client-id orders-fulfillment --set session.timeout.ms=60000 --dry-run`,
		SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return a.check(cmd.Flags()) },
	}
	fs := root.PersistentFlags()
	a.cluster = connect.AddFlags(fs)
	a.cluster.Warn = a.warn
	fs.StringVar(&a.prefix, "topics-prefix", "", "`prefix` of the kcfg topic names")
	fs.StringVarP(&a.print.Format, "output", "o", output.Formats()[0], "output `format`: table, json or yaml")
	fs.DurationVar(&a.timeout.length, "timeout", 30*time.Second, "time out after this `duration`; quota throttling counts only if you set this flag")
	addGroup(root, "Inspect clients:", a.clientsVerb(), a.showVerb(), a.driftVerb(), a.checkVerb(), a.rulesVerb(), a.serveVerb())
	addGroup(root, "Manage configuration:", a.describeVerb(), a.alterVerb(), a.applyVerb(), a.statusVerb(), a.confirmVerb(), a.historyVerb())
	addGroup(root, "Roll back and recover:", a.undoVerb(), a.suspendVerb(), a.resumeVerb(), a.restoreVerb())
	addGroup(root, "Set up a cluster:", a.setupVerb(), a.aclsVerb(), a.brokerVerb())
	root.AddCommand(a.versionVerb())
	root.Flags().Bool("version", false, "print the versions of kcfg, franz-go and Go")
	root.SetVersionTemplate("{{.Version}}\n")
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", ".FlagUsagesWrapped 100"))
	root.SetFlagErrorFunc(withHelpHint)
	for _, cmd := range root.Commands() {
		if validate := cmd.Args; validate != nil {
			cmd.Args = func(cmd *cobra.Command, args []string) error { return withHelpHint(cmd, validate(cmd, args)) }
		}
	}
	return root
}

// addGroup adds commands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// check refuses what is wrong for every verb. An empty text comes from a variable of a
// script that is not set; flags that take one are functions. formats are those that only
// the verb has.
func (a *app) check(fs *pflag.FlagSet, formats ...string) error {
	a.timeout.given = fs.Changed("timeout")
	a.timeout.restart()
	prefix := os.Getenv("KCFG_TOPICS_PREFIX")
	if prefix != "" && !fs.Changed("topics-prefix") {
		a.warn("KCFG_TOPICS_PREFIX applies only to clients and is ignored; to use those topics, add --topics-prefix %s", output.Shell(prefix))
	}
	formats = append(output.Formats(), formats...)
	var errs []error
	fs.Visit(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		if f.Value.Type() == "string" && f.Value.String() == "" || isList && slices.Contains(list.GetSlice(), "") {
			errs = append(errs, fmt.Errorf("--%s is empty; give a value or omit the flag", f.Name))
		}
	})
	if !slices.Contains(formats, a.print.Format) {
		errs = append(errs, fmt.Errorf("--output must be one of %s", strings.Join(formats, ", ")))
	}
	if a.timeout.length <= 0 {
		errs = append(errs, errors.New("--timeout must be greater than zero"))
	}
	return errors.Join(errs...)
}

// session is the connection of a verb to a cluster.
type session struct {
	*admin.Client
	kafka *kadm.Client
}

// connected calls do with a session. Both take no longer than --timeout.
func (a *app) connected(ctx context.Context, do func(context.Context, session) error) error {
	opts, err := a.cluster.Options()
	if err != nil {
		return err
	}
	a.begun = true
	stop := a.waiting.start(ctx)
	defer stop()
	ctx, cancel := a.timeout.bound(ctx)
	defer cancel()
	cl, err := connect.Open(ctx, slices.Concat(opts, []kgo.Opt{kgo.ClientID("kcfg"), kgo.WithHooks(&a.timeout, &a.waiting)}, a.kopts))
	if err != nil {
		return err
	}
	defer cl.Close()
	adm, err := admin.New(cl, admin.TopicsPrefix(a.prefix), admin.WithLogger(&a.waiting))
	if err != nil {
		return err
	}
	return do(ctx, session{adm, kadm.NewClient(cl)})
}
