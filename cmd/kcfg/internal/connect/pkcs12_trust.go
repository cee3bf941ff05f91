package connect

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des" //nolint:gosec // only decrypts the certificates of old stores
	"crypto/pbkdf2"
	"crypto/sha1" //nolint:gosec // as above
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"hash"
	"slices"
	"unicode/utf16"
)

// Package pkcs12 does not tell which certificates are marked as trusted if the store also contains a key.
// This file decrypts the certificates a second time to read those marks.

var (
	oidTrustedKeyUsage = asn1.ObjectIdentifier{2, 16, 840, 1, 113894, 746875, 1, 1}

	errPKCS12Cipher = errors.New("unable to decrypt the certificates of the PKCS12 store; convert it with keytool -importkeystore")
)

type bagAttribute struct {
	Type   asn1.ObjectIdentifier
	Values asn1.RawValue
}

type safeBag struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue  `asn1:"tag:0,explicit"`
	Attributes []bagAttribute `asn1:"set,optional"`
}

// markedCerts returns the certificates that keytool lists as trustedCertEntry. Package pkcs12 must have
// accepted the store and the password, which verifies the MAC and the ciphers' parameters.
func markedCerts(store []byte, password string) ([]*x509.Certificate, error) {
	var pfx struct {
		Version  int
		Contents typedValue[[]byte]
	}
	if _, err := asn1.Unmarshal(store, &pfx); err != nil {
		return nil, err
	}
	var parts []typedValue[asn1.RawValue]
	if _, err := asn1.Unmarshal(pfx.Contents.Value, &parts); err != nil {
		return nil, err
	}
	isMark := func(a bagAttribute) bool { return a.Type.Equal(oidTrustedKeyUsage) }
	var certs []*x509.Certificate
	for _, part := range parts {
		bags, err := readBags(part, password)
		if err != nil {
			return nil, err
		}
		for _, bag := range bags {
			if !bag.Type.Equal(oidCertBag) || !slices.ContainsFunc(bag.Attributes, isMark) {
				continue
			}
			var der typedValue[[]byte]
			if _, err := asn1.Unmarshal(bag.Value.Bytes, &der); err != nil {
				return nil, err
			}
			cert, err := x509.ParseCertificate(der.Value)
			if err != nil {
				return nil, err
			}
			certs = append(certs, cert)
		}
	}
	return certs, nil
}

// readBags returns the bags in one part of a store, which is either plain data or encrypted data.
func readBags(part typedValue[asn1.RawValue], password string) (bags []safeBag, err error) {
	if part.Type.Equal(oidData) {
		var data []byte
		if _, err := asn1.Unmarshal(part.Value.Bytes, &data); err != nil {
			return nil, err
		}
		_, err = asn1.Unmarshal(data, &bags)
		return bags, err
	}
	var encrypted struct {
		Version int
		Content struct {
			Type      asn1.ObjectIdentifier
			Algorithm pkix.AlgorithmIdentifier
			Data      []byte `asn1:"tag:0"`
		}
	}
	if _, err := asn1.Unmarshal(part.Value.Bytes, &encrypted); err != nil {
		return nil, err
	}
	newDecrypter := legacyDecrypter
	if encrypted.Content.Algorithm.Algorithm.String() == "1.2.840.113549.1.5.13" {
		newDecrypter = pbes2Decrypter
	}
	decrypter, err := newDecrypter(encrypted.Content.Algorithm, password)
	data := encrypted.Content.Data
	if err != nil || len(data)%decrypter.BlockSize() != 0 {
		return nil, errPKCS12Cipher
	}
	decrypter.CryptBlocks(data, data)
	if _, err := asn1.Unmarshal(data, &bags); err != nil { // the padding remains as trailing data
		return nil, errPKCS12Cipher
	}
	return bags, nil
}

// pbes2Decrypter implements PBES2 (RFC 8018) with AES, the default of current versions of Java and OpenSSL.
func pbes2Decrypter(algorithm pkix.AlgorithmIdentifier, password string) (cipher.BlockMode, error) {
	var params struct {
		Derivation struct {
			Type   asn1.ObjectIdentifier
			Params struct {
				Salt       []byte
				Iterations int
				KeySize    int                      `asn1:"optional"`
				Hash       pkix.AlgorithmIdentifier `asn1:"optional"`
			}
		}
		Cipher struct {
			Type asn1.ObjectIdentifier
			IV   []byte
		}
	}
	if _, err := asn1.Unmarshal(algorithm.Parameters.FullBytes, &params); err != nil {
		return nil, err
	}
	derivation := params.Derivation.Params
	newHash := map[string]func() hash.Hash{
		"": sha1.New, "1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.9": sha256.New, "1.2.840.113549.2.11": sha512.New,
	}[derivation.Hash.Algorithm.String()]
	keySize := map[string]int{
		"2.16.840.1.101.3.4.1.2": 16, "2.16.840.1.101.3.4.1.22": 24, "2.16.840.1.101.3.4.1.42": 32,
	}[params.Cipher.Type.String()]
	if newHash == nil || keySize == 0 || len(params.Cipher.IV) != aes.BlockSize {
		return nil, errPKCS12Cipher
	}
	key, err := pbkdf2.Key(newHash, password, derivation.Salt, derivation.Iterations, keySize)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewCBCDecrypter(block, params.Cipher.IV), nil
}

// legacyDecrypter implements the ciphers of RFC 7292, appendix C, which older versions use.
func legacyDecrypter(algorithm pkix.AlgorithmIdentifier, password string) (cipher.BlockMode, error) {
	var params struct {
		Salt       []byte
		Iterations int
	}
	_, err := asn1.Unmarshal(algorithm.Parameters.FullBytes, &params)
	if err != nil {
		return nil, err
	}
	const forKey, forIV = 1, 2
	derive := func(purpose byte, size int) []byte {
		return legacyKey(purpose, password, params.Salt, params.Iterations, size)
	}
	var block cipher.Block
	switch algorithm.Algorithm.String() {
	case "1.2.840.113549.1.12.1.3":
		block, err = des.NewTripleDESCipher(derive(forKey, 24)) //nolint:gosec // see the import
	case "1.2.840.113549.1.12.1.5":
		block = newRC2(derive(forKey, 16))
	case "1.2.840.113549.1.12.1.6":
		block = newRC2(derive(forKey, 5))
	default:
		err = errPKCS12Cipher
	}
	if err != nil {
		return nil, err
	}
	return cipher.NewCBCDecrypter(block, derive(forIV, block.BlockSize())), nil
}

// legacyKey derives a key or an IV with SHA-1, as in RFC 7292, appendix B.2.
func legacyKey(purpose byte, password string, salt []byte, iterations, size int) []byte {
	const blockSize = sha1.BlockSize
	fillBlocks := func(b []byte) []byte {
		return bytes.Repeat(b, blockSize)[:(len(b)+blockSize-1)/blockSize*blockSize]
	}
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		encoded = binary.BigEndian.AppendUint16(encoded, unit)
	}
	input := slices.Concat(fillBlocks([]byte{purpose}), fillBlocks(salt), fillBlocks(encoded))
	var key []byte
	for len(key) < size {
		sum := sha1.Sum(input) //nolint:gosec // see the import
		for range iterations - 1 {
			sum = sha1.Sum(sum[:]) //nolint:gosec // see the import
		}
		key = append(key, sum[:]...)
		for block := range slices.Chunk(input[blockSize:], blockSize) {
			carry := 1
			for i := blockSize - 1; i >= 0; i-- {
				carry += int(block[i]) + int(sum[i%len(sum)])
				block[i] = byte(carry)
				carry >>= 8
			}
		}
	}
	return key[:size]
}
