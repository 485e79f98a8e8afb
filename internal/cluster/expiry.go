package cluster

import (
	"context"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	certutil "k8s.io/client-go/util/cert"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/pki"
	"github.com/kluster-project/kluster/provider"
)

// ExpiryWarning is how long before a certificate expires kluster warns about it.
const ExpiryWarning = 30 * 24 * time.Hour

// Expiry is when a certificate of a node expires. The zero value means that none could be read.
type Expiry struct {
	Cluster, Node, File string
	At                  time.Time
}

// Soon reports whether the certificate has expired or needs a warning.
func (e Expiry) Soon() bool { return !e.At.IsZero() && time.Until(e.At) < ExpiryWarning }

// Fatal reports whether the node cannot work. By default nothing verifies a kubelet's serving certificate.
func (e Expiry) Fatal() bool {
	return !e.At.IsZero() && time.Now().After(e.At) && e.File != pki.KubeletServingCert
}

func (e Expiry) String() string {
	verb := "expires"
	if time.Now().After(e.At) {
		verb = "expired"
	}
	return fmt.Sprintf("certificate %s of %s %s on %s", path.Base(e.File), e.Node, verb, e.At.Local().Format(time.DateOnly))
}

// Advice says how to renew it.
func (e Expiry) Advice() string { return "renew it: kluster certs renew --cluster " + e.Cluster }

// FirstExpiry returns the certificate of these nodes, running or not, that needs attention first.
// kubeadm renews a control plane's certificates together, so the API server's stands for all.
func (m *Manager) FirstExpiry(ctx context.Context, nodes []provider.Node) Expiry {
	ctx, cancel := context.WithTimeout(ctx, LookTime)
	defer cancel()
	found := make([][]Expiry, len(nodes))
	var reading sync.WaitGroup
	for i, n := range nodes {
		reading.Go(func() { found[i] = m.expiriesOf(ctx, n) })
	}
	reading.Wait()
	var first Expiry
	for _, e := range slices.Concat(found...) {
		if first.At.IsZero() || e.Fatal() && !first.Fatal() || e.Fatal() == first.Fatal() && e.At.Before(first.At) {
			first = e
		}
	}
	return first
}

// expiriesOf skips what it cannot read: a warning must not fail the command.
func (m *Manager) expiriesOf(ctx context.Context, n provider.Node) (all []Expiry) {
	files, _ := m.readTree(ctx, n.ID, path.Dir(pki.KubeletClientPEM))
	if IsControlPlane(n) {
		server, _ := m.readTree(ctx, n.ID, pki.APIServerCert)
		files = append(files, server...)
	}
	byName := map[string]nodespec.File{}
	for _, f := range files {
		byName[path.Base(f.Path)] = f
	}
	for _, name := range []string{pki.APIServerCert, pki.KubeletClientPEM, pki.KubeletServingCert} {
		f := byName[path.Base(name)]
		if f.Link != "" {
			f = byName[path.Base(f.Link)]
		}
		if certs, err := certutil.ParseCertsPEM(f.Data); err == nil {
			all = append(all, Expiry{n.Labels[nodespec.LabelCluster], n.Name, name, certs[0].NotAfter})
		}
	}
	return all
}

// CertExpiries returns FirstExpiry of each cluster that has certificates.
func (m *Manager) CertExpiries(ctx context.Context) ([]Expiry, error) {
	names, err := m.Names(ctx)
	var all []Expiry
	for _, name := range names {
		machines, err := m.Machines(ctx, name)
		if err != nil {
			return nil, err
		}
		if first := m.FirstExpiry(ctx, slices.DeleteFunc(machines, IsLoadBalancer)); !first.At.IsZero() {
			all = append(all, first)
		}
	}
	return all, err
}
