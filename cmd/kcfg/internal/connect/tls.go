package connect

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

// tlsConfig returns what the properties say of TLS. Versions are 1.2 and 1.3, as in Kafka.
func tlsConfig(p map[string]string) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	var err error
	if cfg.RootCAs, err = trusted(p); err != nil {
		return nil, fmt.Errorf("ssl.truststore: %w", err)
	}
	if cfg.Certificates, err = certificates(p); err != nil {
		return nil, fmt.Errorf("ssl.keystore: %w", err)
	}
	algorithm, set := p["ssl.endpoint.identification.algorithm"]
	switch {
	case set && algorithm == "":
		anyName(cfg)
	case set && !strings.EqualFold(algorithm, "https"):
		return nil, errors.New("ssl.endpoint.identification.algorithm: it must be https or empty")
	}
	return cfg, nil
}

// anyName has the brokers' certificates verified but for the names in them.
func anyName(cfg *tls.Config) {
	cfg.InsecureSkipVerify = true // VerifyConnection does it
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		opts := x509.VerifyOptions{Roots: cfg.RootCAs, Intermediates: x509.NewCertPool()}
		for _, c := range state.PeerCertificates[1:] {
			opts.Intermediates.AddCert(c)
		}
		_, err := state.PeerCertificates[0].Verify(opts)
		return err
	}
}

// trusted returns the certificates of the trust store, nil for the system's.
func trusted(p map[string]string) (*x509.CertPool, error) {
	store, isPEM, err := storeOf(p["ssl.truststore.certificates"], p["ssl.truststore.location"])
	if err != nil || store == nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if isPEM {
		if !pool.AppendCertsFromPEM(store) {
			return nil, errors.New("it has no certificate")
		}
		return pool, nil
	}
	certs, err := pkcs12.DecodeTrustStore(store, p["ssl.truststore.password"])
	for _, c := range certs {
		pool.AddCert(c)
	}
	if err != nil {
		return nil, fmt.Errorf("it is neither PEM nor DER, nor PKCS12 with this password: %w", err)
	}
	return pool, nil
}

// certificates returns the client's own certificate, if it has one.
func certificates(p map[string]string) ([]tls.Certificate, error) {
	store, isPEM, err := storeOf(p["ssl.keystore.certificate.chain"]+p["ssl.keystore.key"], p["ssl.keystore.location"])
	if err != nil || store == nil {
		return nil, err
	}
	if isPEM {
		if bytes.Contains(store, []byte("BEGIN ENCRYPTED PRIVATE KEY")) || bytes.Contains(store, []byte("4,ENCRYPTED")) {
			return nil, errors.New("the private key is encrypted, which is supported in PKCS12 only: convert it with openssl pkcs12 -export -in FILE -out FILE.p12")
		}
		cert, err := tls.X509KeyPair(store, store)
		return []tls.Certificate{cert}, err
	}
	key, leaf, chain, err := pkcs12.DecodeChain(store, p["ssl.keystore.password"])
	if err != nil {
		return nil, err
	}
	cert := tls.Certificate{PrivateKey: key, Leaf: leaf, Certificate: [][]byte{leaf.Raw}}
	for _, c := range chain {
		cert.Certificate = append(cert.Certificate, c.Raw)
	}
	return []tls.Certificate{cert}, nil
}

// boundary is that of a block of PEM. In a value of several lines that end in backslashes,
// nothing separates it from the rest.
var boundary = regexp.MustCompile(`-----(BEGIN|END) [A-Z0-9 ]+-----`)

// storeOf returns the text, or else the file, as PEM or PKCS12; nil if there is neither.
// Its type is seen in it.
func storeOf(text, path string) (store []byte, isPEM bool, err error) {
	store = []byte(text)
	if text == "" {
		if path == "" {
			return nil, false, nil
		}
		if store, err = readStore(path); err != nil {
			return nil, false, err
		}
	}
	if bytes.HasPrefix(store, []byte{0xfe, 0xed, 0xfe, 0xed}) {
		return nil, false, fmt.Errorf("%q is a JKS store, which is not supported: convert it with keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype PKCS12", path)
	}
	if isPEM = text != "" || boundary.Match(store); isPEM {
		store = boundary.ReplaceAll(store, []byte("\n$0\n"))
	}
	return store, isPEM, nil
}

// readStore returns a file of certificates or keys. It makes PEM of DER.
func readStore(path string) ([]byte, error) {
	b, err := textfile.Bytes(path, textfile.Small)
	switch text, _ := textfile.Decode(b); {
	case err != nil:
		return nil, err
	case strings.TrimSpace(text) == "":
		return nil, fmt.Errorf("%q is empty", path)
	case boundary.MatchString(text):
		return []byte(text), nil
	}
	if certs, err := x509.ParseCertificates(b); err == nil {
		var all []byte
		for _, c := range certs {
			all = append(all, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
		}
		return all, nil
	}
	_, notPKCS8 := x509.ParsePKCS8PrivateKey(b)
	_, notPKCS1 := x509.ParsePKCS1PrivateKey(b)
	if _, notEC := x509.ParseECPrivateKey(b); notPKCS8 == nil || notPKCS1 == nil || notEC == nil {
		b = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: b}) // crypto/tls tries each form
	}
	return b, nil
}

// KeyPair reads the files of a certificate and its key.
func KeyPair(cert, key string) ([]tls.Certificate, error) {
	chain, err := readStore(cert)
	private, keyErr := readStore(key)
	if err := cmp.Or(err, keyErr); err != nil {
		return nil, err
	}
	return certificates(map[string]string{"ssl.keystore.key": string(chain) + string(private)})
}

// Trusted reads a file of certificates.
func Trusted(path string) (*x509.CertPool, error) {
	return trusted(map[string]string{"ssl.truststore.location": path})
}
