package control

import (
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// These are the next steps that errors suggest. If the overrides topic was lost, running setup would make
// clients drop their overrides, so restore is suggested first.
const (
	runSetup       = "run kcfg setup"
	restoreOrSetup = "run kcfg restore FILE to recover lost overrides, or run kcfg setup to start without any"
)

// otherClusterReason explains an overrides topic that has only the headers of other clusters. startOver is the
// advice to delete the topic, which a running mirror would fill again.
func otherClusterReason(startOver string) string {
	return "it was set up for another cluster; if the topic is mirrored, exclude it from the mirror first" + startOver +
		"; FILE must be this cluster's own export"
}

func missingTopicError(topic, advice string) error {
	return &cfgerrors.NotSetUpError{Topic: topic, Reason: "not found or not authorized; check your ACLs and topics prefix, or " + advice, Missing: true}
}
