package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/demo"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

const brokerHelp = `Run an in-memory Kafka broker on 127.0.0.1 until interrupted. It creates topics on demand,
serves PushConfig (KIP-1324) and DescribeClientConfigs (KIP-649), and logs each of these
RPCs. With --reject, a push that violates a rule gets INVALID_CONFIG; the client logs the
error and keeps working.

The RPCs cannot list clients. To use the commands clients, status or serve, run
"kcfg setup --bootstrap-server localhost:9092" before you start the clients. They then use the two
topics, as on Apache Kafka.

A restart loses all overrides, and clients drop them at their next poll. To keep overrides that were
in the topics, run "kcfg setup --reports-only" before that poll, and then "kcfg restore".

With --demo, the broker is already set up and runs about 60 clients of an example shop,
some with typical misconfigurations. Try "kcfg check --bootstrap-server localhost:9092" on it.

Name this broker with --bootstrap-server in every command. Otherwise, the command connects to the
cluster in KCFG_BOOTSTRAP_SERVER or KCFG_COMMAND_CONFIG, if you have set them.`

func (a *app) brokerCommand() *cobra.Command {
	var (
		port                 int
		topics, reject       []string
		withDemo, limitNames bool
		rulesFile            string
	)
	cmd := &cobra.Command{
		Use: "broker", Short: "Run a local in-memory broker to try kcfg", Long: brokerHelp, Args: cobra.NoArgs,
		Example: `  kcfg broker --demo
  kcfg broker --port 19092 --topic orders --topic payments
  kcfg broker --reject durable-writes --identifier-limits`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if port < 0 || port > 65535 {
				return errors.New("--port must be from 0 to 65535")
			}
			if rulesFile != "" && len(reject) == 0 {
				return errors.New("--rules has no effect without --reject; name the rules to enforce")
			}
			opts := []fakebroker.Option{fakebroker.Topics(3, topics...), fakebroker.TopicsOnDemand()}
			if limitNames {
				opts = append(opts, fakebroker.IdentifierLimits())
			}
			if port > 0 {
				opts = append(opts, fakebroker.Ports(port))
			}
			if withDemo {
				// The demo may run for days, so limit the data that the broker keeps in memory.
				limits := map[string]string{"log.retention.bytes": "1000000", "log.segment.bytes": "200000", "log.cleaner.backoff.ms": "60000"}
				opts = append(opts, fakebroker.Topics(6, demo.Topics()...), fakebroker.KfakeOpts(kfake.BrokerConfigs(limits)))
			} else {
				ruleSet, _, err := a.readRules(rulesFile)
				if err != nil {
					return err
				}
				policy, err := demo.NewPolicy(a.printer.Out, ruleSet, reject)
				if err != nil {
					return err
				}
				opts = append(opts, fakebroker.DynamicConfigs(), fakebroker.Policy(policy), fakebroker.Observe(policy.LogPoll))
			}
			a.argsValid = true
			b, err := fakebroker.New(opts...)
			if err != nil {
				return err
			}
			defer b.Close()
			if withDemo {
				stopDemo, err := demo.Start(cmd.Context(), a.topicsPrefix, kgo.SeedBrokers(b.Addrs()[0]))
				if err != nil {
					return err
				}
				defer stopDemo()
			}
			if _, err := fmt.Fprintf(a.printer.Out, "listening on %s\n", b.Addrs()[0]); err != nil {
				return err
			}
			<-cmd.Context().Done()
			return nil
		},
	}
	cmd.Flags().IntVar(&port, "port", 9092, "`port` to listen on; 0 picks a free port")
	cmd.Flags().StringArrayVar(&topics, "topic", nil, "create a three-partition topic with this `name` (repeatable)")
	cmd.Flags().BoolVar(&withDemo, "demo", false, "set up the cluster and run example clients")
	cmd.Flags().StringSliceVar(&reject, "reject", nil, "reject the pushes of clients that violate one of these `rules`")
	addRulesFlag(cmd.Flags(), &rulesFile)
	cmd.Flags().BoolVar(&limitNames, "identifier-limits", false, "reject overlong identifiers (resource.identifier.limit.enable in KIP-1233)")
	cmd.MarkFlagsMutuallyExclusive("demo", "reject") // the demo uses the topics, and a policy sees only the RPCs
	return cmd
}
