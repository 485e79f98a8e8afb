package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// collect reads the CAs and other cluster-wide files from an existing control plane, and renders
// each new node's kubeadm configuration.
func (a *addition) collect(ctx context.Context) (err error) {
	if a.shared, err = provision.ReadShared(ctx, a.source.Node, a.cluster.facts.Mounted); err != nil {
		return err
	}
	host, err := a.batch.Provider.Host(ctx)
	if err != nil {
		return err
	}
	a.rendered = &provision.Rendered{Placed: a.placed, CA: a.shared.CA, Kubeadm: map[string]kubeadm.Node{}}
	a.joins = map[string]nodespec.File{}
	for _, n := range a.batch.Cfg.Nodes {
		runtime, err := a.batch.KubeadmRuntime(n)
		if err != nil {
			return err
		}
		part, err := kubeadm.RenderJoin(kubeadm.JoinInput{
			Cluster: a.cluster.config, Kubelet: a.cluster.kubelet, Kubernetes: a.batch.Cfg.KubernetesVersion,
			Node: n, Addrs: a.placed.Addrs[n.Name], DualStack: len(a.batch.Cfg.Networking.PodSubnets) > 1, Runtime: runtime, CA: a.rendered.CA.CACertificate(),
			KubeadmDefaults: a.batch.Cfg.KubeadmDefaults, ProviderID: a.batch.ProviderID(host, n.Name),
			Patches: a.batch.Cfg.Patches, CgroupVersion: host.CgroupVersion,
		})
		if err != nil {
			return fmt.Errorf("node %s: %w", n.Name, err)
		}
		if part.PatchDir != "" { // the existing control planes mount it
			files, err := a.source.ReadTree(ctx, part.PatchDir)
			if err != nil {
				return fmt.Errorf("reading kubeadm's patches from %s: %w", a.source.Name, err)
			}
			part.Files = append(part.Files, files...)
		}
		a.rendered.Kubeadm[n.Name] = part.Node
		a.joins[n.Name] = part.Join
	}
	return nil
}

// createNodes creates and starts the new containers concurrently.
func (a *addition) createNodes(ctx context.Context) error {
	env, err := a.proxies(ctx)
	if err != nil {
		return err
	}
	a.rendered.Proxies = env
	return a.batch.CreateNodes(ctx, func(ctx context.Context, n clusterconfig.Node) (cluster.Node, error) {
		files, err := a.files(n)
		if err != nil {
			return cluster.Node{}, err
		}
		spec, err := a.rendered.NodeSpec(ctx, n, env)
		if err != nil {
			return cluster.Node{}, err
		}
		node, err := a.batch.CreateNode(ctx, spec)
		if err != nil {
			return cluster.Node{}, err
		}
		return node, a.batch.FillAndStart(ctx, node, files)
	})
}

var proxyNames = []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "ALL_PROXY"}

// proxies returns an existing node's proxy variables, with the new nodes added to NO_PROXY.
func (a *addition) proxies(ctx context.Context) (map[string]string, error) {
	all, err := a.source.Environment(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the proxy settings of %s: %w", a.source.Name, err)
	}
	env := map[string]string{}
	for name, value := range all {
		if upper := strings.ToUpper(name); slices.Contains(proxyNames, upper) {
			if upper == "NO_PROXY" && value != "" {
				for _, n := range a.batch.Cfg.Nodes {
					value += "," + n.Name
				}
			}
			env[name] = value
		}
	}
	return env, nil
}

// files returns all files to copy into a new node before its first start.
func (a *addition) files(n clusterconfig.Node) ([]nodespec.File, error) {
	own, err := a.rendered.OwnFiles(n, a.nodeConf(n))
	if err != nil {
		return nil, err
	}
	if a.needsImages() {
		own = provision.WithoutKubelet(own)
	}
	if n.Role != nodespec.RoleControlPlane {
		return slices.Concat(own, a.shared.AllNodes, a.rendered.CA.WorkerFiles()), nil
	}
	mark := func(f nodespec.File) bool { return f.Path == nodespec.ReadyFile } // written last, by record
	others := slices.DeleteFunc(slices.Clone(a.shared.ControlPlanes), mark)
	return slices.Concat(own, a.shared.AllNodes, a.shared.CAFiles, others), nil
}

// nodeConf returns a new node's configuration, based on that of an existing control plane.
func (a *addition) nodeConf(n clusterconfig.Node) nodespec.Node {
	conf := a.source.NodeConf
	conf.Name = n.Name
	conf.Role = n.Role
	conf.Addrs = a.placed.Addrs[n.Name]
	conf.Runtime = n.Runtime
	conf.OCIRuntime = n.OCIRuntime
	conf.IsOCIChosen = n.IsOCIChosen
	conf.APIServers = apiservers.AddrsOf(apiservers.Backends(a.existing))
	if n.Role == nodespec.RoleControlPlane {
		conf.APIServers = append(conf.APIServers, netip.AddrPortFrom(conf.Addrs[0], nodespec.APIServerPort).String())
	}
	return a.batch.Cfg.WithRuntimePatches(conf, n)
}

// bounded applies the timeout to a step, so that a hung container engine or node cannot keep the
// cluster locked forever.
func (a *addition) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, a.add.Wait, cluster.ReadyTimeoutError(a.add.Wait))
}

// joinControlPlanes joins the new control planes one at a time.
func (a *addition) joinControlPlanes(ctx context.Context, step status.Step) error {
	if !a.controlPlanesAdded() {
		return status.Skip("not needed for workers")
	}
	for _, n := range a.batch.Cfg.Nodes {
		step.Detail(n.Name)
		node := a.batch.Nodes[n.Name]
		if err := node.WaitBooted(ctx); err != nil {
			return err
		}
		err := node.PutFiles(ctx,
			a.joins[n.Name], nodespec.File{Path: nodespec.JoinConf, Mode: 0o600, Data: a.shared.Admin}, nodespec.File{Path: nodespec.JoinTurn, Mode: 0o600})
		if err != nil {
			return err
		}
		if err := node.Run(ctx, "kluster-node", "await", "bootstrap"); err != nil {
			return fmt.Errorf("joining %s: %w", n.Name, err)
		}
	}
	return nil
}

// waitReady waits until the new nodes are usable.
func (a *addition) waitReady(ctx context.Context, step status.Step) error {
	conditions := []ready.Condition{a.batch.Registered(a.locked.Cluster)}
	if a.expectReady {
		conditions[0] = a.batch.Ready(a.locked.Cluster)
	}

	group, ctx := errgroup.WithContext(ctx)
	for _, n := range a.batch.Nodes {
		group.Go(func() error { return n.WaitBooted(ctx) })
		if n.IsControlPlane() {
			conditions = append(conditions, ready.APIServer(n))
		}
	}
	group.Go(func() error { return ready.Await(ctx, step, conditions...) })
	return group.Wait()
}

// labelNodes labels the new nodes and creates RuntimeClasses for any OCI runtimes that they
// introduce.
func (a *addition) labelNodes(ctx context.Context) error {
	if err := a.rendered.LabelNodes(ctx, a.locked.Cluster); err != nil {
		return err
	}
	return a.locked.ApplyRuntimeClasses(ctx, a.placed.Classes())
}

// announce adds the new API servers to every node's API proxy and to the load balancer.
func (a *addition) announce(ctx context.Context) error {
	if !a.controlPlanesAdded() {
		return status.Skip("unchanged")
	}
	machines, err := cluster.Machines(ctx, a.batch.Env, a.batch.Cfg.Name) // includes the new nodes
	if err != nil {
		return err
	}
	return syncAPIServers(ctx, machines)
}

// restoreAPIServers removes the new API servers from the nodes' proxies and the load balancer.
func (a *addition) restoreAPIServers(ctx context.Context) error {
	if !a.controlPlanesAdded() {
		return nil
	}
	return syncAPIServers(ctx, a.locked.Machines)
}

// record writes the marker files that make the new nodes permanent members of the cluster.
func (a *addition) record(ctx context.Context) error {
	for _, n := range a.batch.Cfg.Nodes {
		marks := []nodespec.File{{Path: nodespec.JoinedFile, Mode: 0o644}}
		if n.Role == nodespec.RoleControlPlane {
			marks = append(marks, nodespec.File{Path: nodespec.ReadyFile, Mode: 0o644, Data: []byte(a.batch.ID + "\n")})
		}
		if err := a.batch.Nodes[n.Name].PutFiles(ctx, marks...); err != nil {
			return err
		}
	}
	return nil
}
