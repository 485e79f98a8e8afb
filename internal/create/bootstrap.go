package create

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
	"github.com/kluster-project/kluster/provider"
)

// waitControlPlanes waits until kubeadm has bootstrapped every control plane node. The nodes do not
// use "kubeadm join". Each starts with the full etcd member list, so they can start in any order.
func (c *creation) waitControlPlanes(ctx context.Context) error {
	err := c.eachNode(ctx, nodespec.RoleControlPlane, func(ctx context.Context, n provider.Node) error {
		if err := innode.WaitBooted(ctx, c.Provider, n); err != nil {
			return err
		}
		return innode.Run(ctx, c.Provider, n, "kluster-node", "await", "bootstrap")
	})
	if err == nil && (!c.opt.NoKubeconfig || c.prepares()) { // read the kubeconfig while pods start, to save time at the end
		c.entry, err = apiaccess.Kubeconfig(ctx, c.Env, c.Cfg.Name, false)
	}
	return err
}

// connectAsAdmin creates the API clients, with a newly issued admin certificate.
func (c *creation) connectAsAdmin() error {
	admin, err := c.CA.SuperAdmin()
	if err != nil {
		return err
	}
	conf, err := kubeconfig.Render(kubeconfig.Entry{
		Name: c.kubeContext(), Server: c.server, CA: c.CA.CACertificate(),
		ClientCertificate: admin.Certificate, ClientKey: admin.Key,
	})
	if err != nil {
		return err
	}
	c.Client, c.Dynamic, err = c.Clients(conf)
	return err
}

// waitAPI creates the API clients and waits until the API is ready behind the load balancer.
func (c *creation) waitAPI(ctx context.Context) error {
	if err := c.connectAsAdmin(); err != nil {
		return err
	}
	defer trace.Start(ctx, trace.Act, "API", "wait until it is ready behind the load balancer").End()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(c.CA.CACertificate())
	client := &http.Client{
		Timeout:   3 * time.Second,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
	}
	defer client.CloseIdleConnections()
	last := errors.New("not checked yet")
	err := c.Poll(ctx, func(ctx context.Context) (bool, error) {
		last = c.Readyz(ctx, client, c.server)
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for the API (%w): %w", last, err)
	}
	return nil
}
