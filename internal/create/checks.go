package create

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
	"github.com/kluster-project/kluster/provider"
)

// Check returns the error that Run would return before starting any node. It does not create, build
// or download anything.
func Check(ctx context.Context, env *cluster.Env, opt Options) error {
	cfg := *opt.Config
	c := &creation{Batch: provision.New(env, &cfg), opt: opt, mirrors: map[string][]nodespec.Mirror{}}
	if err := c.checkRequirements(ctx); err != nil {
		return err
	}
	dead, err := clusterstate.DeadCreations(ctx, env.Provider, cfg.Name)
	if err == nil && len(dead) == 0 { // skip if a killed create left containers; Run would remove them
		err = c.checkFree(ctx)
	}
	if err == nil {
		err = c.rehearseFiles(ctx)
	}
	if err == nil && c.prepares() {
		err = c.preparation.Rehearse(ctx, cfg.KubernetesVersion)
	}
	if err != nil {
		return err
	}
	for _, note := range c.Notes {
		env.Reporter.Note("%s", note)
	}
	return nil
}

// checkHost runs the preflight checks. It also removes anything left behind by a killed attempt to
// create a cluster with the same name.
func (c *creation) checkHost(ctx context.Context) error {
	return steps.InOrder(ctx, c.checkRequirements, func(ctx context.Context) error { return clusterstate.ClearName(ctx, c.Env, c.Cfg.Name) }, c.checkFree)
}

// checkFree checks that the requested host ports and node subnets are free.
func (c *creation) checkFree(ctx context.Context) error {
	return steps.InOrder(ctx, c.checkPorts, c.checkSubnets)
}

// checkRequirements checks that the engine is reachable and supports the configuration, and that
// the kubeconfig is writable.
func (c *creation) checkRequirements(ctx context.Context) error {
	err := steps.InOrder(ctx, c.checkKubeconfig, c.fitHostCluster, c.checkAccess, c.createCAs, c.checkEngine,
		c.checkSnapshot, c.checkRuntimes, c.findDevices, c.checkLowPorts, c.checkIPVS, c.checkDisk,
		c.checkRegistries, c.readCredentials, c.checkPrepare)
	if err != nil {
		return err
	}
	if len(c.Cfg.Registries.Mirrors) > 0 {
		c.mirrors[nodespec.MirrorsOfUser] = c.Cfg.Registries.Mirrors
	}
	c.warnOfProxies()
	_, err = c.rehearse(ctx)
	return err
}

// checkEngine checks that the container engine can run nodes.
func (c *creation) checkEngine(ctx context.Context) (err error) {
	if c.host, err = c.Provider.Host(ctx); err != nil {
		return err
	}
	if missing := c.host.MissingCgroups; len(missing) > 0 {
		return cluster.PreconditionError(fmt.Errorf("the container engine does not provide the cgroup controllers that the kubelet requires: %s", strings.Join(missing, ", ")), "run kluster doctor to see how to enable them")
	}
	if missing := c.host.MissingCaps; c.Cfg.Privileged && len(missing) > 0 {
		return cluster.PreconditionError(fmt.Errorf("the container engine cannot run privileged containers: missing capabilities %s", strings.Join(missing, ", ")), "omit --privileged")
	}
	return nil
}

func (c *creation) checkIPVS(context.Context) error {
	if c.Cfg.Networking.KubeProxyMode != "ipvs" {
		return nil
	}
	return hostcheck.IPVS(c.Reporter, c.host)
}

// checkKubeconfig chooses the kubeconfig file to add the cluster to, and validates that file.
func (c *creation) checkKubeconfig(context.Context) error {
	if c.opt.NoKubeconfig {
		return nil
	}
	path, err := kubeconfig.Path(c.opt.Kubeconfig, os.Getenv)
	if err != nil {
		return &cluster.InputError{Err: err}
	}
	if err := kubeconfig.Check(path, c.kubeContext()); err != nil {
		return &cluster.InputError{Err: failure.With(err, failure.Hint("fix the file, or choose another with --kubeconfig"))}
	}
	c.kubeconfig = path
	return nil
}

// checkPorts checks that the host ports requested for the API and for Services are free.
func (c *creation) checkPorts(ctx context.Context) error {
	want := c.Cfg.Networking
	if c.access.Host != "" {
		return nil // the ports are on a remote host, whose engine reports conflicts
	}
	if err := hostcheck.Port(ctx, "API server address", want.APIServerAddress, want.APIServerPort); err != nil {
		return err
	}
	return hostcheck.BalancerPorts(ctx, want.LoadBalancerPorts)
}

// checkLowPorts checks that the engine is allowed to publish the requested host ports.
func (c *creation) checkLowPorts(ctx context.Context) error {
	ports := append(slices.Clone(c.Cfg.Networking.LoadBalancerPorts), clusterconfig.PortMapping{HostPort: c.Cfg.Networking.APIServerPort})
	for _, n := range c.Cfg.Nodes {
		ports = append(ports, n.Ports...)
	}
	return hostcheck.LowPorts(ctx, c.Provider, ports)
}

// checkSubnets checks that the node subnets that the user requested are free. Overlap with the
// host's networks is allowed, and assumed to be intentional.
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
		if t, ok := xslices.Find(taken, p.Overlaps); ok {
			return fmt.Errorf("node subnet %s overlaps %s: %w", p, t, provider.ErrSubnetTaken)
		}
	}
	return nil
}

// checkAccess checks that this process will be able to reach the API.
func (c *creation) checkAccess(ctx context.Context) (err error) {
	if c.access, err = c.Provider.Access(ctx); err != nil {
		return err
	}
	at := &c.Cfg.Networking.APIServerAddress
	switch {
	case c.access.Host != "" && at.IsLoopback(): // a remote host's loopback address is unreachable
		*at = netip.IPv4Unspecified()
	case c.access.Apart && at.IsLoopback():
		return cluster.PreconditionError(fmt.Errorf("cannot reach an API server at %s: kluster and the container engine run in different network namespaces", at),
			"run kluster in the engine's network namespace, or set networking.apiServerAddress to an address that both can reach")
	}
	return nil
}
