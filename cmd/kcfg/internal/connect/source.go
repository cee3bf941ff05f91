package connect

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// sources says where each key was set: by a flag, or in a line of --command-config.
type sources map[string]string

func sourcesOf(file map[string]textfile.Property) sources {
	s := make(sources)
	for key, p := range file {
		s[key] = fmt.Sprintf("--command-config: line %d: %s", p.Line, key)
	}
	return s
}

// locate replaces the key at the start of a message with its source.
func (s sources) locate(message string) string {
	key := errtext.KeyStart(message)
	if source, ok := s[key]; ok {
		return source + message[len(key):]
	}
	return "--command-config: " + message
}

// locatingMechanism adds the source to the errors that arise only when a token or key is needed.
type locatingMechanism struct {
	sasl.Mechanism
	sources sources
}

// Authenticate implements sasl.Mechanism.
func (m locatingMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	session, first, err := m.Mechanism.Authenticate(ctx, host)
	if e, ok := errors.AsType[*CredentialsError](err); ok {
		err = &CredentialsError{Rejected: e.Rejected, text: m.sources.locate(e.text)}
	}
	return session, first, err
}
