package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"time"

	"k8s.io/client-go/util/keyutil"
)

// pair is a certificate and its key. A user-supplied key may use any algorithm.
type pair struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// newCA creates a self-signed CA, as kubeadm does.
func newCA(name string, newKey KeyType, now time.Time) (*pair, error) {
	return sign(nil, newKey, &x509.Certificate{
		Subject:  pkix.Name{CommonName: name},
		DNSNames: []string{name},
		NotAfter: now.Add(caValidity),
		KeyUsage: x509.KeyUsageKeyEncipherment | x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		IsCA:     true,
	}, now)
}

// sign generates a key and issues a certificate for it from the template c. If ca is nil,
// the certificate is self-signed.
func sign(ca *pair, newKey KeyType, c *x509.Certificate, now time.Time) (*pair, error) {
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	if ca == nil {
		ca = &pair{c, key}
	}
	c.NotBefore, c.BasicConstraintsValid = now.Add(-backdate), true
	der, err := x509.CreateCertificate(rand.Reader, c, ca.cert, key.Public(), ca.key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &pair{cert, key}, err
}

// KeyType is a function that generates a private key. The RSA and ECDSA functions are KeyTypes.
type KeyType func() (crypto.Signer, error)

// RSA generates a key of kubeadm's default type.
func RSA() (crypto.Signer, error) { return rsa.GenerateKey(rand.Reader, 2048) }

// ECDSA generates a P-256 key, which is much faster than RSA. Kubelets use this type for their
// client certificates.
func ECDSA() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

func certPEM(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

// keyPEM encodes a key as kubeadm does.
func keyPEM(k crypto.Signer) ([]byte, error) { return keyutil.MarshalPrivateKeyToPEM(k) }
