package connect

// Package pkcs12 implements the ciphers that Java uses for keys and stores, but it only decrypts
// a complete PKCS12 container (PFX, RFC 7292) with a MAC. This file builds such containers in memory.

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"

	"software.sslmate.com/src/go-pkcs12"
)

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

// typed is the layout that ContentInfo, SafeBag and CertBag share.
type typed[T any] struct {
	Type  asn1.ObjectIdentifier
	Value T `asn1:"tag:0,explicit"`
}

// decryptPKCS8 returns the unencrypted form of a PKCS8 key. The container requires a certificate.
func decryptPKCS8(encrypted, cert []byte, password string) ([]byte, error) {
	keyBag := sequence{oidEncryptedKeyBag, asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: encrypted}}
	certBag := typed[typed[[]byte]]{oidCertBag, typed[[]byte]{oidX509, cert}}
	bags, err := asn1.Marshal(sequence{keyBag, certBag})
	if err != nil {
		return nil, err
	}
	contents, err := asn1.Marshal(sequence{typed[[]byte]{oidData, bags}})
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
		Contents typed[[]byte]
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
	return asn1.Marshal(sequence{version, typed[[]byte]{oidData, contents}, macData})
}
