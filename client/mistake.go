package client

import (
	"crypto/tls"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/panics"
)

// conflicts returns the ways in which a client's kgo options keep o from doing what it says. unsupported is the result
// of the self-test.
func (o *options) conflicts(cl *kgo.Client, unsupported error) (errs []error) {
	acks := kgox.Option[kgo.Acks](cl, kgo.RequiredAcks)
	isBelowMin := acks == kgo.NoAck() && o.Limits.MinAcks != string(NoAck) || acks == kgo.LeaderAck() && o.Limits.MinAcks == string(AllISRAcks)
	if o.hasOwnMinAcks && isBelowMin {
		errs = append(errs, errtext.Errorf("MinAcks(%q) limits only overrides, and kgo.RequiredAcks is weaker; raise kgo.RequiredAcks, or lower MinAcks", o.Limits.MinAcks))
	}
	if unsupported != nil && mayRaiseAcks(cl, o.AcceptedKeys) {
		errs = append(errs, errtext.Errorf("this client would send acks=1 in spite of an override, because franz-go has not passed the self-test: %w; "+
			"use another version of kcfg or franz-go, set acks=all with kgo.RequiredAcks, or pass client.AcceptOverrides() without keys "+
			"to only report. After a timeout, retry", unsupported))
	}
	if o.User == "" && len(o.AcceptedKeys) > 0 && o.Transport != TransportRPC && hidesUser(cl) {
		errs = append(errs, errtext.Errorf("%w to the name that your ACLs use (only SASL PLAIN and SCRAM reveal it), "+
			`or pass Principal("ANONYMOUS") if the client uses TLS without a certificate or SASL. Otherwise, `+
			"pass client.AcceptOverrides() without keys to only report, or select client.TransportRPC if your brokers have the RPCs", cfgerrors.ErrNoUser))
	}
	return errs
}

// mayRaiseAcks reports whether operators may rely on an override to keep the client's records safe.
func mayRaiseAcks(cl *kgo.Client, acceptedKeys []string) bool {
	return kgox.Option[kgo.Acks](cl, kgo.RequiredAcks) == kgo.LeaderAck() && slices.Contains(acceptedKeys, dynconfig.Acks)
}

// sendsUser reports whether a client has a SASL mechanism that reveals its user.
func sendsUser(cl *kgo.Client) (sends bool) {
	defer panics.Handler(func(*panics.Error) { sends = true }).Recover("the SASL mechanism", nil) // the first sync reports that panic
	return slices.ContainsFunc(kgox.Option[[]sasl.Mechanism](cl, kgo.SASL), func(m sasl.Mechanism) bool { return control.RevealsUser(m.Name()) })
}

// hidesUser reports whether the options show that a client authenticates in a way that does not reveal its user.
func hidesUser(cl *kgo.Client) bool {
	if len(kgox.Option[[]sasl.Mechanism](cl, kgo.SASL)) > 0 {
		return !sendsUser(cl)
	}
	if kgox.SameCode(kgox.Option[kgox.DialFunc](cl, kgo.Dialer), new(tls.Dialer).DialContext) {
		return true // its configuration, and so any certificate, is out of reach
	}
	secure := kgox.Option[*tls.Config](cl, kgo.DialTLSConfig)
	return secure != nil && (len(secure.Certificates) > 0 || secure.GetClientCertificate != nil)
}

// logMistake logs a mistake that no call can return, once for each Reporter or Plugin. kgo has no logger by default,
// and then the mistake goes to slog.
func (h *baseHook) logMistake(cl *kgo.Client, level kgo.LogLevel, msg string, errs ...error) {
	err := errtext.Public(errors.Join(errs...))
	if _, isLogged := h.loggedMistakes.LoadOrStore(msg+err.Error(), true); isLogged {
		return
	}
	h.opts.LoggerFor(cl).OrSlog().Log(level, msg, "err", err)
}
