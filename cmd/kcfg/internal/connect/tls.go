package connect

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// tlsConfig converts Kafka's ssl properties to a TLS configuration.
func tlsConfig(props map[string]string, warn *warnings) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13}
	restrictVersions(cfg, props, warn)
	if err := restrictCipherSuites(cfg, splitList(props["ssl.cipher.suites"]), warn); err != nil {
		return nil, fmt.Errorf("ssl.cipher.suites: %w", err)
	}
	var err error
	cfg.RootCAs, err = loadTrustStore(props)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", firstSet(props, "ssl.truststore.certificates", "ssl.truststore.location"), err)
	}
	cfg.Certificates, err = loadKeyStore(props)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", firstSet(props, "ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.keystore.location"), err)
	}
	algorithm, isSet := props["ssl.endpoint.identification.algorithm"]
	switch {
	case isSet && algorithm == "":
		skipHostnameVerification(cfg)
	case isSet && !strings.EqualFold(algorithm, "https"):
		return nil, errors.New("ssl.endpoint.identification.algorithm: must be https or empty")
	}
	return cfg, nil
}

// firstSet returns the first of the keys that has a value. One of them must have one.
func firstSet(props map[string]string, keys ...string) string {
	return keys[slices.IndexFunc(keys, func(key string) bool { return props[key] != "" })]
}

// restrictVersions applies ssl.enabled.protocols and ssl.protocol, which sets the highest version.
func restrictVersions(cfg *tls.Config, props map[string]string, warn *warnings) {
	enabled := splitList(props["ssl.enabled.protocols"])
	tls12 := slices.Contains(enabled, "TLSv1.2")
	tls13 := slices.Contains(enabled, "TLSv1.3")
	switch {
	case len(enabled) == 0, tls12 && tls13:
	case tls12:
		cfg.MaxVersion = tls.VersionTLS12
	case tls13:
		cfg.MinVersion = tls.VersionTLS13
	default:
		warn.add("ssl.enabled.protocols", "is ignored; kcfg supports only TLS 1.2 and 1.3")
	}
	protocol := strings.ToUpper(props["ssl.protocol"])
	switch {
	case slices.Contains([]string{"", "SSL", "TLS", "TLSV1.3"}, protocol):
	case protocol == "TLSV1.2" && cfg.MinVersion == tls.VersionTLS12:
		cfg.MaxVersion = tls.VersionTLS12
	default:
		warn.add("ssl.protocol", "is ignored because that version is unsupported or not in ssl.enabled.protocols")
	}
}

// restrictCipherSuites enables the named suites and disables each TLS version that has none of them.
func restrictCipherSuites(cfg *tls.Config, names []string, warn *warnings) error {
	if len(names) == 0 {
		return nil
	}
	var listed13, omitted13 bool
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		listed := slices.Contains(names, suite.Name)
		switch {
		case strings.Contains(suite.Name, "_RC4_"), strings.Contains(suite.Name, "_3DES_"): // Java disables these too
		case slices.Contains(suite.SupportedVersions, tls.VersionTLS13):
			listed13 = listed13 || listed
			omitted13 = omitted13 || !listed
		case listed:
			cfg.CipherSuites = append(cfg.CipherSuites, suite.ID)
		}
	}
	if !listed13 {
		cfg.MaxVersion = tls.VersionTLS12
	}
	if len(cfg.CipherSuites) == 0 {
		cfg.MinVersion = tls.VersionTLS13
	}
	if cfg.MinVersion > cfg.MaxVersion {
		return errors.New("no listed suite is supported with the enabled TLS versions; add an AES-GCM suite or check ssl.enabled.protocols")
	}
	if omitted13 && cfg.MaxVersion == tls.VersionTLS13 {
		warn.add("ssl.cipher.suites", "cannot restrict TLS 1.3; the server may choose any TLS 1.3 suite")
	}
	return nil
}

// skipHostnameVerification makes cfg verify the server's certificate chain, but not its host name.
func skipHostnameVerification(cfg *tls.Config) {
	cfg.InsecureSkipVerify = true // VerifyConnection verifies the chain instead
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		opts := x509.VerifyOptions{Roots: cfg.RootCAs, Intermediates: x509.NewCertPool()}
		for _, c := range state.PeerCertificates[1:] {
			opts.Intermediates.AddCert(c)
		}
		if _, err := state.PeerCertificates[0].Verify(opts); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
}
