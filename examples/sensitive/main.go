// This example shows which settings of an application pass the sensitive filter. You can copy its
// tests into your application; they do not need a broker.
//
//	go run ./examples/sensitive
package main

import (
	"fmt"

	"github.com/kcfg-go/kcfg/sensitive"
)

// settings holds the startup configuration of the application.
type settings struct {
	Release    string
	Registry   string           // a URL that may contain credentials
	DBPassword sensitive.Secret // prints as [redacted]
}

// configs returns the entries that the application passes to client.ExtraConfig.
func configs(s settings) []sensitive.Entry {
	return []sensitive.Entry{
		{Key: "orders.release", Value: s.Release, Type: sensitive.String},
		{Key: "orders.registry.url", Value: s.Registry, Type: sensitive.String},
		{Key: "orders.db.password", Value: s.DBPassword.Reveal(), Type: sensitive.Password},
	}
}

func main() {
	clean, withheld := sensitive.Filter(configs(settings{
		Release:    "1.4.2",
		Registry:   "https://alice:wonder@registry.internal",
		DBPassword: sensitive.NewSecret("wonder"),
	})...)
	for _, c := range clean {
		fmt.Println(c.Entry().Key, "may leave the process")
	}
	for _, h := range withheld {
		fmt.Println(h)
	}
}
