package change

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// ErrUnreliablePlan stops a change that skips the prompt when its plan is based on incomplete or outdated
// data.
var ErrUnreliablePlan = errors.New("nothing was changed")

// CountError returns the error of a command that cannot count the clients for --max-clients because of err. Only an
// error that may be transient gets the status that tells a script to run the command again.
func CountError(err error) error {
	err = fmt.Errorf("cannot count all clients for --max-clients: %w", err)
	switch {
	case IsNotAuthorized(err):
		return fmt.Errorf("nothing was changed: %w", err)
	case isNotSetUp(err), errors.Is(err, ErrNoReportsTopic), errors.Is(err, cfgerrors.ErrUnsupported):
		// The cause advises setup, which must not precede a restore, and which an emergency cannot wait for.
		return fmt.Errorf("nothing was changed: %w; to proceed without a limit, remove --max-clients", err)
	}
	return fmt.Errorf("%w: %w", ErrUnreliablePlan, err)
}

// IsNotAuthorized reports whether err is an authentication or authorization failure.
func IsNotAuthorized(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok { // kgo and kadm return only the error code
		err = errors.Join(err, cfgerrors.FromCode(code.Code, ""))
	}
	if credentials, ok := errors.AsType[*connect.CredentialsError](err); ok && credentials.Rejected {
		return true
	}
	_, ok := errors.AsType[*cfgerrors.AuthorizationError](err)
	return ok
}

// WithReportsOnlyHint adds the next step to the error of a cluster that cannot store overrides.
func WithReportsOnlyHint(err error) error {
	if errors.Is(err, admin.ErrNoOverrides) {
		return fmt.Errorf(`%w; run "kcfg setup --reports-only" to use reports without overrides`, err)
	}
	return err
}

func isNotSetUp(err error) bool {
	_, ok := errors.AsType[*cfgerrors.NotSetUpError](err)
	return ok
}
