// This example shows which settings of an application pass the sensitive filter. You can copy its
// tests into your application; they do not need a broker.
//
//	go run ./examples/sensitive
package main

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kcfg-go/kcfg/sensitive"
)

// settings holds the startup configuration of the application.
type settings struct {
	Release    string
	Registry   string           // a URL that may contain credentials
	DBPassword sensitive.Secret // prints as [redacted]
}

// configs returns the strings that the application passes to client.ExtraConfig.
func configs(s settings) map[string]string {
	return map[string]string{
		"orders.release":      s.Release,
		"orders.registry.url": s.Registry,
		"orders.db.password":  s.DBPassword.Reveal(),
	}
}

func main() {
	all := configs(settings{
		Release:    "1.4.2",
		Registry:   "https://alice:wonder@registry.internal",
		DBPassword: sensitive.NewSecret("wonder"),
	})
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if reason := sensitive.CheckString(key, all[key]); reason == sensitive.NotSensitive {
			fmt.Println(key, "may leave the process")
		} else {
			fmt.Println(key, "is withheld:", reason)
		}
	}
}
