package connect

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"
)

func isJKS(store []byte) bool { return bytes.HasPrefix(store, []byte{0xfe, 0xed, 0xfe, 0xed}) }

// loadJKS parses a store. As in Java, an empty password skips the integrity check.
func loadJKS(data []byte, password string) (keystore.KeyStore, error) {
	store := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	err := store.Load(bytes.NewReader(data), latin1(password))
	switch {
	case err == nil:
	case err.Error() != "got invalid digest": // Load checks the digest last, and has no sentinel error for it
		return store, errors.New("the JKS store is truncated or corrupt")
	case password != "":
		return store, errors.New("the JKS store failed its integrity check; check the store password")
	}
	return store, nil
}

// latin1 encodes a password for package keystore, which treats each byte as one Java character.
// A JKS password therefore works only if all of its characters are in Latin-1.
func latin1(password string) []byte {
	encoded, err := charmap.ISO8859_1.NewEncoder().Bytes([]byte(password))
	if err != nil {
		return []byte(password)
	}
	return encoded
}

// jksTrustedCerts returns the certificates that Java trusts: all certificate entries, and the leaf of each
// key entry.
func jksTrustedCerts(data []byte, password string) ([]*x509.Certificate, error) {
	store, err := loadJKS(data, password)
	if err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	for _, alias := range store.Aliases() {
		var der []byte
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			der = entry.Certificate.Content
		}
		if chain, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			der = chain[0].Content
		}
		// Copies of Java's cacerts can contain old roots that Go cannot parse.
		if cert, err := x509.ParseCertificate(der); err == nil {
			certs = append(certs, cert)
		}
	}
	if len(certs) == 0 {
		return nil, errors.New("the JKS store contains no usable certificate")
	}
	return certs, nil
}

// jksKeyPairs returns all key entries. The TLS handshake selects the first that the server accepts.
func jksKeyPairs(data []byte, storePassword, keyPassword string) ([]tls.Certificate, error) {
	store, err := loadJKS(data, storePassword)
	if err != nil {
		return nil, err
	}
	var pairs []tls.Certificate
	for _, alias := range store.Aliases() {
		if !store.IsPrivateKeyEntry(alias) {
			continue
		}
		entry, err := store.GetPrivateKeyEntry(alias, latin1(keyPassword))
		if err != nil {
			return nil, errKeyPassword
		}
		key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey)
		if err != nil || len(entry.CertificateChain) == 0 {
			return nil, errors.New("each JKS key entry must contain an RSA, ECDSA or Ed25519 key and a certificate")
		}
		pair := tls.Certificate{PrivateKey: key}
		for _, cert := range entry.CertificateChain {
			pair.Certificate = append(pair.Certificate, cert.Content)
		}
		pairs = append(pairs, pair)
	}
	return pairs, nil
}
