package cli

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/serve"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

const serveHelp = `Serve shows the whole fleet on web pages: which applications violate a rule, whose they are
and what to change, what changed, the overrides and their history, and who does not report yet.
/metrics is for Prometheus, /api has the pages as JSON, and /healthz says whether the topics were read.

It waits while no broker can be reached, and reads changed passwords and certificates again.
A wrong one ends it at the start.

It only reads the cluster. Others than this machine reach it only with --listen, which then needs a
certificate, and a password (of any user name) or certificates of readers, or --no-auth.
With several teams, --topics-prefix is a list: --topics-prefix orders.,billing.`

// serveFiles are the files that the flags of serve name.
type serveFiles struct{ rules, cert, key, clientCA, password string }

func (a *app) serveVerb() *cobra.Command {
	var (
		o     serve.Options
		files serveFiles
	)
	cmd := &cobra.Command{
		Use: "serve", Short: "Show the whole fleet on web pages", Long: serveHelp, Args: cobra.NoArgs,
		Example: `  kcfg serve
  kcfg serve --rules rules.yaml --listen :8443 --page-cert cert.pem --page-key key.pem --password-file password`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := files.read(&o); err != nil {
				return err
			}
			opts, err := a.cluster.Renewing()
			if err != nil {
				return err
			}
			a.begun = true
			timed, cancel := a.timeout.bound(cmd.Context())
			defer cancel()
			opts = slices.Concat(opts, []kgo.Opt{kgo.ClientID("kcfg")}, a.kopts)
			stop := a.waiting.start(timed)
			cl, err := connect.Open(timed, opts)
			stop()
			if connect.Unreachable(err) { // the pages say so, and wait
				cl, err = kgo.NewClient(opts...)
			}
			if err != nil {
				return err
			}
			defer cl.Close()
			o.Prefixes = strings.Split(a.prefix, ",")
			o.Ready = func(url string) { _, _ = fmt.Fprintln(a.print.Out, url) }
			o.Problem = func(text string) { a.warn("%s", text) }
			return serve.Run(cmd.Context(), cl, o)
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&o.Access.Listen, "listen", "localhost:8090", "serve on this `address`")
	fs.StringVar(&o.Snapshots, "snapshots", "", "keep a file of the clients for each of the last 14 days in this `directory` (default: in memory)")
	rulesFlag(fs, &files.rules)
	fs.StringVar(&files.cert, "page-cert", "", "serve with the certificate in this PEM `file`")
	fs.StringVar(&files.key, "page-key", "", "the private key of --page-cert, a PEM `file`")
	fs.StringVar(&files.clientCA, "page-client-ca", "", "let readers in whose certificates are signed by one in this PEM `file`")
	fs.StringVar(&files.password, "password-file", "", "let readers in who know the password in this `file`")
	fs.StringArrayVar(&o.Access.Hosts, "host", nil, "be known under this `name` too, such as that of a proxy; may be repeated")
	fs.BoolVar(&o.Access.NoAuth, "no-auth", false, "let everyone read who reaches the address")
	return cmd
}

func (f *serveFiles) read(o *serve.Options) error {
	var err error
	if o.Rules, _, err = readRules(f.rules); err != nil {
		return err
	}
	if o.Snapshots != "" {
		if err := snapshot.Prepare(o.Snapshots); err != nil {
			return fmt.Errorf("--snapshots: %w", err)
		}
	}
	if f.password != "" {
		read, err := textfile.Read(f.password)
		if o.Access.Password = strings.TrimSpace(read); err != nil || o.Access.Password == "" {
			return errors.Join(err, errors.New("--password-file has no password"))
		}
	}
	if f.cert != "" || f.key != "" {
		cert, err := connect.KeyPair(f.cert, f.key)
		if err != nil {
			return fmt.Errorf("--page-cert and --page-key: %w", err)
		}
		o.Access.TLS = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: cert}
	}
	if f.clientCA != "" {
		pool, err := connect.Trusted(f.clientCA)
		if err != nil || o.Access.TLS == nil {
			return errors.Join(err, errors.New("--page-client-ca needs a file with certificates, and --page-cert"))
		}
		o.Access.TLS.ClientCAs, o.Access.TLS.ClientAuth = pool, tls.VerifyClientCertIfGiven
	}
	return o.Access.Check()
}
