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
		a.warn("%v", err)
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

func (a *app) warn(format string, args ...any) {
	fmt.Fprintln(a.errOut, output.Text("kcfg: "+fmt.Sprintf(format, args...)))
}

const rootHelp = `kcfg shows how the Kafka clients of applications are configured, and changes it: what
clients with the kcfg library report, the overrides that operators set for them, and
the configurations of topics, brokers and groups.

Exit codes: 0 done; 1 wrong arguments, nothing was sent; 2 failed, or a part of it did;
3 not authorized; 4 timed out, or clients have yet to apply an override; 5 kcfg check
found a violation of severity error; 6 nothing was changed with --yes, since not all clients
could be read or another operator was faster: run it again.`

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use: "kcfg", Short: "See and change the configuration of Kafka clients", Long: rootHelp,
		SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return a.check(cmd.Flags()) },
	}
	fs := root.PersistentFlags()
	a.cluster = connect.AddFlags(fs)
	a.cluster.Warn = a.warn
	fs.StringVar(&a.prefix, "topics-prefix", "", "use the topics of kcfg whose names begin with this `text`")
	fs.StringVarP(&a.print.Format, "output", "o", output.Formats()[0], "print a `table`, json or yaml")
	fs.DurationVar(&a.timeout.length, "timeout", 30*time.Second, "give up after this `time`; the default does not count the time that brokers throttle")
	root.AddCommand(a.clientsVerb(), a.showVerb(), a.driftVerb(), a.checkVerb(), a.rulesVerb(), a.describeVerb(), a.alterVerb(), a.applyVerb(),
		a.statusVerb(), a.confirmVerb(), a.undoVerb(), a.historyVerb(), a.suspendVerb(), a.resumeVerb(), a.restoreVerb(),
		a.serveVerb(), a.setupVerb(), a.aclsVerb(), a.brokerVerb(), a.versionVerb())
	return root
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
			errs = append(errs, fmt.Errorf("--%s is empty", f.Name))
		}
	})
	if !slices.Contains(formats, a.print.Format) {
		errs = append(errs, fmt.Errorf("--output must be one of %s", strings.Join(formats, ", ")))
	}
	if a.timeout.length <= 0 {
		errs = append(errs, errors.New("--timeout must be above zero"))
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
