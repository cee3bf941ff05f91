//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAWatchOutlastsTheRejoinAfterAShortenedInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 10m")
		member := fx.newLeaderAckProducer(kgo.ConsumerGroup("orders"), kgo.ConsumeTopics("orders"))
		time.Sleep(time.Minute)
		fx.mustRunLine("setup --interval 30s")
		watch := fx.start("alter --client-id orders --set session.timeout.ms=60000 --yes --watch")
		time.Sleep(10 * time.Second)
		assert.NoError(fx, member.Refresh(fx.Context())) // it reports the new interval, and still waits for the old one
		r := <-watch
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.out, "applied by 1 of 1 client")
	}, keepHeaders())
}

func TestAWatchIsLongerOnlyForAnAwaitedClientWithAnEarlierInterval(t *testing.T) {
	const (
		usual  = 4 * time.Minute // two intervals of one minute, and two minutes
		longer = usual + 5*time.Minute
	)
	type report = pushconfig.Report
	hasValue := func(r *report) {
		r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "client-id", Value: "all", State: pushconfig.Pending, InForce: "1", Own: "1"}}
	}
	for name, test := range map[string]struct {
		earlier string        // the cluster's interval before 1m
		modify  func(*report) // edits a report with an interval of 6m
		age     time.Duration
		flags   string
		want    time.Duration
	}{
		"has not polled":        {earlier: "6m", want: longer},
		"has the value":         {earlier: "6m", modify: hasValue, want: longer},
		"a wrong interval":      {earlier: "6m", modify: func(r *report) { r.IntervalMillis = 3_600_000 }, want: longer},
		"below the earlier one": {earlier: "30m", want: longer},
		"has applied it":        {earlier: "6m", modify: withAcksAll(""), want: usual},
		"silent":                {earlier: "6m", age: 13 * time.Minute, want: usual},
		"cannot poll":           {earlier: "6m", modify: func(r *report) { r.PollProblem = "no ACL" }, want: usual},
		"only reports":          {earlier: "6m", modify: func(r *report) { r.Accepts = nil }, want: usual},
		"not watched":           {earlier: "6m", modify: func(r *report) { r.ClientID = "audit" }, want: usual},
		"unchanged":             {earlier: "1m", want: usual},
		"lengthened":            {earlier: "10s", modify: func(r *report) { r.IntervalMillis = 10_000 }, want: usual},
		"a given timeout":       {earlier: "6m", flags: " --timeout 1m", want: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup", "--interval", test.earlier)
				slow := producerReport("slow", func(r *report) { r.IntervalMillis = 6 * 60_000 })
				if test.modify != nil {
					test.modify(&slow)
				}
				fx.produceReports(slow)
				time.Sleep(test.age)
				fx.mustRunLine("setup --interval 1m")

				stuck := producerReport("stuck", nil) // keeps the watch going until its limit
				fx.produceReports(stuck)
				start := time.Now()
				watch := fx.start("alter --client-id orders --set acks=all --yes --watch" + test.flags)
				for len(watch) == 0 {
					time.Sleep(10 * time.Second)
					fx.produceReports(stuck)
				}
				assert.Equal(fx, exitTimedOut, (<-watch).code)
				assert.WithinRange(fx, time.Now(), start.Add(test.want), start.Add(test.want+15*time.Second))
			}, keepHeaders())
		})
	}
}
