package dynconfig_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// This client accepts the default keys, and also lets operators change its compression.
func ExampleKeys() {
	cl, err := client.New(nil, client.AcceptOverrides(append(dynconfig.Keys(), dynconfig.CompressionType)...))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Close()

	effective := cl.Status().Effective
	fmt.Println(effective[dynconfig.Acks], effective[dynconfig.CompressionType])
	// Output: all snappy
}

func ExampleAllKeys() {
	for _, key := range dynconfig.AllKeys() {
		if !slices.Contains(dynconfig.Keys(), key) {
			fmt.Println("opt-in:", key)
		}
	}
	// Output:
	// opt-in: compression.type
	// opt-in: fetch.max.bytes
	// opt-in: max.partition.fetch.bytes
}

// An override for a client ID takes precedence over an override for the whole user. When this trial
// ends, the client falls back to the user's override.
func ExampleDecide() {
	configs, _ := sensitive.Filter(pushconfig.Defaults(pushconfig.Consumer)...)
	report := &pushconfig.Report{User: "payments", ClientID: "billing", Kind: pushconfig.Consumer, Configs: configs, Accepts: dynconfig.Keys()}

	now := time.Now()
	user := dynconfig.User("payments")
	trial := &dynconfig.Trial{Value: new("20000"), Until: now.Add(time.Hour)}
	overrides := []dynconfig.Override{
		{Entity: user, Key: dynconfig.SessionTimeout, Setting: dynconfig.Setting{Standing: new("60000")}},
		{Entity: user.Client("billing"), Key: dynconfig.SessionTimeout, Setting: dynconfig.Setting{Trial: trial}},
	}

	fmt.Println("now:", dynconfig.Decide(report, overrides, now).Values)
	fmt.Println("after the trial:", dynconfig.Decide(report, overrides, trial.Until).Values)
	// Output:
	// now: map[session.timeout.ms:20000]
	// after the trial: map[session.timeout.ms:60000]
}

func ExampleParse() {
	acks, _ := dynconfig.Parse(dynconfig.Acks, "all")
	fmt.Println(acks)

	_, err := dynconfig.Parse(dynconfig.Acks, "2")
	fmt.Println(err)
	// Output:
	// -1
	// kcfg: acks=2: it must be all, 1 or 0
}
