package connect

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Renewing is Options for a command that runs for long: each new connection reads the files again.
// That needs regular files, since a pipe can be read only once.
func (f *Flags) Renewing() ([]kgo.Opt, error) {
	l, err := f.login()
	f.report(l.warnings)
	if err != nil || slices.ContainsFunc([]string{f.config, f.ca, f.cert, f.key, f.passwordFile}, isPipe) {
		return l.opts(), err
	}
	r := &renewer{flags: f, last: l}
	opts := []kgo.Opt{kgo.SeedBrokers(l.seeds...)}
	if l.tls != nil {
		opts = append(opts, kgo.Dialer(r.dial))
	}
	if l.sasl != nil {
		r.name, opts = l.sasl.Name(), append(opts, kgo.SASL(r))
	}
	return opts, nil
}

func isPipe(path string) bool {
	info, err := os.Stat(path)
	return path == "-" || err == nil && !info.Mode().IsRegular()
}

// renewer is a dialer and a SASL mechanism with the credentials that the files have now.
type renewer struct {
	flags *Flags
	name  string // of the mechanism

	mu   sync.Mutex
	last login
}

// current returns the login of the files. While they are half written or ask for another protocol,
// the last one stays.
func (r *renewer) current() login {
	r.mu.Lock()
	defer r.mu.Unlock()
	l, err := r.flags.login()
	differs := func(key string) bool { return l.properties[key] != r.last.properties[key] }
	if err != nil || differs("security.protocol") || differs("sasl.mechanism") {
		return r.last
	}
	if maps.Equal(l.properties, r.last.properties) {
		l.sasl = r.last.sasl // it may have a token
	}
	r.last = l
	return l
}

func (r *renewer) dial(ctx context.Context, network, host string) (net.Conn, error) {
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: 10 * time.Second}, Config: r.current().tls}
	return d.DialContext(ctx, network, host)
}

// Name returns the name of the mechanism.
func (r *renewer) Name() string { return r.name }

// Authenticate begins an authentication.
func (r *renewer) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	return r.current().sasl.Authenticate(ctx, host)
}
