package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// problem is an ongoing failure, which the web UI shows as a banner.
type problem struct {
	Text   string    // the cause and the next step, for an operator
	Since  time.Time // the time of the first failed attempt
	Detail string    // the underlying error

	lacksTopic bool   // a topic that "kcfg setup" can create is missing or invisible
	prefix     string // of that topic
}

// afterRead returns the problem that remains after an attempt to read subject, or nil if the attempt
// succeeded. p is the previous problem, if any, whose start time is kept.
func (p *problem) afterRead(err error, subject string, now time.Time) *problem {
	if err == nil {
		return nil
	}
	if p != nil {
		now = p.Since
	}
	detail, _, _ := strings.Cut(err.Error(), "\n")
	return &problem{Text: explain(err, subject), Since: now, Detail: detail, lacksTopic: lacksTopic(err)}
}

// lacksTopic reports whether a read has failed for want of a topic that "kcfg setup" can create.
func lacksTopic(err error) bool {
	isNotSetUp := hasErrorType[*cfgerrors.NotSetUpError](err) || errors.Is(err, cfgerrors.ErrUnsupported)
	return isNotSetUp && !control.IsIllegalPrefix(err)
}

// forPrefix returns the problem as one of the topics with a prefix. Errors and advice know only the plain commands, which
// would act on other topics. isOnly is set if no other prefix is served.
func (p *problem) forPrefix(prefix string, isOnly bool) *problem {
	named := *p
	named.prefix = prefix
	switch {
	case prefix != "":
		named.Text = "Topics prefix " + strconv.Quote(prefix) + ": " + output.OnlyPrefix(prefix).Complete(p.Text)
		named.Detail = output.OnlyPrefix(prefix).Complete(p.Detail)
	case !isOnly:
		named.Text = "Topics without a prefix: " + p.Text
	}
	return &named
}

func (p *problem) String() string {
	return fmt.Sprintf("Since %s: %s (%s)", p.Since.UTC().Format(time.RFC3339), p.Text, p.Detail)
}

func hasErrorType[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// explain turns an error from reading subject into a message that gives the cause and the next step.
func explain(err error, subject string) string {
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok {
		err = shards.Errs[0].Err
	}
	op, isNet := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "Authentication to the brokers failed. Check that they still accept kcfg's credentials; kcfg reloads its files automatically."
	case hasErrorType[*connect.CredentialsError](err):
		return "kcfg cannot obtain a token or key to authenticate with. Check the credentials provider."
	case hasErrorType[*tls.CertificateVerificationError](err) || isNet && op.Op == "remote error":
		return "A certificate has expired or is not trusted. Check the broker, client and CA certificates; kcfg reloads its files automatically."
	case errors.Is(err, cfgerrors.ErrUnsupported):
		return `The kcfg topics are not set up. Run "kcfg setup" to create them, but clients then drop every override that was set over the RPCs.`
	case control.IsIllegalPrefix(err):
		return "The topics prefix makes a topic name illegal. Restart kcfg serve with a corrected --topics-prefix."
	case hasErrorType[*cfgerrors.NotSetUpError](err):
		return `The kcfg topics are not set up, or access to them is denied. Run "kcfg setup" on a new cluster, or check the ACLs. ` +
			`If overrides were lost, run "kcfg restore FILE" first.`
	case hasErrorType[*cfgerrors.AuthorizationError](err) || hasErrorType[*kadm.AuthError](err):
		return "kcfg is not authorized to read " + subject + ". To grant the required ACLs, see kcfg acls --help."
	case errors.Is(err, control.ErrNoBroker) && connect.Unreachable(err):
		return "No broker can be reached. kcfg keeps trying."
	case isNet && op.Addr != nil:
		return "The broker at " + op.Addr.String() + " cannot be reached. kcfg keeps trying."
	case errors.Is(err, io.EOF) || hasErrorType[*kgo.ErrFirstReadEOF](err):
		return "A broker closed the connection. If the broker is not shutting down, check the TLS and SASL settings."
	case errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.CoordinatorNotAvailable):
		return "A broker is down. kcfg cannot read " + subject + " until another broker takes over."
	case errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, kerr.UnknownLeaderEpoch):
		return "A partition has a new leader, and not every broker knows that yet. kcfg keeps trying."
	case errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded):
		return "Requests are timing out. Check the broker load and whether a quota throttles kcfg."
	}
	return "kcfg cannot read " + subject + "."
}
