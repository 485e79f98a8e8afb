package pki

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"k8s.io/client-go/util/keyutil"
)

// Read loads an existing cluster's CA from its PEM-encoded certificate and key. The result can sign
// certificates, but lacks the other CAs and the service account key.
func Read(certificate, key []byte, now time.Time) (*CAs, error) {
	ca, err := readCA(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("loading cluster CA: %w", err)
	}
	return &CAs{cluster: ca, now: now.UTC().Truncate(time.Second)}, nil
}

// NotAfter returns the expiry time of the cluster CA.
func (a *CAs) NotAfter() time.Time { return a.cluster.cert.NotAfter }

func readCA(certificate, key []byte) (*pair, error) {
	block, _ := pem.Decode(certificate)
	if block == nil {
		return nil, errors.New("the certificate is not PEM-encoded")
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("parsing certificate: %w", err)
	}
	own, err := readKey(key)
	if err != nil {
		return nil, err
	}
	if public, ok := own.Public().(interface{ Equal(x crypto.PublicKey) bool }); !ok || !public.Equal(cert.PublicKey) {
		return nil, errors.New("the private key does not match the certificate")
	}
	return &pair{cert: cert, key: own}, nil
}

// readKey parses a private key in any format that Kubernetes accepts.
func readKey(text []byte) (crypto.Signer, error) {
	key, err := keyutil.ParsePrivateKeyPEM(text)
	if err != nil {
		return nil, fmt.Errorf("parsing private key: %w", err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("unsupported private key type %T", key)
	}
	return signer, nil
}
