package create

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// waitControlPlanes waits until kubeadm has bootstrapped every control plane node. The nodes do not
// use "kubeadm join". Each starts with the full etcd member list, so they can start in any order.
func waitControlPlanes(ctx context.Context, b *provision.Batch) error {
	return eachNode(ctx, b, nodespec.RoleControlPlane, func(ctx context.Context, n cluster.Node) error {
		return n.Run(ctx, "kluster-node", "await", "bootstrap")
	})
}

// adminClients returns API clients with a newly issued admin certificate.
func adminClients(b *provision.Rendered, server string) (kubernetes.Interface, dynamic.Interface, error) {
	admin, err := b.CA.SuperAdmin()
	if err != nil {
		return nil, nil, err
	}
	conf, err := kubeconfig.Render(kubeconfig.Entry{
		Name: kubeContext(b.Batch), Server: server, CA: b.CA.CACertificate(),
		ClientCertificate: admin.Certificate, ClientKey: admin.Key,
	})
	if err != nil {
		return nil, nil, err
	}
	return b.Clients(conf)
}

// waitAPI waits until the API is ready behind the load balancer.
func waitAPI(ctx context.Context, b *provision.Rendered, server string) error {
	defer trace.Start(ctx, trace.Act, "API", "wait until it is ready behind the load balancer").End()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(b.CA.CACertificate())
	client := &http.Client{
		Timeout:   3 * time.Second,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
	}
	defer client.CloseIdleConnections()
	check := func(ctx context.Context) error { return b.Readyz(ctx, client, server) }
	return ready.Await(ctx, status.Discard, ready.Condition{Kind: ready.KindAPI, Check: check})
}

func waitBooted(ctx context.Context, b *provision.Batch, role nodespec.Role) error {
	return eachNode(ctx, b, role, func(ctx context.Context, n cluster.Node) error { return n.WaitBooted(ctx) })
}
