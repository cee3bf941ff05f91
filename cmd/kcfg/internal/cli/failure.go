package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

// failuresOf returns one Failure for each cause for which overrides are failing.
func failuresOf(views []rolloutView) []fleet.Failure {
	var failures []fleet.Failure
	for i := range views {
		failures = append(failures, views[i].failures...)
	}
	return fleet.MergeFailures(failures)
}

// failingError returns an error with a paragraph for each cause for which overrides are failing. A paragraph names
// the first such override, but covers the topics of all.
func failingError(views []rolloutView, shortages fleet.Shortages) error {
	var errs []error
	for _, f := range failuresOf(views) {
		isUnaffected := func(v rolloutView) bool { return !slices.ContainsFunc(v.failures, f.SameCause) }
		failing := slices.DeleteFunc(slices.Clone(views), isUnaffected)
		subject := fmt.Sprintf("the override of %s for %s", failing[0].Key, failing[0].Entity.text())
		if len(failing) == 1 {
			subject += " is"
		} else {
			subject += " and " + pluralize(len(failing)-1, "other override") + " are"
		}
		advice := strings.Join(adviceLines(f, shortages), "\n")
		errs = append(errs, fmt.Errorf("%s failing with %s\n%s", subject, f.Cause(), advice))
	}
	return errors.Join(errs...)
}

// adviceLines indents the advice for a failure, to be printed below its cause.
func adviceLines(f fleet.Failure, shortages fleet.Shortages) (lines []string) {
	for _, line := range f.Advice(shortages) {
		indent := "  "
		if line.IsCommand {
			indent = "    "
		}
		lines = append(lines, indent+line.Text)
	}
	return lines
}
