// Package pki makes, in memory, the keys and certificates that a cluster's nodes
// need before their first start: the certificate authorities and the service
// account key, a client certificate for every kubelet, and one for the
// administrator. Subjects, usages and validity are kubeadm's own, so that kubeadm
// takes the authorities for its own, signs the rest with them in the node, and
// can check and renew all of it later.
//
// The service account key is RSA, as kubeadm's is: workloads see the algorithm in their tokens.
package pki

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/nodespec"
)

const (
	// backdate allows for nodes and clients whose clock is behind the host's.
	backdate = time.Hour
	// caValidity and leafValidity are kubeadm's.
	caValidity   = 10 * 365 * 24 * time.Hour
	leafValidity = 365 * 24 * time.Hour
)

// Dir is kubeadm's folder of certificates in a node.
const Dir = "/etc/kubernetes/pki"

// Authority signs what belongs to one cluster. It lives in memory alone: the
// keys' only other home is the file systems of the control planes.
type Authority struct {
	cluster, etcd, frontProxy *pair
	serviceAccount            crypto.Signer
	now                       time.Time
}

// Shared are the files of Dir that all control planes have in common; of these workers have
// the first.
var Shared = []string{
	"ca.crt", "ca.key", "etcd/ca.crt", "etcd/ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.key", "sa.pub",
}

// New makes the authorities and the service account key of a new cluster, valid
// from an hour before now for ten years. What the user gives of Shared is used instead.
func New(now time.Time, given map[string][]byte, caKeys KeyType) (*Authority, error) {
	a := &Authority{now: now.UTC().Truncate(time.Second)}
	for _, ca := range []struct {
		name, file string
		to         **pair
	}{
		{"kubernetes", "ca", &a.cluster},
		{"etcd-ca", "etcd/ca", &a.etcd},
		{"front-proxy-ca", "front-proxy-ca", &a.frontProxy},
	} {
		var err error
		if *ca.to, err = givenAuthority(given, ca.file); *ca.to == nil && err == nil {
			*ca.to, err = newAuthority(ca.name, caKeys, a.now)
		}
		if err != nil {
			return nil, fmt.Errorf("making the certificate authority %s: %w", ca.name, err)
		}
	}
	var err error
	if a.serviceAccount, err = serviceAccountKey(given); err != nil {
		return nil, fmt.Errorf("making the service account key: %w", err)
	}
	return a, nil
}

// givenAuthority is nil where the user gives none.
func givenAuthority(given map[string][]byte, file string) (*pair, error) {
	certificate, key := given[file+".crt"], given[file+".key"]
	switch {
	case certificate == nil && key == nil:
		return nil, nil
	case certificate == nil || key == nil:
		return nil, fmt.Errorf("%s/%s.crt and .key are needed together", Dir, file)
	}
	ca, err := readAuthority(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("%s/%s.crt and .key: %w", Dir, file, err)
	}
	return ca, nil
}

func serviceAccountKey(given map[string][]byte) (crypto.Signer, error) {
	switch {
	case given["sa.key"] != nil:
		key, err := readKey(given["sa.key"])
		if err != nil {
			return nil, fmt.Errorf("%s/sa.key: %w", Dir, err)
		}
		return key, nil
	case given["sa.pub"] != nil:
		return nil, errors.New(Dir + "/sa.pub is of no use without sa.key")
	}
	return RSA()
}

// CACertificate is the cluster's authority as PEM, without its key.
func (a *Authority) CACertificate() []byte { return certPEM(a.cluster.cert) }

// ControlPlaneFiles are the authorities with their keys and the service account
// key pair, which every control plane holds: kubeadm signs its own certificates
// with them, and certs renew, upgrade and a later join need them too.
func (a *Authority) ControlPlaneFiles() ([]nodespec.File, error) {
	var files []nodespec.File
	for _, f := range []struct {
		name string
		ca   *pair
	}{{"ca", a.cluster}, {"etcd/ca", a.etcd}, {"front-proxy-ca", a.frontProxy}} {
		key, err := keyPEM(f.ca.key)
		if err != nil {
			return nil, fmt.Errorf("encoding the key of %s: %w", f.name, err)
		}
		files = append(files, cert(f.name+".crt", certPEM(f.ca.cert)), secret(f.name+".key", key))
	}
	key, err := keyPEM(a.serviceAccount)
	if err != nil {
		return nil, fmt.Errorf("encoding the service account key: %w", err)
	}
	pub, err := x509.MarshalPKIXPublicKey(a.serviceAccount.Public())
	if err != nil {
		return nil, fmt.Errorf("encoding the public service account key: %w", err)
	}
	return append(files, secret("sa.key", key), secret("sa.pub", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: pub}))), nil
}

// WorkerFiles are what a worker knows of the authorities: the cluster's
// certificate.
func (a *Authority) WorkerFiles() []nodespec.File {
	return []nodespec.File{cert("ca.crt", a.CACertificate())}
}

func cert(name string, text []byte) nodespec.File {
	return nodespec.File{Path: Dir + "/" + name, Mode: 0o644, Data: text}
}

func secret(name string, text []byte) nodespec.File {
	return nodespec.File{Path: Dir + "/" + name, Mode: 0o600, Data: text}
}
