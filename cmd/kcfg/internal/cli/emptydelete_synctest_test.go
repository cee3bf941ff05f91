//go:build synctests

package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAQuotaDeleteThatRemovesNothingSaysSoAndFailsIfItMissed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("alice", func(r *pushconfig.Report) { r.User = "alice" }))
		for _, entity := range []string{"--user alice", "--user bob --client-id api", "--user-defaults"} {
			fx.mustRunLine("alter -y --set producer_byte_rate=1000 " + entity)
		}
		for args, wantErr := range map[string]string{
			"--user alice --client-id orders":           "get that quota from user alice;",
			"--user alice --client-id orders --dry-run": "get that quota from user alice;",
			"--user bob":                   "from user bob, client-id api;",
			"--client-id api":              "from user bob, client-id api;",
			"--user bob --client-id batch": "",
			"--user carol":                 "", // this can be a repeated removal
		} {
			r := fx.runLine("alter -y --delete producer_byte_rate " + args)
			assert.Equal(t, wantErr != "", r.code == exitFailed, "%s: %s", args, r.err)
			assert.Equal(t, wantErr == "", r.code == exitOK, "%s: %s", args, r.err)
			assert.Contains(t, r.err, wantErr, args)
			assert.Contains(t, r.out, "so deleting it changes nothing", args)
			assert.NotContains(t, r.out, "Completed", args)
		}
		fx.mustRunLine("alter -y --user bob --delete consumer_byte_rate") // each quota has its own precedence

		fx.mustRunLine("alter --user alice --client-id orders --set heartbeat.interval.ms=2000 --set consumer_byte_rate=5 -y")
		for _, other := range []string{"consumer_byte_rate", "heartbeat.interval.ms"} {
			r := fx.runLine("alter --user alice --client-id orders -y --delete producer_byte_rate --delete " + other)
			assert.Equal(t, exitFailed, r.code)
			assert.Contains(t, r.out, "so deleting it changes nothing")
			assert.NotRegexp(t, other+" ", fx.mustRunLine("describe --user alice --client-id orders"), "the rest may be a rollback")
		}
	})
}

func TestARepeatedBrokerSideDeleteSucceedsWithANote(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for entity, key := range map[string]string{
			"--user alice": "producer_byte_rate", "--topic orders": "retention.ms", "--broker 0": "log.retention.ms",
			"--group g": "consumer.session.timeout.ms", "--client-metrics m": "interval.ms",
		} {
			fx.mustRunLine("alter -y " + entity + " --force group-type --set " + key + "=50000")
			remove := "alter -y " + entity + " --delete " + key
			assert.Regexp(t, "\nCompleted.*\nTo revert", fx.mustRunLine(remove))
			assert.Regexp(t, "\n"+key+".*changes nothing.\nBrokers apply.*\n$", fx.mustRunLine(remove))
			assert.Regexp(t, "changes nothing.\nCompleted.*\n$", fx.mustRunLine(remove+" --alter"))
			assert.Regexp(t, `"text": ".*changes nothing`, fx.mustRunLine(remove+" -o json"))
		}
	})
}

func TestAQuotaIsDeletedEvenIfQuotasCannotBeRead(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("alter -y --user alice --set producer_byte_rate=1000")
		fx.kfake.ControlKey(kmsg.DescribeClientQuotas.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			return &kmsg.DescribeClientQuotasResponse{Version: r.GetVersion(), ErrorCode: kerr.UnknownServerError.Code}, nil, true
		})
		r := fx.runLine("alter -y --user alice --delete producer_byte_rate")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "could not check")
		assert.NotContains(t, fx.mustRunLine("describe --user alice"), "producer_byte_rate")
	})
}

func TestUnknownKeyStopsADeleteForAGroupOrSubscription(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, args := range []string{"--group g --delete consumer.session.timeout.mss", "--client-metrics m --delete interval.mss"} {
			r := fx.runLine("alter -y " + args)
			assert.Equal(t, exitFailed, r.code, args)
			assert.Contains(t, r.err, "--force unknown-key", args)
		}
		intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response { // as Kafka 3.7 does
			return &kmsg.DescribeConfigsResponse{Version: req.Version, Resources: []kmsg.DescribeConfigsResponseResource{{
				ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "m",
				Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "metrics", Value: new("*"), Source: kmsg.ConfigSourceClientMetricsConfig}},
			}}}
		})
		fx.mustRunLine("alter -y --client-metrics m --delete interval.ms")
	})
}
