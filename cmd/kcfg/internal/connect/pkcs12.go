package connect

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

// pkcs12Trusted returns all certificates of a store, which may also contain a private key.
func pkcs12Trusted(store []byte, password string) ([]*x509.Certificate, error) {
	store = ensureMAC(store, password)
	certs, err := pkcs12.DecodeTrustStore(store, password)
	if err == nil {
		return certs, nil
	}
	_, first, rest, chainErr := pkcs12.DecodeChain(store, password)
	if chainErr == nil {
		return append(rest, first), nil
	}
	if _, hasKeys := errors.AsType[pkcs12.NotImplementedError](err); hasKeys {
		err = chainErr
	}
	return nil, fmt.Errorf("unable to read the store as PEM, DER, JKS or PKCS12: %w", err)
}

// pkcs12KeyPairs returns the private key and its chain. keytool writes entries in the order of
// their creation, so unrelated trusted certificates can precede or follow the chain.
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
	leaf := slices.IndexFunc(certs, func(cert *x509.Certificate) bool { return matchesKey(cert, key) })
	if leaf < 0 {
		return nil, errors.New("no certificate in the PKCS12 store matches its private key")
	}
	pair := tls.Certificate{PrivateKey: key}
	chain := []*x509.Certificate{certs[leaf]}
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
