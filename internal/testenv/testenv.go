// Package testenv keeps a developer's environment from changing the results of tests. Import it for its side
// effect in every test package that starts a client or the command.
package testenv

import "os"

func init() { //nolint:gochecknoinits // only tests import this package
	for _, name := range []string{"KCFG_DISABLED", "KCFG_TOPICS_PREFIX"} {
		_ = os.Unsetenv(name) // fails only for an invalid name
	}
}
