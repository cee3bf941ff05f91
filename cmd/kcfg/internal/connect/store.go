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

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

// loadTrustStore returns the certificates of the trust store. It returns nil, which selects the system's CAs,
// if no trust store is configured.
func loadTrustStore(props map[string]string) (*x509.CertPool, error) {
	store, isPEM, err := storeContent(props["ssl.truststore.certificates"], props["ssl.truststore.location"])
	if err != nil || store == nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if isPEM {
		if !pool.AppendCertsFromPEM(store) {
			return nil, errors.New("no certificate found")
		}
		return pool, nil
	}
	decode := pkcs12TrustedCerts
	if isJKS(store) {
		decode = jksTrustedCerts
	}
	certs, err := decode(store, props["ssl.truststore.password"])
	if err != nil {
		return nil, err
	}
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool, nil
}

// loadKeyStore returns the client's certificates and keys, or nil if no key store is configured.
// For a JKS store, ssl.key.password defaults to the store password.
func loadKeyStore(props map[string]string) ([]tls.Certificate, error) {
	store, isPEM, err := storeContent(props["ssl.keystore.certificate.chain"]+props["ssl.keystore.key"], props["ssl.keystore.location"])
	if err != nil || store == nil {
		return nil, err
	}
	password := props["ssl.keystore.password"]
	switch {
	case isPEM:
		return pemKeyPairs(store, props["ssl.key.password"])
	case isJKS(store):
		return jksKeyPairs(store, password, cmp.Or(props["ssl.key.password"], password))
	}
	return pkcs12KeyPairs(store, password)
}

// pemKeyPairs returns the certificate chain and the private key, which may be encrypted.
func pemKeyPairs(store []byte, password string) ([]tls.Certificate, error) {
	const convertAdvice = `convert it with "openssl pkcs8 -topk8 -v2 aes256 -in FILE -out NEW"`
	if bytes.Contains(store, []byte("4,ENCRYPTED")) {
		return nil, errors.New("the private key is encrypted in OpenSSL's legacy format; " + convertAdvice)
	}
	if !bytes.Contains(store, []byte("BEGIN ENCRYPTED PRIVATE KEY")) {
		cert, err := tls.X509KeyPair(store, store)
		return []tls.Certificate{cert}, err
	}
	if password == "" {
		return nil, errors.New("the private key is encrypted and ssl.key.password is not set")
	}
	encrypted := firstPEMBlock(store, "ENCRYPTED PRIVATE KEY")
	leaf := firstPEMBlock(store, "CERTIFICATE")
	if encrypted == nil || leaf == nil {
		return nil, errors.New("a valid PEM private key and certificate are required")
	}
	key, err := decryptPKCS8(encrypted.Bytes, leaf.Bytes, password)
	if err != nil && strings.Contains(err.Error(), "supported") { // package pkcs12 does not wrap its NotImplementedError here
		return nil, errors.New("the encryption algorithm of the private key is not supported; " + convertAdvice)
	}
	if err != nil {
		return nil, errKeyPassword
	}
	cert, err := tls.X509KeyPair(store, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	return []tls.Certificate{cert}, err
}

var errKeyPassword = errors.New("unable to decrypt the private key; check ssl.key.password")

func firstPEMBlock(text []byte, blockType string) *pem.Block {
	block, rest := pem.Decode(text)
	for block != nil && block.Type != blockType {
		block, rest = pem.Decode(rest)
	}
	return block
}

// pemBoundary matches the BEGIN and END lines of a PEM block. A multi-line properties value loses its line
// breaks, so storeContent must restore them around these lines.
var pemBoundary = regexp.MustCompile(`-----(BEGIN|END) [A-Z0-9 ]+-----`)

// storeContent returns the inline text of a store, or else the content of the file at path, or nil if both
// are empty. The format (PEM, JKS or PKCS12) is detected from the content.
func storeContent(text, path string) (store []byte, isPEM bool, err error) {
	store = []byte(text)
	if text == "" {
		if path == "" {
			return nil, false, nil
		}
		if store, err = readStore(path); err != nil {
			return nil, false, err
		}
	}
	if bytes.HasPrefix(store, []byte{0xce, 0xce, 0xce, 0xce}) {
		return nil, false, errors.New("the file is a JCEKS store, which is not supported: convert it with keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype PKCS12")
	}
	isPEM = text != "" || pemBoundary.Match(store)
	if isPEM {
		store = pemBoundary.ReplaceAll(store, []byte("\n$0\n"))
	}
	return store, isPEM, nil
}

// readStore reads a file of certificates or keys, and converts DER to PEM.
// A private key in DER must be unencrypted, because an encrypted one is not recognized.
func readStore(path string) ([]byte, error) {
	b, err := textfile.Bytes(path, textfile.MaxFileSize)
	switch text := textfile.Decode(b); {
	case err != nil:
		return nil, err
	case strings.TrimSpace(text) == "":
		return nil, errors.New("the file is empty")
	case pemBoundary.MatchString(text):
		return []byte(text), nil
	}
	if certs, err := x509.ParseCertificates(b); err == nil {
		var all []byte
		for _, c := range certs {
			all = append(all, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
		}
		return all, nil
	}
	_, pkcs8Err := x509.ParsePKCS8PrivateKey(b)
	_, pkcs1Err := x509.ParsePKCS1PrivateKey(b)
	_, ecErr := x509.ParseECPrivateKey(b)
	if pkcs8Err == nil || pkcs1Err == nil || ecErr == nil {
		b = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: b}) // crypto/tls tries each form
	}
	return b, nil
}

// KeyPair reads a certificate and its private key from two files.
func KeyPair(cert, key string) ([]tls.Certificate, error) {
	chain, err := readStore(cert)
	if err != nil {
		return nil, fmt.Errorf("the certificate: %w", err)
	}
	privateKey, err := readStore(key)
	if err != nil {
		return nil, fmt.Errorf("the key: %w", err)
	}
	return loadKeyStore(map[string]string{"ssl.keystore.key": string(chain) + string(privateKey)})
}

// ReadCAs reads a file of CA certificates into a pool.
func ReadCAs(path string) (*x509.CertPool, error) {
	return loadTrustStore(map[string]string{"ssl.truststore.location": path})
}
