package pki

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/nodespec"
)

const (
	// kubeletDir is where a kubelet keeps and rotates its certificates.
	kubeletDir = "/var/lib/kubelet/pki"
	// KubeletClientPEM is what a kubelet.conf points at: a link to the newest
	// certificate and key.
	KubeletClientPEM = kubeletDir + "/kubelet-client-current.pem"
	// KubeletServingCert is what a kubelet serves with. It signs its own if the file is missing.
	KubeletServingCert = kubeletDir + "/kubelet.crt"
	// KubeletServingKey is its key.
	KubeletServingKey = kubeletDir + "/kubelet.key"
	// APIServerCert is a control plane's serving certificate.
	APIServerCert = Dir + "/apiserver.crt"
)

// KubeletFiles are node's client certificate and key as the kubelet itself
// stores them: a dated file, and KubeletClientPEM as a link to it. A plain file
// there would stop the rotation for good.
func (a *Authority) KubeletFiles(node string) ([]nodespec.File, error) {
	c, err := a.leaf("system:node:"+node, "system:nodes", x509.ExtKeyUsageClientAuth, &x509.Certificate{})
	if err != nil {
		return nil, fmt.Errorf("making the kubelet certificate of %s: %w", node, err)
	}
	dated := kubeletDir + "/kubelet-client-" + a.now.Format("2006-01-02-15-04-05") + ".pem"
	return []nodespec.File{
		{Path: dated, Mode: 0o600, Data: slices.Concat(c.Certificate, c.Key)},
		{Path: KubeletClientPEM, Mode: 0o777, Link: dated},
	}, nil
}

// KubeletServingFiles are the certificate and key that a node's kubelet serves with.
// They lie where a kubelet looks before it makes itself a certificate that nobody can
// check, so that whoever trusts the cluster's authority can ask it for what it knows.
// Names and groups are those of certificates that kubelets ask the cluster for.
func (a *Authority) KubeletServingFiles(node string, addrs []netip.Addr) ([]nodespec.File, error) {
	template := &x509.Certificate{DNSNames: []string{node}}
	for _, addr := range addrs {
		template.IPAddresses = append(template.IPAddresses, addr.AsSlice())
	}
	c, err := a.leaf("system:node:"+node, "system:nodes", x509.ExtKeyUsageServerAuth, template)
	if err != nil {
		return nil, fmt.Errorf("making the serving certificate of the kubelet of %s: %w", node, err)
	}
	return []nodespec.File{
		{Path: KubeletServingCert, Mode: 0o644, Data: c.Certificate},
		{Path: KubeletServingKey, Mode: 0o600, Data: c.Key},
	}, nil
}

// Credentials are a certificate and its key, as PEM.
type Credentials struct{ Certificate, Key []byte }

// SuperAdmin makes a certificate that an API server obeys from its first moment,
// before there are roles, as kubeadm's super-admin.conf holds one. It is for the
// create itself and is kept nowhere: nothing could ever take it back.
func (a *Authority) SuperAdmin() (Credentials, error) {
	c, err := a.leaf("kubernetes-super-admin", "system:masters", x509.ExtKeyUsageClientAuth, &x509.Certificate{})
	if err != nil {
		return Credentials{}, fmt.Errorf("making the administrator's certificate: %w", err)
	}
	return c, nil
}

// leaf signs a certificate with kubeadm's validity; c has the names of a server.
func (a *Authority) leaf(user, group string, usage x509.ExtKeyUsage, c *x509.Certificate) (Credentials, error) {
	c.Subject = pkix.Name{CommonName: user, Organization: []string{group}}
	c.KeyUsage, c.ExtKeyUsage = x509.KeyUsageKeyEncipherment|x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{usage}
	c.NotAfter = a.now.Add(leafValidity)
	made, err := sign(a.cluster, ECDSA, c, a.now)
	if err != nil {
		return Credentials{}, err
	}
	key, err := keyPEM(made.key)
	return Credentials{Certificate: certPEM(made.cert), Key: key}, err
}

// NewRequest makes a key, and asks with it for a client certificate of a user in some
// groups: both as PEM. Whoever signs the request never sees the key.
func NewRequest(user string, groups []string) (request, key []byte, err error) {
	k, err := ECDSA()
	if err != nil {
		return nil, nil, fmt.Errorf("making a key for %s: %w", user, err)
	}
	template := &x509.CertificateRequest{Subject: pkix.Name{CommonName: user, Organization: groups}}
	der, err := x509.CreateCertificateRequest(rand.Reader, template, k)
	if err != nil {
		return nil, nil, fmt.Errorf("asking for a certificate of %s: %w", user, err)
	}
	if key, err = keyPEM(k); err != nil {
		return nil, nil, fmt.Errorf("encoding the key of %s: %w", user, err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), key, nil
}
