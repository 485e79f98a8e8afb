package create

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/devices"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/ops/prepare"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// site is what the preflight checks learn about the host and the user's files.
type site struct {
	host        provider.Host
	access      provider.Access
	ca          *pki.CAs
	devices     map[string]devices.Set       // by node name
	hostRanges  []netip.Prefix               // address ranges of the cluster in which the nodes run as pods
	kubeconfig  string                       // absolute path of the file to add the cluster to
	mirrors     map[string][]nodespec.Mirror // by source, such as nodespec.MirrorsOfUser
	secrets     []nodespec.File              // registry credentials for every node
	preparation *prepare.Job                 // the prepare section, or nil
	addons      *addon.Job                   // nil if there are none
	podNetwork  *addon.Job                   // nil unless it is an add-on that must be installed
}

// checkFree checks that the requested host ports and node subnets are free.
func checkFree(ctx context.Context, b *provision.Batch, site *site) error {
	if err := checkPorts(ctx, b.Cfg, site.access); err != nil {
		return err
	}
	return checkSubnets(ctx, b.Env, b.Cfg, site)
}

// preflight checks that the engine is reachable and supports the configuration, and that the user's
// files are valid.
func preflight(ctx context.Context, b *provision.Batch, opt Options) (_ *site, err error) {
	s := &site{mirrors: mirrorsOf(b.Cfg), devices: map[string]devices.Set{}}
	if s.kubeconfig, err = checkKubeconfig(b, opt); err != nil {
		return nil, err
	}
	if err := nodeimages.CheckPins(b.Env); err != nil {
		return nil, err
	}
	if s.hostRanges, err = fitHostCluster(ctx, b.Env, b.Cfg); err != nil {
		return nil, err
	}
	if s.access, err = checkAccess(ctx, b.Env, b.Cfg); err != nil {
		return nil, err
	}
	if s.ca, err = createCAs(b.Cfg, s.access, savedKeys(opt), provider.SigningTime(ctx, b.Provider)); err != nil {
		return nil, err
	}
	if s.host, err = checkEngine(ctx, b.Env, b.Cfg); err != nil {
		return nil, err
	}
	if err := checkSupport(ctx, b, s, opt.From); err != nil {
		return nil, err
	}
	if s.secrets, err = readCredentials(ctx, b.Env, b.Cfg); err != nil {
		return nil, err
	}
	if s.preparation, err = prepare.NewJob(ctx, b.Env, b.Cfg.Prepare); err != nil {
		return nil, err
	}
	if err := checkMountedConfig(b, s.access); err != nil {
		return nil, err
	}
	if err := chooseAddons(b, s, opt.From); err != nil {
		return nil, err
	}
	if err := checkSharedNetwork(ctx, b); err != nil {
		return nil, err
	}
	warnOfProxies(b, s.host)
	warnOfLocalPush(b, s.host)
	if s.host.CgroupVersion == 1 && patchesCgroupDriver(b.Cfg) {
		b.Reporter.Note("patches of the cgroup driver have no effect: on a cgroup v1 host, nodes always use cgroupfs")
	}
	return s, nil
}

// checkSupport checks that the host has what the configuration asks for.
func checkSupport(ctx context.Context, b *provision.Batch, s *site, from *snapshotfmt.Snapshot) error {
	if err := checkSnapshot(b.Cfg, s.host, from); err != nil {
		return err
	}
	if err := checkRuntimes(ctx, b.Env, b.Cfg); err != nil {
		return err
	}
	if err := findDevices(b, s); err != nil {
		return err
	}
	if err := checkLowPorts(ctx, b.Env, b.Cfg); err != nil {
		return err
	}
	if b.Cfg.Networking.KubeProxyMode == "ipvs" {
		if err := hostcheck.IPVS(b.Reporter, s.host); err != nil {
			return err
		}
	}
	if err := checkDisk(b.Cfg, s.host); err != nil {
		return err
	}
	hostcheck.Inotify(b.Reporter, s.host, os.DirFS("/"))
	if err := checkMemory(ctx, b, s.host); err != nil {
		return err
	}
	return registry.Servers(b.Env).CheckConflicts(ctx, registry.Specs(b.Cfg.Registries))
}

// checkKubeconfig returns the kubeconfig file to add the cluster to, after validating it.
func checkKubeconfig(b *provision.Batch, opt Options) (string, error) {
	if opt.NoKubeconfig {
		return "", nil
	}
	path, err := kubeconfig.Path(opt.Kubeconfig, os.Getenv)
	if err != nil {
		return "", &cluster.InputError{Err: err}
	}
	if err := kubeconfig.Check(path, kubeContext(b)); err != nil {
		return "", &cluster.InputError{Err: failure.With(err, failure.Hint("fix the file, or choose another with --kubeconfig"))}
	}
	return path, nil
}

// checkPorts checks that the host ports requested for the API and for Services are free.
func checkPorts(ctx context.Context, cfg *clusterconfig.Cluster, access provider.Access) error {
	want := cfg.Networking
	if access.IsTunneled(want.APIServerAddress) {
		return checkForwardPort(ctx, want)
	}
	if access.Host != "" {
		return nil // the ports are on a remote host, whose engine reports conflicts
	}
	if err := hostcheck.Port(ctx, "API server address", want.APIServerAddress, want.APIServerPort); err != nil {
		return err
	}
	return hostcheck.BalancerPorts(ctx, want.LoadBalancerPorts)
}

// checkLowPorts checks that the engine is allowed to publish the requested host ports.
func checkLowPorts(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) error {
	ports := append(slices.Clone(cfg.Networking.LoadBalancerPorts), clusterconfig.PortMapping{HostPort: cfg.Networking.APIServerPort})
	for _, n := range cfg.Nodes {
		ports = append(ports, n.Ports...)
	}
	return hostcheck.LowPorts(ctx, env.Provider, ports)
}

// checkSubnets checks that the node subnets that the user requested are free. Overlap with the
// host's networks is allowed, and assumed to be intentional.
func checkSubnets(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, site *site) error {
	want := cfg.Networking.NodeSubnets
	if len(want) == 0 {
		return nil
	}
	taken, err := ownPrefixes(ctx, env, cfg, site)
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

// checkEngine checks that the container engine can run nodes.
func checkEngine(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) (provider.Host, error) {
	host, err := env.Provider.Host(ctx)
	if err != nil {
		return host, err
	}
	if missing := host.MissingCgroups; len(missing) > 0 {
		return host, cluster.PreconditionError(fmt.Errorf("the container engine does not provide the cgroup controllers that the kubelet requires: %s", strings.Join(missing, ", ")), "run kluster doctor to see how to enable them")
	}
	if missing := host.MissingCaps; cfg.Privileged && len(missing) > 0 && !host.LimitsCaps {
		return host, cluster.PreconditionError(fmt.Errorf("the container engine cannot run privileged containers: missing capabilities %s", strings.Join(missing, ", ")), "create the cluster without privileged nodes")
	}
	return host, nil
}
