// Package pki generates, in memory, the keys and certificates that nodes need before they first
// start: the CAs, the service account key, and client certificates for the kubelets and the
// administrator. Subjects, usages and validity periods match kubeadm's, so kubeadm uses these CAs
// to sign the remaining certificates, and can later check and renew all of them.
//
// The service account key is RSA, as in kubeadm, because workloads see the algorithm in their
// tokens.
package pki

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// backdate is subtracted from each certificate's start time, in case the clock of a node or
	// client is behind the host's clock.
	backdate = time.Hour
	// caValidity and leafValidity match kubeadm's defaults.
	caValidity   = 10 * 365 * 24 * time.Hour
	leafValidity = 365 * 24 * time.Hour
)

// Dir is kubeadm's certificate directory on a node.
const Dir = "/etc/kubernetes/pki"

// CAs holds a cluster's CAs and service account key in memory. The keys are only persisted on
// control plane nodes.
type CAs struct {
	cluster, etcd, frontProxy *pair
	serviceAccount            crypto.Signer
	now                       time.Time
}

// Shared lists the files in Dir that are the same on all control plane nodes. Workers only have
// ca.crt.
var Shared = []string{
	"ca.crt", "ca.key", "etcd/ca.crt", "etcd/ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.key", "sa.pub",
}

// New generates the CAs and the service account key for a new cluster. The CAs are backdated by an
// hour and valid for ten years. To use existing certificates and keys instead, pass their contents
// in the "given" map, keyed by file name, such as "ca.crt".
func New(now time.Time, given map[string][]byte, caKeys KeyType) (*CAs, error) {
	a := &CAs{now: now.UTC().Truncate(time.Second)}
	for _, ca := range []struct {
		name, file string
		to         **pair
	}{
		{"kubernetes", "ca", &a.cluster},
		{"etcd-ca", "etcd/ca", &a.etcd},
		{"front-proxy-ca", "front-proxy-ca", &a.frontProxy},
	} {
		var err error
		*ca.to, err = providedCA(given, ca.file)
		if *ca.to == nil && err == nil {
			*ca.to, err = newCA(ca.name, caKeys, a.now)
		}
		if err != nil {
			return nil, fmt.Errorf("creating CA %s: %w", ca.name, err)
		}
	}
	var err error
	if a.serviceAccount, err = serviceAccountKey(given); err != nil {
		return nil, fmt.Errorf("creating service account key: %w", err)
	}
	return a, nil
}

// providedCA returns the CA that the user supplied, or nil.
func providedCA(given map[string][]byte, file string) (*pair, error) {
	certificate, key := given[file+".crt"], given[file+".key"]
	switch {
	case certificate == nil && key == nil:
		return nil, nil
	case certificate == nil || key == nil:
		return nil, fmt.Errorf("%s/%s.crt and .key must be provided together", Dir, file)
	}
	ca, err := readCA(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("loading %s/%s.crt and .key: %w", Dir, file, err)
	}
	return ca, nil
}

func serviceAccountKey(given map[string][]byte) (crypto.Signer, error) {
	switch {
	case given["sa.key"] != nil:
		key, err := readKey(given["sa.key"])
		if err != nil {
			return nil, fmt.Errorf("loading %s/sa.key: %w", Dir, err)
		}
		return key, nil
	case given["sa.pub"] != nil:
		return nil, errors.New(Dir + "/sa.pub was provided without sa.key")
	}
	return NewServiceAccountKey()
}

// NewServiceAccountKey generates the service account key. Only tests replace it.
var NewServiceAccountKey KeyType = RSA

// CACertificate returns the PEM-encoded cluster CA certificate.
func (a *CAs) CACertificate() []byte { return certPEM(a.cluster.cert) }

// ControlPlaneFiles returns the CA certificates and keys, and the service account key pair. Every
// control plane node needs them for kubeadm's init, join, upgrade and certificate renewal.
func (a *CAs) ControlPlaneFiles() ([]nodespec.File, error) {
	var files []nodespec.File
	for _, f := range []struct {
		name string
		ca   *pair
	}{{"ca", a.cluster}, {"etcd/ca", a.etcd}, {"front-proxy-ca", a.frontProxy}} {
		key, err := keyPEM(f.ca.key)
		if err != nil {
			return nil, fmt.Errorf("encoding key for %s: %w", f.name, err)
		}
		files = append(files, cert(f.name+".crt", certPEM(f.ca.cert)), secret(f.name+".key", key))
	}
	key, err := keyPEM(a.serviceAccount)
	if err != nil {
		return nil, fmt.Errorf("encoding the service account key: %w", err)
	}
	pub, err := x509.MarshalPKIXPublicKey(a.serviceAccount.Public())
	if err != nil {
		return nil, fmt.Errorf("encoding the service account public key: %w", err)
	}
	return append(files, secret("sa.key", key), secret("sa.pub", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: pub}))), nil
}

// WorkerFiles returns the only PKI file that a worker needs, the cluster CA certificate.
func (a *CAs) WorkerFiles() []nodespec.File {
	return []nodespec.File{cert("ca.crt", a.CACertificate())}
}

func cert(name string, text []byte) nodespec.File {
	return nodespec.File{Path: Dir + "/" + name, Mode: 0o644, Data: text}
}

func secret(name string, text []byte) nodespec.File {
	return nodespec.File{Path: Dir + "/" + name, Mode: 0o600, Data: text}
}
