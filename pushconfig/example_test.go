package pushconfig_test

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func ExampleCollect() {
	cl, err := kgo.NewClient(kgo.ShareGroup("orders"), kgo.ClientID("orders-worker"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Close()

	for _, e := range pushconfig.Collect(cl, 0) {
		fmt.Println(e.Key, e.Value, e.IsDefault)
	}
	// Output:
	// client.id orders-worker false
	// fetch.max.wait.ms 500 true
	// fetch.min.bytes 1 true
	// group.id orders false
	// max.poll.records 500 true
	// share.acquire.mode batch_optimized true
}

// The status of a client and its Changed hook describe each override in this form.
func ExampleOverride() {
	describe := func(o pushconfig.Override) string {
		if o.State == pushconfig.Applied {
			return fmt.Sprintf("%s changed from %s to %s", o.Key, o.Own, o.InForce)
		}
		return fmt.Sprintf("%s=%s is %s, so it is still %s", o.Key, o.Value, o.State, o.InForce)
	}
	fmt.Println(describe(pushconfig.Override{Key: "acks", Value: "all", State: pushconfig.Applied, Own: "1", InForce: "all"}))
	fmt.Println(describe(pushconfig.Override{Key: "acks", Value: "0", State: pushconfig.Refused, Own: "1", InForce: "1"}))
	// Output:
	// acks changed from 1 to all
	// acks=0 is refused, so it is still 1
}

// The Reported hook and package kcfgtest return a Report.
func ExampleReport_Config() {
	configs, _ := sensitive.Filter(pushconfig.Defaults(pushconfig.Producer)...)
	report := &pushconfig.Report{Configs: configs}

	fmt.Println(report.Config("acks"))
	_, isReported := report.Config("sasl.mechanism")
	fmt.Println(isReported)
	// Output:
	// all true
	// false
}
