package change

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/maker"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/kubeadm"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// collect takes from the nodes that there are what the new ones need.
func (a *addition) collect(ctx context.Context) (err error) {
	if a.shared, err = a.m.ReadShared(ctx, a.source.Node, a.cluster.facts.Mounted); err != nil {
		return err
	}
	a.CA, a.Kubeadm, a.joins = a.shared.CA, map[string]kubeadm.Node{}, map[string]nodespec.File{}
	for _, n := range a.Cfg.Nodes {
		runtime, err := a.KubeadmRuntime(n)
		if err != nil {
			return err
		}
		part, err := kubeadm.RenderJoin(kubeadm.JoinInput{
			Cluster: a.cluster.config, Kubelet: a.cluster.kubelet, Kubernetes: a.Cfg.KubernetesVersion,
			Node: n, Addrs: a.Addrs[n.Name], DualStack: len(a.Cfg.Networking.PodSubnets) > 1, Runtime: runtime, CA: a.CA.CACertificate(),
			KubeadmDefaults: a.Cfg.KubeadmDefaults,
		})
		if err != nil {
			return fmt.Errorf("node %s: %w", n.Name, err)
		}
		a.Kubeadm[n.Name], a.joins[n.Name] = part.Node, part.Join
	}
	return nil
}

// createNodes makes and starts all new machines at once.
func (a *addition) createNodes(ctx context.Context) error {
	env, err := a.proxies(ctx)
	if err != nil {
		return err
	}
	return a.MakeNodes(ctx, func(ctx context.Context, n config.Node) (provider.Node, error) {
		files, err := a.files(n)
		if err != nil {
			return provider.Node{}, err
		}
		spec, err := a.NodeSpec(ctx, n, env)
		if err != nil {
			return provider.Node{}, err
		}
		node, err := a.m.Provider.CreateNode(ctx, spec)
		if err != nil {
			return provider.Node{}, err
		}
		return node, a.FillAndStart(ctx, node, files)
	})
}

// proxyNames are the variables of proxies.
var proxyNames = []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "ALL_PROXY"}

// proxies are those of the node that the others are made after, with the new nodes among
// what no proxy is asked for.
func (a *addition) proxies(ctx context.Context) (map[string]string, error) {
	var out bytes.Buffer
	if err := a.m.Provider.Exec(ctx, a.source.ID, provider.Command{Args: []string{"env", "--null"}, Stdout: &out}); err != nil {
		return nil, fmt.Errorf("reading the proxies of %s: %w", a.source.Name, err)
	}
	env := map[string]string{}
	for pair := range strings.SplitSeq(out.String(), "\x00") {
		name, value, _ := strings.Cut(pair, "=")
		if upper := strings.ToUpper(name); slices.Contains(proxyNames, upper) {
			if upper == "NO_PROXY" && value != "" {
				for _, n := range a.Cfg.Nodes {
					value += "," + n.Name
				}
			}
			env[name] = value
		}
	}
	return env, nil
}

// files are all files of a new node before its first start.
func (a *addition) files(n config.Node) ([]nodespec.File, error) {
	own, err := a.OwnFiles(n, a.nodeConf(n))
	if err != nil {
		return nil, err
	}
	if a.mayNeedNetwork() {
		own = maker.WithoutKubelet(own)
	}
	if n.Role != nodespec.RoleControlPlane {
		return slices.Concat(own, a.shared.Every, a.CA.WorkerFiles()), nil
	}
	mark := func(f nodespec.File) bool { return f.Path == nodespec.ReadyFile } // comes last; see record
	others := slices.DeleteFunc(slices.Clone(a.shared.ControlPlanes), mark)
	return slices.Concat(own, a.shared.Every, a.shared.Authority, others), nil
}

// nodeConf is the configuration of a new node: that of its model, but for what is its own.
func (a *addition) nodeConf(n config.Node) nodespec.Node {
	conf := a.source.NodeConf
	conf.Name, conf.Role, conf.Runtime, conf.OCIRuntime, conf.Addrs = n.Name, n.Role, n.Runtime, n.OCIRuntime, a.Addrs[n.Name]
	conf.APIServers = cluster.AddrsOf(cluster.APIServersOf(a.had))
	if n.Role == nodespec.RoleControlPlane {
		conf.APIServers = append(conf.APIServers, netip.AddrPortFrom(conf.Addrs[0], nodespec.APIServerPort).String())
	}
	conf.RuntimePatches = common(a.had, func(t nodespec.Node) []string { return t.RuntimePatches })
	conf.RuntimeJSONPatches = common(a.had, func(t nodespec.Node) []string { return t.RuntimeJSONPatches })
	return conf
}

// common are the texts that all nodes have, in the order of the first: those of the
// cluster, and not of one node alone.
func common(nodes []cluster.Member, of func(nodespec.Node) []string) []string {
	all := slices.Clone(of(nodes[0].NodeConf))
	for _, n := range nodes[1:] {
		all = slices.DeleteFunc(all, func(text string) bool { return !slices.Contains(of(n.NodeConf), text) })
	}
	return all
}

// bounded gives a step the time that the new nodes have to get ready: an engine or a node that hangs does
// not hold the cluster's lock for good.
func (a *addition) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, a.add.Wait, cluster.LateReady(a.add.Wait))
}

// joinControlPlanes lets the new control planes join one after the other.
func (a *addition) joinControlPlanes(ctx context.Context, step status.Step) error {
	if !a.controlPlanesAdded() {
		return status.Skip("workers have all that a join leaves")
	}
	for _, n := range a.Cfg.Nodes {
		step.Detail(n.Name)
		node := a.Nodes[n.Name]
		if err := a.WaitBooted(ctx, node); err != nil {
			return err
		}
		err := a.m.PutFiles(ctx, node,
			a.joins[n.Name], nodespec.File{Path: nodespec.JoinConf, Mode: 0o600, Data: a.shared.Admin}, nodespec.File{Path: nodespec.JoinTurn, Mode: 0o600})
		if err != nil {
			return err
		}
		if err := a.m.Provider.Exec(ctx, node.ID, provider.Command{Args: []string{"kluster-node", "await", "bootstrap"}}); err != nil {
			return fmt.Errorf("joining %s: %w", n.Name, err)
		}
	}
	return nil
}

// waitReady returns when the new nodes can be used.
func (a *addition) waitReady(ctx context.Context, step status.Step) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return a.WaitNodes(ctx, step, a.readies) })
	for _, n := range a.Cfg.Nodes {
		group.Go(func() error { return a.WaitBooted(ctx, a.Nodes[n.Name]) })
		if a.controlPlanesAdded() {
			group.Go(func() error { return a.waitOwnAPI(ctx, a.Nodes[n.Name]) })
		}
	}
	return group.Wait()
}

// waitOwnAPI returns when a control plane's own API server serves.
func (a *addition) waitOwnAPI(ctx context.Context, n provider.Node) error {
	last := errors.New("not asked yet")
	err := a.Poll(ctx, func(ctx context.Context) (bool, error) {
		last = a.m.OwnAPIServes(ctx, n)
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for the API server of %s (%w): %w", n.Name, last, err)
	}
	return nil
}

// labelNodes labels the new nodes, and makes classes for pods that pick an OCI runtime
// which no node had before.
func (a *addition) labelNodes(ctx context.Context) error {
	if err := a.LabelNodes(ctx); err != nil {
		return err
	}
	return applyClasses(ctx, a.Dynamic, a.Classes())
}

// applyClasses makes the classes by which pods pick these OCI runtimes.
func applyClasses(ctx context.Context, client dynamic.Interface, names []string) error {
	table, err := addons.Load()
	if err != nil {
		return err
	}
	classes, err := table.RuntimeClasses(names)
	if err != nil {
		return err
	}
	for _, o := range classes {
		err := cluster.Persist(ctx, "applying "+o.GetKind()+" "+o.GetName(), func(ctx context.Context) error { return cluster.ApplyObject(ctx, client, o) })
		if err != nil {
			return err
		}
	}
	return nil
}

// announce tells everybody of new API servers.
func (a *addition) announce(ctx context.Context) error {
	if !a.controlPlanesAdded() {
		return status.Skip("they stay the same")
	}
	servers := cluster.APIServersOf(a.had)
	for _, n := range a.Cfg.Nodes {
		node := a.Nodes[n.Name]
		node.Addrs = a.Addrs[n.Name]
		servers = append(servers, cluster.APIServersOf([]cluster.Member{{Node: node}})...)
	}
	all, err := a.membersNow(ctx)
	if err != nil {
		return err
	}
	return a.m.TellAPIServers(ctx, all, cluster.Balancers(a.machines), servers)
}

// membersNow are the cluster's nodes with the new ones.
func (a *addition) membersNow(ctx context.Context) ([]cluster.Member, error) {
	machines, err := a.m.Existing(ctx, a.Cfg.Name)
	if err != nil {
		return nil, err
	}
	return a.m.Members(ctx, machines)
}

// takeBackAPIServers tells everybody of those that were there before.
func (a *addition) takeBackAPIServers(ctx context.Context) error {
	if !a.controlPlanesAdded() {
		return nil
	}
	had, err := a.m.Members(ctx, cluster.MachinesIn(a.had))
	if err != nil {
		return err
	}
	return a.m.TellAPIServers(ctx, had, cluster.Balancers(a.machines), cluster.APIServersOf(had))
}

// record leaves the marks by which the new nodes are the cluster's for good.
func (a *addition) record(ctx context.Context) error {
	for _, n := range a.Cfg.Nodes {
		marks := []nodespec.File{{Path: nodespec.JoinedFile, Mode: 0o644}}
		if n.Role == nodespec.RoleControlPlane {
			marks = append(marks, nodespec.File{Path: nodespec.ReadyFile, Mode: 0o644, Data: []byte(a.ID + "\n")})
		}
		if err := a.m.PutFiles(ctx, a.Nodes[n.Name], marks...); err != nil {
			return err
		}
	}
	return nil
}
