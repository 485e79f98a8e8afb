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

// Servers is an authority that signs certificates of TLS servers, and nothing else.
type Servers struct{ ca *pair }

// NewServers makes an authority with a key of its own, valid from an hour before now
// for ten years.
func NewServers(name string, now time.Time) (*Servers, error) {
	ca, err := newAuthority(name, ECDSA, now.UTC().Truncate(time.Second))
	if err != nil {
		return nil, fmt.Errorf("making the certificate authority %s: %w", name, err)
	}
	return &Servers{ca}, nil
}

// Certificate is the authority as PEM, without its key.
func (s *Servers) Certificate() []byte { return certPEM(s.ca.cert) }

// For signs a certificate, with a new key, of the server that has a name or an address;
// it is valid as long as the authority.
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
	made, err := sign(s.ca, ECDSA, template, now)
	if err != nil {
		return nil, fmt.Errorf("signing a certificate of %s: %w", host, err)
	}
	return &tls.Certificate{Certificate: [][]byte{made.cert.Raw}, PrivateKey: made.key, Leaf: made.cert}, nil
}

// Encode writes the authority, its key included, as ReadServers reads it.
func (s *Servers) Encode() ([]byte, error) {
	key, err := keyPEM(s.ca.key)
	if err != nil {
		return nil, fmt.Errorf("encoding the key of an authority: %w", err)
	}
	return append(s.Certificate(), key...), nil
}

// ReadServers reads what Encode wrote.
func ReadServers(text []byte) (*Servers, error) {
	read, err := tls.X509KeyPair(text, text)
	if err != nil {
		return nil, fmt.Errorf("reading an authority: %w", err)
	}
	key, ok := read.PrivateKey.(crypto.Signer)
	if !ok || !read.Leaf.IsCA {
		return nil, fmt.Errorf("reading an authority: %s is none of kluster's", read.Leaf.Subject.CommonName)
	}
	return &Servers{&pair{cert: read.Leaf, key: key}}, nil
}
