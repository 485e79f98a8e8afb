package pki

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"time"
)

// Servers is a CA that signs only TLS server certificates.
type Servers struct{ ca *pair }

// NewServers generates a CA that is backdated by an hour and valid for ten years.
func NewServers(name string, now time.Time) (*Servers, error) {
	ca, err := newCA(name, ECDSA, now.UTC().Truncate(time.Second))
	if err != nil {
		return nil, fmt.Errorf("creating CA %s: %w", name, err)
	}
	return &Servers{ca}, nil
}

// Certificate returns the PEM-encoded CA certificate.
func (s *Servers) Certificate() []byte { return certPEM(s.ca.cert) }

// For issues a server certificate and a new key for the given hostname or IP address. The
// certificate expires when the CA does.
func (s *Servers) For(host string, now time.Time) (*tls.Certificate, error) {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: host},
		NotAfter:    s.ca.cert.NotAfter,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if addr := net.ParseIP(host); addr != nil {
		template.IPAddresses = []net.IP{addr}
	} else {
		template.DNSNames = []string{host}
	}
	signed, err := sign(s.ca, ECDSA, template, now)
	if err != nil {
		return nil, fmt.Errorf("signing certificate for %s: %w", host, err)
	}
	return &tls.Certificate{Certificate: [][]byte{signed.cert.Raw}, PrivateKey: signed.key, Leaf: signed.cert}, nil
}

// Encode returns the CA certificate and key in the format that ReadServers expects.
func (s *Servers) Encode() ([]byte, error) {
	key, err := keyPEM(s.ca.key)
	if err != nil {
		return nil, fmt.Errorf("encoding CA key: %w", err)
	}
	return append(s.Certificate(), key...), nil
}

// ReadServers parses the output of Encode.
func ReadServers(text []byte) (*Servers, error) {
	read, err := tls.X509KeyPair(text, text)
	if err != nil {
		return nil, fmt.Errorf("loading CA: %w", err)
	}
	key, ok := read.PrivateKey.(crypto.Signer)
	if !ok || !read.Leaf.IsCA {
		return nil, fmt.Errorf("loading CA: %s is not a kluster CA", read.Leaf.Subject.CommonName)
	}
	return &Servers{&pair{cert: read.Leaf, key: key}}, nil
}
