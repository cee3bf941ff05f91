package change

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// failuresOf returns one Failure for each cause for which overrides are failing.
func failuresOf(rollouts []*fleet.Rollout) []fleet.Failure {
	var failures []fleet.Failure
	for _, r := range rollouts {
		failures = append(failures, r.Failures...)
	}
	return fleet.MergeFailures(failures)
}

// failingError returns an error with a paragraph for each cause for which overrides are failing. A paragraph names
// the first such override, but covers the topics of all.
func failingError(rollouts []*fleet.Rollout, shortages fleet.Shortages) error {
	var errs []error
	for _, f := range failuresOf(rollouts) {
		isUnaffected := func(r *fleet.Rollout) bool { return !slices.ContainsFunc(r.Failures, f.SameCause) }
		failing := slices.DeleteFunc(slices.Clone(rollouts), isUnaffected)
		subject := fmt.Sprintf("the override of %s for %s", failing[0].Key, plan.EntityText(failing[0].Entity))
		if len(failing) == 1 {
			subject += " is"
		} else {
			subject += " and " + output.Plural(len(failing)-1, "other override") + " are"
		}
		advice := strings.Join(AdviceLines(f, shortages), "\n")
		errs = append(errs, fmt.Errorf("%s failing with %s\n%s", subject, f.Cause(), advice))
	}
	return errors.Join(errs...)
}

// AdviceLines indents the advice for a failure, to be printed below its cause.
func AdviceLines(f fleet.Failure, shortages fleet.Shortages) (lines []string) {
	for _, line := range f.Advice(shortages) {
		indent := "  "
		if line.IsCommand {
			indent = "    "
		}
		lines = append(lines, indent+line.Text)
	}
	return lines
}
