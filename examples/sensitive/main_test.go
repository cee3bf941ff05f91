package main

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/sensitive"
)

const secret = "find-me-if-you-can"

func testSettings() settings {
	return settings{Release: "1.4.2", Registry: "https://alice:" + secret + "@registry.internal", DBPassword: sensitive.NewSecret(secret)}
}

// Add each key that may be reported to want. This test needs only package sensitive.
func TestOnlyTheseConfigurationsLeaveTheProcess(t *testing.T) {
	clean, withheld := sensitive.Filter(configs(testSettings())...)
	var got []string
	for _, c := range clean {
		got = append(got, c.Entry().Key)
	}
	if want := []string{"orders.release"}; !slices.Equal(got, want) {
		t.Errorf("%v leave the process, want %v", got, want)
	}
	// Check the reasons too, because an entry with a wrong Type is withheld even if it is harmless.
	reasons := make(map[string]sensitive.Reason)
	for _, h := range withheld {
		reasons[h.Key] = h.Reason
	}
	wantReasons := map[string]sensitive.Reason{"orders.registry.url": sensitive.ReasonValue, "orders.db.password": sensitive.ReasonType}
	if !maps.Equal(reasons, wantReasons) {
		t.Errorf("withheld %v, want %v", reasons, wantReasons)
	}
}

// This test checks the complete report of a real client.
func TestNoSecretIsInTheReport(t *testing.T) {
	t.Setenv("KCFG_DISABLED", "false")
	var opts []client.Option
	for _, e := range configs(testSettings()) {
		opts = append(opts, client.ExtraConfig(e.Key, e.Value, e.Type))
	}
	c := kcfgtest.New(t)
	cl, err := kgo.NewClient(c.Opts(kgo.ClientID("orders"), kgo.WithHooks(client.NewReporter(opts...)))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	r := c.Report(cl)
	if _, ok := r.Config("orders.release"); !ok {
		t.Error("orders.release is not reported")
	}
	for _, clean := range r.Configs {
		if strings.Contains(clean.Entry().Value, secret) {
			t.Errorf("%s has a secret in its value", clean.Entry().Key)
		}
	}
}
