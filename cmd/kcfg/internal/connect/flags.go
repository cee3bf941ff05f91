// Package connect builds connection and authentication options from flags and from the
// properties file that Kafka's tools read. An unsupported security setting causes an error or a
// warning that names the key. Neither contains a password.
package connect

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

// Flags are the flags that name a cluster and a login.
type Flags struct {
	servers, config               string
	tls                           bool
	ca, cert, key                 string
	user, passwordFile, mechanism string

	// Warn, if set, is called by Options and Renewing for each setting that is not honored.
	Warn func(format string, args ...any)
}

// AddFlags defines the flags.
func AddFlags(fs *pflag.FlagSet) *Flags {
	f := new(Flags)
	fs.StringVar(&f.servers, "bootstrap-server", "", "comma-separated `host:port` addresses of brokers (default localhost:9092)")
	fs.StringVar(&f.config, "command-config", "", "read connection settings from this Kafka properties `file`; flags take precedence")
	fs.BoolVar(&f.tls, "tls", false, "connect with TLS")
	fs.StringVar(&f.ca, "tls-ca", "", "trust the CAs in this PEM or DER `file` instead of the system CAs")
	fs.StringVar(&f.cert, "tls-cert", "", "authenticate with the certificate in this PEM or DER `file`")
	fs.StringVar(&f.key, "tls-key", "", "PEM or DER `file` with the private key for --tls-cert")
	fs.StringVar(&f.user, "sasl-user", "", "SASL user `name`")
	fs.StringVar(&f.passwordFile, "sasl-password-file", "", "read the SASL password from this `file`; - for standard input")
	fs.StringVar(&f.mechanism, "sasl-mechanism", "", "SASL `mechanism`: "+allMechanisms()+" (default "+scram256+")")
	return f
}

// Options returns what a kgo client needs to connect.
func (f *Flags) Options() ([]kgo.Opt, error) {
	l, err := f.login()
	f.report(l.warnings)
	return l.opts(), err
}

func (f *Flags) report(all warnings) {
	if f.Warn == nil {
		return
	}
	for _, warning := range all {
		f.Warn("warning: --command-config: %s", warning)
	}
}

// login is how to reach a cluster and log in.
type login struct {
	properties map[string]string // that it was made of
	warnings   warnings
	seeds      []string
	tls        *tls.Config    // nil for none
	sasl       sasl.Mechanism // nil for none
}

func (l login) opts() []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(l.seeds...)}
	if l.tls != nil {
		opts = append(opts, kgo.DialTLSConfig(l.tls))
	}
	if l.sasl != nil {
		opts = append(opts, kgo.SASL(l.sasl))
	}
	return opts
}

// login reads the files that the flags name.
func (f *Flags) login() (l login, err error) {
	p := make(map[string]string)
	if f.config != "" {
		if p, err = textfile.ReadProperties(f.config); err != nil {
			return l, fmt.Errorf("--command-config: %w", err)
		}
	}
	// Resolve first, so that a password from a flag is never treated as a variable.
	p, err = resolveVariables(p, &l.warnings)
	if err != nil {
		return l, fmt.Errorf("--command-config: %w", err)
	}
	if err := f.overlay(p); err != nil {
		return l, err
	}
	l, err = loginOf(p, l.warnings)
	if err != nil && f.config != "" {
		err = fmt.Errorf("--command-config: %w", err)
	}
	return l, err
}

// The values of security.protocol.
const (
	plaintext     = "PLAINTEXT"
	ssl           = "SSL"
	saslPlaintext = "SASL_PLAINTEXT"
	saslSSL       = "SASL_SSL"
)

// overlay puts into properties what the flags say.
func (f *Flags) overlay(p map[string]string) error {
	if f.servers != "" {
		p["bootstrap.servers"] = f.servers
	}
	if f.ca != "" {
		drop(p, "ssl.truststore.")
		p["ssl.truststore.location"] = f.ca
	}
	if (f.cert == "") != (f.key == "") {
		return errors.New("--tls-cert and --tls-key must be used together")
	}
	if f.cert != "" {
		drop(p, "ssl.keystore.")
		for key, path := range map[string]string{"ssl.keystore.certificate.chain": f.cert, "ssl.keystore.key": f.key} {
			text, err := readStore(path)
			if err != nil {
				return err
			}
			p[key] = string(text)
		}
	}
	if err := f.overlayLogin(p); err != nil {
		return err
	}
	protocol := strings.ToUpper(p["security.protocol"])
	withTLS := f.tls || f.ca != "" || f.cert != "" || f.mechanism == mskIAM
	withSASL := f.user != "" || f.mechanism != "" && !slices.Contains(Mechanisms(), f.mechanism)
	switch {
	case withTLS && (withSASL || protocol == saslPlaintext), withSASL && protocol == ssl:
		protocol = saslSSL
	case withTLS && protocol != saslSSL:
		protocol = ssl
	case withSASL && protocol != saslSSL:
		protocol = saslPlaintext
	}
	p["security.protocol"] = protocol
	return nil
}

func drop(p map[string]string, prefix string) {
	maps.DeleteFunc(p, func(key, _ string) bool { return strings.HasPrefix(key, prefix) })
}

// listener is what brokers write before an address, as in PLAINTEXT://host:9092. Clients ignore it.
var listener = regexp.MustCompile(`[\w-]+://`)

func loginOf(p map[string]string, earlier warnings) (l login, err error) {
	l.warnings = earlier
	if err := checkKeys(p, &l.warnings); err != nil {
		return l, err
	}
	l.properties = p
	if l.seeds = strings.FieldsFunc(listener.ReplaceAllString(p["bootstrap.servers"], ""), func(r rune) bool { return r == ',' || r == ' ' }); len(l.seeds) == 0 {
		l.seeds = []string{"localhost:9092"}
	}
	protocol := p["security.protocol"]
	if !slices.Contains([]string{"", plaintext, ssl, saslPlaintext, saslSSL}, protocol) {
		return l, fmt.Errorf("security.protocol: must be %s, %s, %s or %s", plaintext, ssl, saslPlaintext, saslSSL)
	}
	if protocol == ssl || protocol == saslSSL {
		if l.tls, err = tlsConfig(p, &l.warnings); err != nil {
			return l, err
		}
	}
	if protocol == saslPlaintext || protocol == saslSSL {
		if l.sasl, err = mechanism(p, &l.warnings); err != nil {
			return l, err
		}
	}
	if err := kgo.ValidateOpts(l.opts()...); err != nil {
		return l, fmt.Errorf("the address of a broker must be host:port: %w", err)
	}
	return l, nil
}
