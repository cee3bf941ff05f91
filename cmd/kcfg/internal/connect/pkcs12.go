package connect

import (
	"bytes"
	"crypto"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

// pkcs12TrustedCerts returns the certificates that Java trusts: those that are marked as trusted, and the
// certificate of the private key, but not its issuers.
// To use a key store as a trust store too, import the CA's certificate with "keytool -importcert", which marks it.
func pkcs12TrustedCerts(store []byte, password string) ([]*x509.Certificate, error) {
	store = ensureMAC(store, password)
	certs, err := pkcs12.DecodeTrustStore(store, password)
	if err == nil {
		return certs, nil
	}
	key, first, rest, chainErr := pkcs12.DecodeChain(store, password)
	if chainErr == nil {
		leaves := slices.DeleteFunc(append(rest, first), func(cert *x509.Certificate) bool { return !matchesKey(cert, key) })
		marked, err := markedCerts(store, password)
		return append(marked, leaves...), err
	}
	if _, hasKeys := errors.AsType[pkcs12.NotImplementedError](err); hasKeys {
		err = chainErr
	}
	return nil, fmt.Errorf("unable to read the store as PEM, DER, JKS or PKCS12: %w", err)
}

// pkcs12KeyPairs returns the private key and its chain. keytool writes entries in the order of
// their creation, so unrelated trusted certificates can precede or follow the chain.
//
// Package pkcs12 reads a store only if it has at most one private key, and that key is encrypted with the store password.
func pkcs12KeyPairs(store []byte, password string) ([]tls.Certificate, error) {
	store = ensureMAC(store, password)
	key, first, rest, err := pkcs12.DecodeChain(store, password)
	if err != nil {
		if _, trustErr := pkcs12.DecodeTrustStore(store, password); trustErr == nil {
			return nil, nil // Java accepts a key store without a key
		}
		return nil, err
	}
	certs := slices.Insert(rest, 0, first)
	leafIndex := slices.IndexFunc(certs, func(cert *x509.Certificate) bool { return matchesKey(cert, key) })
	if leafIndex < 0 {
		return nil, errors.New("no certificate in the PKCS12 store matches its private key")
	}
	pair := tls.Certificate{PrivateKey: key}
	// Build the chain from the leaf by appending the issuers of each certificate in it.
	chain := []*x509.Certificate{certs[leafIndex]}
	for i := 0; i < len(chain); i++ {
		pair.Certificate = append(pair.Certificate, chain[i].Raw)
		for _, cert := range certs {
			if bytes.Equal(cert.RawSubject, chain[i].RawIssuer) && !slices.ContainsFunc(chain, cert.Equal) {
				chain = append(chain, cert)
			}
		}
	}
	return []tls.Certificate{pair}, nil
}

func matchesKey(cert *x509.Certificate, key crypto.PrivateKey) bool {
	signer, canSign := key.(crypto.Signer)
	public, canCompare := cert.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return canSign && canCompare && public.Equal(signer.Public())
}

// Package pkcs12 implements the ciphers that Java uses for keys and stores, but it only decrypts a complete
// PKCS12 container (PFX, RFC 7292) with a MAC. The rest of this file builds such containers in memory.

var (
	oidData            = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}
	oidEncryptedKeyBag = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 2}
	oidCertBag         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 3}
	oidX509            = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 22, 1}
	oidPBKDF2          = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}
	oidPBMAC1          = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 14}
	oidHMACSHA256      = asn1.ObjectIdentifier{1, 2, 840, 113549, 2, 9}
)

// sequence is marshaled as an ASN.1 SEQUENCE.
type sequence []any

// typedValue is the ASN.1 layout that ContentInfo, SafeBag and CertBag share.
type typedValue[T any] struct {
	Type  asn1.ObjectIdentifier
	Value T `asn1:"tag:0,explicit"`
}

// decryptPKCS8 decrypts a PKCS8 key by wrapping it in a PKCS12 container, which must also hold a certificate.
func decryptPKCS8(encrypted, cert []byte, password string) ([]byte, error) {
	keyBag := sequence{oidEncryptedKeyBag, asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: encrypted}}
	certBag := typedValue[typedValue[[]byte]]{oidCertBag, typedValue[[]byte]{oidX509, cert}}
	bags, err := asn1.Marshal(sequence{keyBag, certBag})
	if err != nil {
		return nil, err
	}
	contents, err := asn1.Marshal(sequence{typedValue[[]byte]{oidData, bags}})
	if err != nil {
		return nil, err
	}
	store, err := newPFX(contents, password)
	if err != nil {
		return nil, err
	}
	key, _, err := pkcs12.Decode(store, password)
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKCS8PrivateKey(key)
}

// ensureMAC adds a MAC to a store that was created without one. It returns any other input
// unchanged, so an existing MAC is always verified.
func ensureMAC(store []byte, password string) []byte {
	var pfx struct {
		Version  int
		Contents typedValue[[]byte]
		MAC      asn1.RawValue `asn1:"optional"`
	}
	_, err := asn1.Unmarshal(store, &pfx)
	if err != nil || len(pfx.MAC.FullBytes) > 0 {
		return store
	}
	withMAC, err := newPFX(pfx.Contents.Value, password)
	if err != nil {
		return store
	}
	return withMAC
}

// newPFX wraps contents with a PBMAC1 (RFC 9579). The result is never stored, so the MAC's
// parameters need not be strong.
func newPFX(contents []byte, password string) ([]byte, error) {
	const version, iterations = 3, 1
	salt := make([]byte, 16)
	key, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write(contents)
	hash := sequence{oidHMACSHA256}
	derivation := sequence{oidPBKDF2, sequence{salt, iterations, sha256.Size, hash}}
	algorithm := sequence{oidPBMAC1, sequence{derivation, hash}}
	macData := sequence{sequence{algorithm, mac.Sum(nil)}, salt}
	return asn1.Marshal(sequence{version, typedValue[[]byte]{oidData, contents}, macData})
}
