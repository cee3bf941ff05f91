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

const checkHelp = `Check judges how clients are configured, by the built-in rules or those of a file: see
kcfg rules. It judges the clients that report, those with a client id, or one instance.

With a file it needs no cluster: it checks the properties of one client, or the log of an
application, where Java and librdkafka clients write their configuration at startup. The log
may be gzipped, prefixed or wrapped in JSON. A name is a file if it is -, or if the file exists
and has a slash or ends in .properties, .conf, .log, .txt, .gz, .json or .jsonl.
Unrecognized input, invalid values and placeholders exit with status 1.

The exit code is 5 if a rule of severity error is violated, whatever the output is. With
--output junit each rule is a test of each application, and only errors are failures.`

func (a *app) checkVerb() *cobra.Command {
	var (
		chosen selection
		file   clientfile.Options
	)
	cmd := &cobra.Command{
		Use: "check [CLIENT-ID|INSTANCE|FILE]", Short: "Judge how clients are configured", Long: checkHelp, Args: chosen.args,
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
					return errors.New("--properties is for one client, without a name or a filter")
				}
				return a.checkFile(file, chosen.file)
			case file.Kind != 0 || file.Prefix != "" || cmd.Flags().Changed("software"):
				return errors.New("--kind, --prefix and --software are for a file that exists: write --where producer")
			}
			return a.reports(cmd.Context(), &chosen, func(found []*fleet.Client) error {
				if len(found) == 0 && filepath.Ext(chosen.name) != "" {
					return fmt.Errorf("%w. For a file, write --properties %s", errNone, output.Shell(chosen.name))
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
	fs.StringVar(&file.Name, "properties", "", "judge this `file` of properties, or this log; - for standard input")
	fs.TextVar(&file.Kind, "kind", pushconfig.Kind(0), "the file is for a `producer` or consumer (default: as its keys tell)")
	fs.StringVar(&file.Software, "software", "java", "the file is for this `library`: java, librdkafka or kgo, with a version if it matters: java/4.1.0")
	fs.StringVar(&file.Prefix, "prefix", "", "take the keys that begin with this `text`, such as producer.override.")
	fs.StringVarP(&a.print.Format, "output", "o", a.print.Format, "print a `table`, json, yaml or junit")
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
		clients = append(clients, fleet.FileClient(cmp.Or(c.Name(), o.Name), instance, c.Judge(o.Rules, time.Now())))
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
			Rule: "byte-order-mark", Severity: "warning", Why: "Java takes the byte-order mark for a part of the first key, and so ignores the first line.",
			application: all[0], Change: []string{"save it as UTF-8 without the mark"}, Judged: 1, Instances: []string{o.Name}, Line: 1,
		})
	}
	if len(found) == 0 {
		f.Notes = append(f.Notes, "nothing to judge: no rule is about what it sets")
	}
	return a.judge(all, found, f.Notes)
}
