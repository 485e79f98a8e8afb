// Package certexpiry finds the certificates of a cluster that expire first.
package certexpiry

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	certutil "k8s.io/client-go/util/cert"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// ExpiryWarning is how long before a certificate expires kluster starts to warn.
const ExpiryWarning = 30 * 24 * time.Hour

// Expiry is the expiration time of a node's certificate. The zero value means that no certificate
// could be read.
type Expiry struct {
	Cluster, Node, File string
	At                  time.Time
}

// Soon reports whether the certificate has expired or expires within ExpiryWarning.
func (e Expiry) Soon() bool { return !e.At.IsZero() && time.Until(e.At) < ExpiryWarning }

// Fatal reports whether an expired certificate prevents the node from working. An expired kubelet
// serving certificate is not fatal, because nothing verifies it by default.
func (e Expiry) Fatal() bool {
	return !e.At.IsZero() && time.Now().After(e.At) && e.File != pki.KubeletServingCert
}

func (e Expiry) String() string {
	verb := "expires"
	if time.Now().After(e.At) {
		verb = "expired"
	}
	return fmt.Sprintf("certificate %s of node %s %s on %s", path.Base(e.File), e.Node, verb, e.At.Local().Format(time.DateOnly))
}

// Advice returns a hint on how to renew the certificate.
func (e Expiry) Advice() string { return "renew it: kluster certs renew --cluster " + e.Cluster }

// First returns the most urgent certificate expiry among the nodes. The nodes need not be
// running. Of the certificates that kubeadm manages, only the API server's is checked, because
// kubeadm renews them all together.
func First(ctx context.Context, nodes []cluster.Node) Expiry {
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()
	found := xslices.ParallelMap(nodes, func(n cluster.Node) []Expiry { return expiriesOf(ctx, n) })
	var first Expiry
	for _, e := range slices.Concat(found...) {
		if first.At.IsZero() || e.Fatal() && !first.Fatal() || e.Fatal() == first.Fatal() && e.At.Before(first.At) {
			first = e
		}
	}
	return first
}

// expiriesOf returns the expiry times of a node's certificates. It skips unreadable certificates,
// because the result is only used for a warning and must not fail the command.
func expiriesOf(ctx context.Context, n cluster.Node) (all []Expiry) {
	files, _ := n.ReadTree(ctx, path.Dir(pki.KubeletClientPEM))
	if n.IsControlPlane() {
		server, _ := n.ReadTree(ctx, pki.APIServerCert)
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

// All returns the FirstExpiry of each cluster that has certificates.
func All(ctx context.Context, env *cluster.Env) ([]Expiry, error) {
	names, err := cluster.Names(ctx, env)
	var all []Expiry
	for _, name := range names {
		machines, err := cluster.Machines(ctx, env, name)
		if err != nil {
			return nil, err
		}
		if first := First(ctx, slices.DeleteFunc(machines, cluster.Node.IsLoadBalancer)); !first.At.IsZero() {
			all = append(all, first)
		}
	}
	return all, err
}
