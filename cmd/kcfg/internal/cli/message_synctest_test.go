//go:build synctests

package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestErrorsHaveOnePrefixAndANextStep(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		for args, nextStep := range map[string]string{
			"clients --topics-prefix x.":        "kcfg setup",
			"history --topics-prefix x.":        "kcfg setup",
			"clients --nosuchflag":              "kcfg clients --help",
			"restore":                           "kcfg restore --help",
			"show nobody":                       "kcfg clients",
			"undo 999 --yes":                    "kcfg history",
			"alter --user a --set acks=2":       "all, 1 or 0",
			"alter --user a --set acks=0 --yes": "--force",
			"alter --user a --set producer_byte_rate=1 --max-clients 1 --topics-prefix x.": "kcfg setup",
		} {
			message := w.runLine(args).err
			assert.Regexp(t, "^kcfg: ", message, args)
			assert.Equal(t, 1, strings.Count(message, "kcfg: "), message)
			assert.NotRegexp(t, `: (client|admin|dynconfig|control): `, message, args)
			assert.Contains(t, message, nextStep, args)
		}
	})
}
