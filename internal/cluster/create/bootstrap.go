package create

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/kluster-project/kluster/internal/kubeconfig"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/trace"
	"github.com/kluster-project/kluster/provider"
)

// waitControlPlanes returns when all control planes have made themselves such,
// with kubeadm. None joins another: each knows all members of etcd, and two of
// three are a quorum whichever comes first.
func (c *creation) waitControlPlanes(ctx context.Context) error {
	err := c.eachNode(ctx, nodespec.RoleControlPlane, func(ctx context.Context, n provider.Node) error {
		if err := c.WaitBooted(ctx, n); err != nil {
			return err
		}
		return c.Provider.Exec(ctx, n.ID, provider.Command{Args: []string{"kluster-node", "await", "bootstrap"}})
	})
	if err == nil && !c.opt.NoKubeconfig { // read while pods start, so that the end does not wait for it
		c.entry, err = c.Kubeconfig(ctx, c.Cfg.Name, false)
	}
	return err
}

// connectAsAdmin makes the create's own client, with a certificate of its own.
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
	return c.Connect(conf)
}

// waitAPI returns when the API is ready behind the load balancer, with clients
// of it made.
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
	last := errors.New("not asked yet")
	err := c.Poll(ctx, func(ctx context.Context) (bool, error) {
		last = c.Readyz(ctx, client, c.server)
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for the API (%w): %w", last, err)
	}
	return nil
}
