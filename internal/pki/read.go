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

// Read makes an authority again of the certificate and the key, both PEM, that a control
// plane keeps, to sign for the kubelets of a cluster that there is. It can do nothing
// else.
func Read(certificate, key []byte, now time.Time) (*Authority, error) {
	ca, err := readAuthority(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("the cluster's authority: %w", err)
	}
	return &Authority{cluster: ca, now: now.UTC().Truncate(time.Second)}, nil
}

// NotAfter is when the cluster's CA expires.
func (a *Authority) NotAfter() time.Time { return a.cluster.cert.NotAfter }

func readAuthority(certificate, key []byte) (*pair, error) {
	block, _ := pem.Decode(certificate)
	if block == nil {
		return nil, errors.New("the certificate is not PEM")
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("reading the certificate: %w", err)
	}
	own, err := readKey(key)
	if err != nil {
		return nil, err
	}
	if public, ok := own.Public().(interface{ Equal(x crypto.PublicKey) bool }); !ok || !public.Equal(cert.PublicKey) {
		return nil, errors.New("the key is not that of the certificate")
	}
	return &pair{cert: cert, key: own}, nil
}

// readKey reads a private key in any of the forms that Kubernetes takes.
func readKey(text []byte) (crypto.Signer, error) {
	key, err := keyutil.ParsePrivateKeyPEM(text)
	if err != nil {
		return nil, fmt.Errorf("reading the key: %w", err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T cannot sign", key)
	}
	return signer, nil
}
