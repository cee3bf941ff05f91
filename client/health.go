package client

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/sensitive"
)

// maxLoggedCauses limits the log lines of one outage, in case an error has a new message at each attempt.
const maxLoggedCauses = 20

// health tracks what a client has said about its syncs, so that it logs each change once. The methods in this
// file require agent.mu.
type health struct {
	noOverridesReason error    // see control.Session.NoOverridesReason
	loggedCauses      []string // of the failures since the client was last healthy
	loggedFirstSync   bool
}

// pollErr returns why the client cannot poll for overrides, or nil.
func (a *agent) pollErr() error { return cmp.Or(a.pollTask.lastErr, a.noOverridesReason) }

// notePoll records a poll that did not fail. noOverridesReason is nil if the poll has read the overrides.
func (a *agent) notePoll(noOverridesReason error) {
	previous := a.noOverridesReason
	a.noOverridesReason = noOverridesReason
	if noOverridesReason == nil {
		a.updateStatus(func(s *Status) { s.Polled = time.Now() })
	}
	switch {
	case cause(noOverridesReason) == cause(previous):
	case noOverridesReason == nil:
		a.logHealthy("the client recovered and polls for overrides")
	default:
		a.log(kgo.LogLevelInfo, "kcfg: this client cannot poll for overrides, and only reports", "err", errtext.Public(noOverridesReason))
	}
}

// logFailure logs why a task failed. If the cause was logged since the client was last healthy, it logs at
// debug level.
func (a *agent) logFailure(err error) {
	level, message := classifyFailure(err)
	key := message + cmp.Or(cause(err), rootMessage(err))
	if slices.Contains(a.loggedCauses, key) || len(a.loggedCauses) == maxLoggedCauses {
		level = kgo.LogLevelDebug
	} else {
		a.loggedCauses = append(a.loggedCauses, key)
	}
	a.log(level, "kcfg: "+message, "err", errtext.Public(err))
}

// rootMessage returns the message of the innermost error without its digits, which are usually part of an
// address or a time.
func rootMessage(err error) string {
	if inner := errors.Unwrap(err); inner != nil {
		return rootMessage(inner)
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 0 {
		inner := joined.Unwrap()
		return rootMessage(inner[len(inner)-1])
	}
	return strings.Join(strings.FieldsFunc(err.Error(), unicode.IsDigit), "")
}

// classifyFailure returns the log level and message for the error of a task.
func classifyFailure(err error) (kgo.LogLevel, string) {
	_, notSetUp := errors.AsType[*cfgerrors.NotSetUpError](err)
	_, tooLarge := errors.AsType[*cfgerrors.ConfigTooLargeError](err)
	switch {
	case notSetUp || errors.Is(err, cfgerrors.ErrUnsupported):
		return kgo.LogLevelInfo, "this cluster is not set up"
	case tooLarge:
		return kgo.LogLevelWarn, "the report is too large (CONFIG_TOO_LARGE); the client keeps running"
	case errors.Is(err, kerr.InvalidConfig):
		return kgo.LogLevelWarn, "the broker rejected the configuration (INVALID_CONFIG); the client keeps running"
	}
	return kgo.LogLevelWarn, "could not report or poll for overrides; the client keeps running"
}

// logIfHealthy logs the first sync in which every task succeeded, and each recovery after it.
func (a *agent) logIfHealthy() {
	for _, t := range a.tasks() {
		if !t.hasSucceeded || t.lastErr != nil {
			return
		}
	}
	switch {
	case !a.loggedFirstSync:
		a.logHealthy("the first sync succeeded")
	case len(a.loggedCauses) > 0:
		a.logHealthy("the client recovered and syncs again")
	}
	a.loggedFirstSync = true
	a.loggedCauses = nil
}

func (a *agent) logHealthy(message string) {
	a.log(kgo.LogLevelInfo, "kcfg: "+message, "transport", a.control.Transport(), "user", a.reportedUser(), "interval", a.interval())
}

// reportedUser returns the user for a log line. Like a report, the log omits a name that looks like a credential.
func (a *agent) reportedUser() string {
	user, withheld := filterName(a.control.User(), sensitive.CheckIdentity)
	if withheld != "" {
		return "(withheld)"
	}
	return cmp.Or(user, "(unknown)")
}

// cause describes an error without the details that vary between attempts, such as addresses and the
// messages of brokers. It also omits the messages of the application's dialer and SASL mechanism, which may
// contain secrets, so the result can go in a report. It is empty for an error of an unknown kind.
func cause(err error) string {
	if denied, ok := errors.AsType[*cfgerrors.AuthorizationError](err); ok && denied.Operation != "" {
		return "the user needs " + denied.Operation + " on " + denied.Resource
	}
	if notSetUp, ok := errors.AsType[*cfgerrors.NotSetUpError](err); ok {
		problem, _, _ := strings.Cut(errtext.Message(notSetUp), "; run ") // a report outlives the advice
		return problem
	}
	if errors.Is(err, control.ErrNoUser) {
		return control.ErrNoUser.Error()
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok && !code.Retriable {
		return "the broker responded with " + code.Message
	}
	return ""
}

// pollProblem returns the text of pushconfig.Report.PollProblem for the result of pollErr.
func pollProblem(err error) string {
	if err == nil {
		return ""
	}
	return cmp.Or(cause(err), "its last poll failed; see the application's log")
}
