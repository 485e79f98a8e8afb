package pki

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"

	certutil "k8s.io/client-go/util/cert"
)

// WithAddresses signs a server's certificate again, so that it is also valid for addrs. The key and the expiry
// stay the same. It returns nil if the certificate has all of the addresses.
func (a *CAs) WithAddresses(certificate []byte, addrs []netip.Addr) ([]byte, error) {
	chain, err := certutil.ParseCertsPEM(certificate)
	if err != nil {
		return nil, fmt.Errorf("parsing the certificate: %w", err)
	}
	c := chain[0]
	if err := c.CheckSignatureFrom(a.cluster.cert); err != nil {
		return nil, fmt.Errorf("the certificate is not from the cluster's CA: %w", err)
	}

	had := len(c.IPAddresses)
	for _, addr := range addrs {
		if c.VerifyHostname(addr.String()) != nil {
			c.IPAddresses = append(c.IPAddresses, addr.AsSlice())
		}
	}
	if len(c.IPAddresses) == had {
		return nil, nil
	}

	c.SerialNumber = nil // for a random one
	der, err := x509.CreateCertificate(rand.Reader, c, a.cluster.cert, c.PublicKey, a.cluster.key)
	if err != nil {
		return nil, fmt.Errorf("signing the certificate: %w", err)
	}
	_, issuers := pem.Decode(certificate)
	return append(certPEM(&x509.Certificate{Raw: der}), issuers...), nil
}
