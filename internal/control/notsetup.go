package control

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// These are the next steps that errors suggest. If the overrides topic was lost, running setup would make
// clients drop their overrides, so restore is suggested first.
const (
	runSetup       = "run kcfg setup"
	restoreOrSetup = "run kcfg restore FILE to recover lost overrides, or run kcfg setup to start without any"
	startOver      = "delete it, which loses its history, then " + restoreOrSetup
)

const (
	notFound       = "not found or not authorized"
	illegalPrefix  = "the topics prefix makes its name illegal"
	recreated      = "it was recreated after setup"
	recreatedEmpty = recreated + ", and has no overrides"
)

// notSetUpError keeps the cause apart from the advice, because reports carry only the cause. topic is empty for the RPCs.
func notSetUpError(topic, cause string, advice ...string) *cfgerrors.NotSetUpError {
	return &cfgerrors.NotSetUpError{Topic: topic, Cause: cause, Reason: strings.Join(append([]string{cause}, advice...), "; ")}
}

// missingError is the notSetUpError for a topic or an RPC that the brokers do not list.
func missingError(topic, cause string, advice ...string) error {
	err := notSetUpError(topic, cause, advice...)
	err.Missing = true
	return err
}

func missingTopicError(topic, advice string) error {
	return cmp.Or(CheckTopicNames(topic), missingError(topic, notFound, "check your ACLs and topics prefix, or "+advice))
}

// otherClusterError explains an overrides topic that has only the headers of other clusters. The topic may be intact, if
// its leader's address leads to another cluster. A running mirror would fill the topic again after its deletion.
func otherClusterError(topic string) error {
	return notSetUpError(topic, "it was set up for another cluster",
		"if the topic is mirrored, exclude it from the mirror first",
		"check that its leader's address in advertised.listeners leads to this cluster",
		"only if the topic still has this error, "+startOver, "FILE must be this cluster's own export")
}

// CheckTopicNames returns a *cfgerrors.NotSetUpError if the topics prefix makes one of the names illegal in Kafka.
// Neither setup nor an ACL can help then. Some brokers for tests accept any name, so use the result only to explain why
// a topic is missing.
func CheckTopicNames(names ...string) error {
	const (
		maxLength = 249
		legal     = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	)
	for _, name := range names {
		switch {
		case strings.TrimLeft(name, legal) != "":
			return missingError(name, illegalPrefix, "use only ASCII letters, digits, '.', '_' and '-' in the prefix")
		case len(name) > maxLength:
			return missingError(name, illegalPrefix, fmt.Sprintf("use a prefix of at most %d characters", maxLength-len(DefaultNames("").Overrides)))
		}
	}
	return nil
}

// IsIllegalPrefix reports whether err is a result of CheckTopicNames.
func IsIllegalPrefix(err error) bool {
	notSetUp, ok := errors.AsType[*cfgerrors.NotSetUpError](err)
	return ok && notSetUp.Cause == illegalPrefix
}

// IsRecreated reports whether err says that the overrides topic holds the records of an earlier topic of that name.
func IsRecreated(err error) bool {
	notSetUp, ok := errors.AsType[*cfgerrors.NotSetUpError](err)
	return ok && notSetUp.Cause == recreated
}

// HasLostOverrides reports whether err says that the overrides topic is missing, or that a setup would leave it without
// the overrides that it had.
func HasLostOverrides(err error) bool {
	notSetUp, ok := errors.AsType[*cfgerrors.NotSetUpError](err)
	return ok && (notSetUp.Missing || notSetUp.NoHeader || notSetUp.Cause == recreatedEmpty)
}
