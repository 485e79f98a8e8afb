package pki

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// kubeletDir is where a kubelet keeps and rotates its certificates.
	kubeletDir = "/var/lib/kubelet/pki"
	// KubeletClientPEM is a symlink to the kubelet's current client certificate and key.
	// kubelet.conf refers to this path.
	KubeletClientPEM = kubeletDir + "/kubelet-client-current.pem"
	// KubeletServingCert is the kubelet's serving certificate. The kubelet generates a self-signed
	// one if the file is missing.
	KubeletServingCert = kubeletDir + "/kubelet.crt"
	// KubeletServingKey is the key for KubeletServingCert.
	KubeletServingKey = kubeletDir + "/kubelet.key"
	// APIServerCert is kube-apiserver's serving certificate.
	APIServerCert = Dir + "/apiserver.crt"
)

// KubeletFiles returns a node's client certificate and key in the layout that the kubelet uses: a
// timestamped file, and a symlink to it at KubeletClientPEM. A regular file in place of the symlink
// would permanently break certificate rotation.
func (a *CAs) KubeletFiles(node string) ([]nodespec.File, error) {
	c, err := a.leaf("system:node:"+node, "system:nodes", x509.ExtKeyUsageClientAuth, &x509.Certificate{})
	if err != nil {
		return nil, fmt.Errorf("creating kubelet client certificate for %s: %w", node, err)
	}
	dated := kubeletDir + "/kubelet-client-" + a.now.Format("2006-01-02-15-04-05") + ".pem"
	return []nodespec.File{
		{Path: dated, Mode: 0o600, Data: slices.Concat(c.Certificate, c.Key)},
		{Path: KubeletClientPEM, Mode: 0o777, Link: dated},
	}, nil
}

// KubeletServingFiles returns a kubelet's serving certificate and key. Unlike the kubelet's default
// self-signed certificate, this certificate can be verified with the cluster CA. Its subject is the
// same as in the kubelet's own CSRs.
func (a *CAs) KubeletServingFiles(node string, addrs []netip.Addr) ([]nodespec.File, error) {
	template := &x509.Certificate{DNSNames: []string{node}}
	for _, addr := range addrs {
		template.IPAddresses = append(template.IPAddresses, addr.AsSlice())
	}
	c, err := a.leaf("system:node:"+node, "system:nodes", x509.ExtKeyUsageServerAuth, template)
	if err != nil {
		return nil, fmt.Errorf("creating kubelet serving certificate for %s: %w", node, err)
	}
	return []nodespec.File{
		{Path: KubeletServingCert, Mode: 0o644, Data: c.Certificate},
		{Path: KubeletServingKey, Mode: 0o600, Data: c.Key},
	}, nil
}

// Credentials are a PEM-encoded certificate and key.
type Credentials struct{ Certificate, Key []byte }

// SuperAdmin issues a system:masters certificate, like the one in kubeadm's super-admin.conf. The
// certificate works before any RBAC roles exist. It cannot be revoked, so kluster uses it only
// during cluster creation and never stores it.
func (a *CAs) SuperAdmin() (Credentials, error) {
	c, err := a.leaf("kubernetes-super-admin", "system:masters", x509.ExtKeyUsageClientAuth, &x509.Certificate{})
	if err != nil {
		return Credentials{}, fmt.Errorf("creating super-admin certificate: %w", err)
	}
	return c, nil
}

// leaf issues a leaf certificate from the template c, with kubeadm's default validity period.
func (a *CAs) leaf(user, group string, usage x509.ExtKeyUsage, c *x509.Certificate) (Credentials, error) {
	c.Subject = pkix.Name{CommonName: user, Organization: []string{group}}
	c.KeyUsage, c.ExtKeyUsage = x509.KeyUsageKeyEncipherment|x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{usage}
	c.NotAfter = a.now.Add(leafValidity)
	signed, err := sign(a.cluster, ECDSA, c, a.now)
	if err != nil {
		return Credentials{}, err
	}
	key, err := keyPEM(signed.key)
	return Credentials{Certificate: certPEM(signed.cert), Key: key}, err
}

// NewRequest returns a PEM-encoded private key and CSR for a client certificate with the given user
// and groups. The signer never sees the key.
func NewRequest(user string, groups []string) (request, key []byte, err error) {
	k, err := ECDSA()
	if err != nil {
		return nil, nil, fmt.Errorf("generating key for %s: %w", user, err)
	}
	template := &x509.CertificateRequest{Subject: pkix.Name{CommonName: user, Organization: groups}}
	der, err := x509.CreateCertificateRequest(rand.Reader, template, k)
	if err != nil {
		return nil, nil, fmt.Errorf("creating certificate request for %s: %w", user, err)
	}
	if key, err = keyPEM(k); err != nil {
		return nil, nil, fmt.Errorf("encoding key for %s: %w", user, err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), key, nil
}
