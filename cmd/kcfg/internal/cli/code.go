package cli

import (
	"context"
	"errors"
	"os"

	"github.com/twmb/franz-go/pkg/kerr"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// The exit codes.
const (
	codeDone = iota
	codeUsage
	codeFailed // or a part of it did
	codeNotAuthorized
	codeTimedOut
	codeViolated // a rule of severity error
	codeUnsure   // what a plan is based on is incomplete or outdated
)

// errUnsure is for a change without a question whose plan may be wrong.
var errUnsure = errors.New("nothing was changed")

// partlyError is why a part failed while another was done.
type partlyError struct{ error }

func (e partlyError) Unwrap() error { return e.error }

// violationError says how many applications violate a rule of severity error.
type violationError int

func (e violationError) Error() string {
	return "rules of severity error are violated by " + count(int(e), "application")
}

func (a *app) code(err error) int {
	_, partly := errors.AsType[partlyError](err)
	_, violated := errors.AsType[violationError](err)
	switch {
	case err == nil:
		return codeDone
	case !a.begun:
		return codeUsage
	case errors.Is(err, errUnsure):
		return codeUnsure
	case partly:
		return codeFailed
	case violated:
		return codeViolated
	case notAuthorized(err):
		return codeNotAuthorized
	case errors.Is(err, errPending), errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return codeTimedOut
	}
	return codeFailed
}

func notAuthorized(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok { // kgo and kadm have no types for it
		err = errors.Join(err, cfgerrors.FromCode(code.Code, ""))
	}
	_, is := errors.AsType[*cfgerrors.AuthorizationError](err)
	return is
}

func isNotSetUp(err error) bool {
	_, is := errors.AsType[*cfgerrors.NotSetUpError](err)
	return is
}
