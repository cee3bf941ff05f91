package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/clientfile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const checkHelp = `Check client configurations against the built-in rules, or against your own with --rules. By default
the command checks every reporting client. Pass a client ID or an instance ID to check fewer.

Pass a file to check it without a cluster. The file is either one client's properties, or an
application log that contains the configuration that Java and librdkafka clients print at startup.
Logs may be gzipped, have line prefixes or be wrapped in JSON. Use - for standard input.

The argument is treated as a file if the file exists and its name contains a slash or ends in
.properties, .conf, .log, .txt, .gz, .json or .jsonl. For other names, use --properties.

With --output junit, each rule is a test case for each application, and only rules with severity
error can fail.

Exit status: 5 if a rule with severity error is violated, in any output format; 1 for unrecognized
input, invalid values, or placeholders in values that a rule needs.`

func (a *app) checkVerb() *cobra.Command {
	var (
		chosen selection
		file   clientfile.Options
	)
	cmd := &cobra.Command{
		Use: "check [CLIENT-ID|INSTANCE|FILE]", Short: "Check clients, properties files or logs against rules", Long: checkHelp, Args: chosen.args,
		Example: `  kcfg check
  kcfg check --where team-search --output json
  kcfg check producer.properties --rules rules.yaml --output junit`,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return a.check(cmd.Flags(), junit) },
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file.Name == "" && isFile(chosen.name) {
				file.Name, chosen.name = chosen.name, ""
			}
			switch {
			case file.Name != "":
				if chosen.name != "" || chosen.conditions != nil {
					return errors.New("a file cannot be combined with a client name or filter; remove one of them")
				}
				return a.checkFile(file, chosen.file)
			case file.Kind != 0 || file.Prefix != "" || cmd.Flags().Changed("software"):
				return errors.New("--kind, --prefix and --software require an existing file; to filter reporting clients, use a filter such as --where producer")
			}
			return a.reports(cmd.Context(), &chosen, func(found []*fleet.Client) error {
				if len(found) == 0 && filepath.Ext(chosen.name) != "" {
					return fmt.Errorf("%w. To check a file, use --properties %s", errNone, output.Shell(chosen.name))
				} else if len(found) == 0 {
					return errNone
				}
				all := viewApplications(chosen.directory.Applications(chosen.rules, found))
				return a.judge(all, all.findings(chosen.rules), nil)
			})
		},
	}
	fs := cmd.Flags()
	chosen.addFlags(fs)
	fs.StringVar(&file.Name, "properties", "", "check this properties or log `file`; - for standard input")
	fs.TextVar(&file.Kind, "kind", pushconfig.Kind(0), "`kind` of client in the file: producer or consumer (default: inferred from the keys)")
	fs.StringVar(&file.Software, "software", "java", "`library` that uses the file: java, librdkafka or kgo, optionally with a version, as in java/4.1.0")
	fs.StringVar(&file.Prefix, "prefix", "", "check only the keys with this `prefix`, such as producer.override.")
	fs.StringVarP(&a.print.Format, "output", "o", a.print.Format, "output `format`: table, json, yaml or junit")
	return cmd
}

// isFile reports whether an argument is a file, and no client id.
func isFile(name string) bool {
	info, err := os.Stat(name)
	return name == "-" || err == nil && !info.IsDir() &&
		(strings.Contains(filepath.ToSlash(name), "/") || slices.Contains([]string{".properties", ".conf", ".log", ".txt", ".gz", ".json", ".jsonl"}, filepath.Ext(name)))
}

func (a *app) checkFile(o clientfile.Options, rulesFile string) (err error) {
	if library, _, _ := strings.Cut(o.Software, "/"); !slices.Contains([]string{"java", "librdkafka", "kgo"}, library) {
		return errors.New("--software must be java, librdkafka or kgo")
	}
	if o.Rules, _, err = readRules(rulesFile); err != nil {
		return err
	}
	in, err := textfile.Open(o.Name, clientfile.MaxSize)
	if err != nil {
		return err
	}
	defer in.Close()
	f, err := clientfile.Read(in, o)
	if err != nil {
		return fmt.Errorf("%s: %w", output.Quote(o.Name), err)
	}
	a.begun = true
	var clients []*fleet.Client
	byInstance := make(map[string]*clientfile.Client)
	for i, c := range f.Clients {
		instance := o.Name
		if len(f.Clients) > 1 {
			instance += fmt.Sprint("#", i+1)
		}
		byInstance[instance] = c
		clients = append(clients, fleet.FileClient(cmp.Or(c.Name(), o.Name), instance, c.Evaluate(o.Rules, time.Now())))
	}
	all := viewApplications(fleet.NewDirectory(clients).Applications(o.Rules, clients))
	found := all.findings(o.Rules)
	for i := range found {
		if instances := found[i].Instances; len(instances) > 0 {
			found[i].Line = byInstance[instances[len(instances)-1]].Line(found[i].rule)
		}
	}
	if f.Marked {
		found = append(found, finding{
			Rule: "byte-order-mark", Severity: "warning", Why: "Java reads the byte-order mark as part of the first key, so the first line has no effect.",
			application: all[0], Change: []string{"save the file as UTF-8 without a byte-order mark"}, Judged: 1, Instances: []string{o.Name}, Line: 1,
		})
	}
	if len(found) == 0 {
		f.Notes = append(f.Notes, "nothing to check: no rule applies to this configuration")
	}
	return a.judge(all, found, f.Notes)
}
