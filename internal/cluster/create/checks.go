package create

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/maker"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/kubeconfig"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// CheckCreate reports what would make a create fail before it starts nodes. It creates, builds and
// downloads nothing.
func (m *Manager) CheckCreate(ctx context.Context, opt Options) error {
	cfg := *opt.Config
	c := &creation{Batch: maker.New(m.Manager, &cfg), opt: opt, mirrors: map[string][]nodespec.Mirror{}}
	if err := c.lookAtHost(ctx); err != nil {
		return err
	}
	dead, err := m.DeadCreations(ctx, cfg.Name)
	if err == nil && len(dead) == 0 { // a create would first remove what holds them
		err = c.checkFree(ctx)
	}
	if err == nil {
		err = c.rehearseFiles(ctx)
	}
	if err != nil {
		return err
	}
	for _, note := range c.Notes {
		m.Reporter.Note("%s", note)
	}
	return nil
}

// checkHost checks that a create can begin, and removes what a killed create of the same name left.
func (c *creation) checkHost(ctx context.Context) error {
	if err := c.lookAtHost(ctx); err != nil {
		return err
	}
	if err := c.ClearName(ctx, c.Cfg.Name); err != nil {
		return err
	}
	return c.checkFree(ctx)
}

// checkFree checks that the requested host ports and node subnets are free.
func (c *creation) checkFree(ctx context.Context) error {
	if err := c.checkPorts(ctx); err != nil {
		return err
	}
	return c.checkSubnets(ctx)
}

// lookAtHost checks that the engine answers and can do what is asked for, and that the
// kubeconfig can be written.
func (c *creation) lookAtHost(ctx context.Context) error {
	if err := c.checkKubeconfig(); err != nil {
		return err
	}
	if err := c.fitHostCluster(ctx); err != nil {
		return err
	}
	if err := c.checkAccess(ctx); err != nil {
		return err
	}
	if err := c.makeAuthorities(); err != nil {
		return err
	}
	host, err := c.Provider.Host(ctx)
	if err != nil {
		return err
	}
	c.host = host
	if missing := host.MissingCgroups; len(missing) > 0 {
		return cluster.UnfitError(fmt.Errorf("the engine cannot give nodes the cgroup controllers %s, without which no kubelet starts", strings.Join(missing, ", ")), "kluster doctor says what helps")
	}
	if missing := host.MissingCaps; c.Cfg.Privileged && len(missing) > 0 {
		return cluster.UnfitError(fmt.Errorf("the engine cannot run privileged containers, since it lacks %s itself", strings.Join(missing, ", ")), "leave out --privileged")
	}
	if err := c.checkSnapshot(); err != nil {
		return err
	}
	if err := c.checkRuntimes(ctx); err != nil {
		return err
	}
	if c.Cfg.Networking.KubeProxyMode == "ipvs" {
		if err := c.CheckIPVS(host); err != nil {
			return err
		}
	}
	if err := c.checkDisk(); err != nil {
		return err
	}
	if err := c.readCredentials(ctx); err != nil {
		return err
	}
	if len(c.Cfg.Registries.Mirrors) > 0 {
		c.mirrors[nodespec.MirrorsOfUser] = c.Cfg.Registries.Mirrors
	}
	c.warnOfProxies()
	_, err = c.rehearse(ctx)
	return err
}

// checkKubeconfig settles which file the entry will go into.
func (c *creation) checkKubeconfig() error {
	if c.opt.NoKubeconfig {
		return nil
	}
	path, err := kubeconfig.Path(c.opt.Kubeconfig, os.Getenv)
	if err != nil {
		return &cluster.InputError{Err: err}
	}
	if err := kubeconfig.Check(path, c.kubeContext()); err != nil {
		return &cluster.InputError{Err: failure.With(err, failure.Hint("mend it, or name another file with --kubeconfig"))}
	}
	c.kubeconfig = path
	return nil
}

// checkPorts checks that the ports wanted of the host for the API and for Services are
// free before anything is made.
func (c *creation) checkPorts(ctx context.Context) error {
	want := c.Cfg.Networking
	if c.access.Host != "" {
		return nil // they are another machine's, whose engine will say
	}
	if err := cluster.CheckPort(ctx, "API server address", want.APIServerAddress, want.APIServerPort); err != nil {
		return err
	}
	return cluster.CheckBalancerPorts(ctx, want.LoadBalancerPorts)
}

// checkSubnets checks that wanted node subnets are free before anything is made. Whether they
// hide something of the host's network is for the user to know.
func (c *creation) checkSubnets(ctx context.Context) error {
	want := c.Cfg.Networking.NodeSubnets
	if len(want) == 0 {
		return nil
	}
	taken, err := c.ownPrefixes(ctx)
	if err != nil {
		return err
	}
	for _, p := range want {
		for _, t := range taken {
			if p.Overlaps(t) {
				return fmt.Errorf("subnet %s of the nodes overlaps %s: %w", p, t, provider.ErrSubnetTaken)
			}
		}
	}
	return nil
}

// checkAccess checks that the API will be reached from here, before anything is made.
func (c *creation) checkAccess(ctx context.Context) (err error) {
	if c.access, err = c.Provider.Access(ctx); err != nil {
		return err
	}
	at := &c.Cfg.Networking.APIServerAddress
	switch {
	case c.access.Host != "" && at.IsLoopback(): // nobody could reach it
		*at = netip.IPv4Unspecified()
	case c.access.Apart && at.IsLoopback():
		return cluster.UnfitError(fmt.Errorf("this command runs in another network namespace than the engine, and cannot reach an API at %s", at),
			"run it where the engine runs, or set networking.apiServerAddress to an address that both reach")
	}
	return nil
}
