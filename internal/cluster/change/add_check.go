package change

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/maker"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/kubeadm"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// clusterDocs are what the cluster keeps of its own configuration.
type clusterDocs struct {
	config, kubelet []byte // ClusterConfiguration, KubeletConfiguration
	facts           kubeadm.ClusterFacts
	nodes           []corev1.Node
}

// check checks that the cluster can take the nodes, and settles what each will be. It is
// done in the lock: what is looked at stays so.
func (a *addition) check(ctx context.Context) error {
	for _, part := range []func(context.Context) error{a.lookAtMachines, a.lookAtCluster, a.chooseImage, a.chooseNodes, a.checkEtcd} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	return nil
}

// lookAtMachines finds a control plane that runs, which the others are made after.
func (a *addition) lookAtMachines(ctx context.Context) (err error) {
	if a.machines, err = a.m.Existing(ctx, a.Cfg.Name); err != nil {
		return err
	}
	made, err := a.m.IsMade(ctx, a.machines)
	if err != nil {
		return err
	}
	if !made {
		return cluster.UnfitError(fmt.Errorf("cluster %q is not complete", a.Cfg.Name), "wait until its create has ended, or delete it")
	}
	if a.controlPlanesAdded() {
		if err := cluster.Unpaused(a.Cfg.Name, a.machines); err != nil {
			return err
		}
	}
	if a.had, err = a.m.Members(ctx, a.machines); err != nil {
		return err
	}
	i := slices.IndexFunc(a.had, func(n cluster.Member) bool { return cluster.IsControlPlane(n.Node) && n.State == provider.StateRunning })
	if i < 0 {
		return cluster.UnfitError(cluster.ErrNoAPI, "start the cluster first: kluster start %s", a.Cfg.Name)
	}
	a.source = a.had[i]
	if a.Facts, err = cluster.FactsOf([]provider.Node{a.source.Node}); err != nil {
		return err
	}
	a.Cfg.Naming, a.Cfg.SharedNetwork = a.Facts.Naming, a.Facts.Network
	a.ID = a.source.Labels[nodespec.LabelCreation]
	a.Labels = cluster.LabelsOfCreate(a.source.Node)
	a.Labels[addedLabel] = a.change
	nodeConf := a.source.NodeConf
	a.Cfg.KubeadmDefaults = nodeConf.KubeadmDefaults
	a.Cfg.Networking = config.Networking{PodSubnets: nodeConf.PodSubnets, ServiceSubnets: nodeConf.ServiceSubnets, CNI: nodeConf.CNI}
	a.Client, a.Dynamic, err = a.m.ClientsOf(ctx, a.Cfg.Name)
	return err
}

// lookAtCluster reads from the API what the cluster is.
func (a *addition) lookAtCluster(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, a.add.Wait, cluster.LateReady(a.add.Wait))
	defer cancel()
	if a.cluster.config, err = configOf(ctx, a.Client, "kubeadm-config", "ClusterConfiguration"); err != nil {
		return err
	}
	if a.cluster.kubelet, err = configOf(ctx, a.Client, "kubelet-config", "kubelet"); err != nil {
		return err
	}
	if a.cluster.facts, err = kubeadm.ReadCluster(a.cluster.config); err != nil {
		return err
	}
	return cluster.Persist(ctx, "listing nodes", func(ctx context.Context) error {
		list, err := a.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
		if err != nil {
			return err
		}
		a.cluster.nodes = list.Items
		a.readies = slices.ContainsFunc(list.Items, func(n corev1.Node) bool { return cluster.NotReady(&n) == "" })
		return nil
	})
}

// configOf reads what kubeadm keeps of the cluster's configuration.
func configOf(ctx context.Context, client kubernetes.Interface, name, key string) (text []byte, err error) {
	err = cluster.Persist(ctx, "reading "+name, func(ctx context.Context) error {
		cm, err := client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, name, metav1.GetOptions{})
		if err == nil {
			text = []byte(cm.Data[key])
		}
		return err
	})
	return text, err
}

// chooseImage settles what the nodes are made of and what runs their containers.
func (a *addition) chooseImage(ctx context.Context) error {
	if a.add.OCIRuntime == "" && (a.add.Runtime == "" || a.add.Runtime == a.source.NodeConf.Runtime) {
		a.add.OCIRuntime = a.source.NodeConf.OCIRuntime
	}
	if a.add.Runtime == "" {
		a.add.Runtime = a.source.NodeConf.Runtime
	}
	want := config.Node{Runtime: a.add.Runtime, OCIRuntime: a.add.OCIRuntime}
	ref := a.add.Image
	if ref == "" {
		ref = a.imageWith(want)
	}
	if err := images.New(a.Manager).Offer(ctx, ref, a.Reporter); err != nil {
		return err
	}
	img, err := a.m.Provider.Image(ctx, ref)
	if errors.Is(err, provider.ErrNotFound) {
		return fmt.Errorf("image %q: %w", ref, cluster.ErrNoImage)
	}
	if err != nil {
		return err
	}
	m, err := images.ManifestOf(img)
	if err != nil {
		return fmt.Errorf("image %q: %w", ref, err)
	}
	held, err := images.RunsOf(want, m)
	if err != nil {
		return &cluster.InputError{Err: failure.With(fmt.Errorf("image %q: %w", ref, err), failure.Hint("name an image that holds it with --image; kluster get images lists them"))}
	}
	if err := a.fits(m.Kubernetes); err != nil {
		return &cluster.InputError{Err: fmt.Errorf("image %q: %w", ref, err)}
	}
	if a.controlPlanesAdded() {
		if err := images.CheckControlPlane(a.Facts.APIBalancer, m); err != nil {
			return &cluster.InputError{Err: fmt.Errorf("image %q: %w", ref, err)}
		}
	}
	layers, err := images.LayersOf(img)
	if err != nil {
		return fmt.Errorf("image %q: %w", ref, err)
	}
	a.add.Image, a.Layers[ref], a.Runs[""] = ref, layers, held
	a.Cfg.KubernetesVersion = m.Kubernetes
	return nil
}

// imageWith is the image of a node of the cluster that holds what is wanted, those of
// control planes first; that of the source if there is none.
func (a *addition) imageWith(want config.Node) string {
	for _, n := range append([]cluster.Member{a.source}, a.had...) {
		if holds(n.Node, want, a.cluster.facts.Kubernetes) {
			return n.Image
		}
	}
	return a.source.Image
}

// fits says what forbids programs of a version: its kubelet must go with the API's, and a control
// plane is of the cluster's own version.
func (a *addition) fits(version string) error {
	own := a.cluster.facts.Kubernetes
	if a.controlPlanesAdded() && version != own {
		return fmt.Errorf("it holds Kubernetes %s, and a control plane must have the cluster's %s", version, own)
	}
	return config.CheckSkew(version, own)
}

// chooseNodes gives the new nodes names and addresses that nobody has.
func (a *addition) chooseNodes(context.Context) error {
	if n := len(a.had) + a.add.Count; n > config.MaxNodes {
		return &cluster.InputError{Err: fmt.Errorf("a cluster has at most %d nodes, and this one would have %d", config.MaxNodes, n)}
	}
	if err := a.roomForPods(); err != nil {
		return err
	}
	a.Addrs = map[string][]netip.Addr{}
	names, addrs := a.freeNames(), a.freeAddrs()
	if len(addrs) < a.add.Count {
		return cluster.UnfitError(
			fmt.Errorf("the cluster's network %s has %d fixed addresses left, and %d are needed", cluster.Joined(a.Facts.Subnets), len(addrs), a.add.Count),
			"the rest belongs to Services of type LoadBalancer; a cluster with larger networking.nodeSubnets can grow further")
	}
	for i := range a.add.Count {
		n := config.Node{Name: names[i], Role: a.add.Role, Runtime: a.add.Runtime, OCIRuntime: a.add.OCIRuntime}
		if a.controlPlanesAdded() {
			n.Taints, n.KeepExcludeLB = a.likeOthers()
		}
		a.Addrs[n.Name], a.Image[n.Name], a.Runs[n.Name] = addrs[i], a.add.Image, a.Runs[""]
		a.Cfg.Nodes = append(a.Cfg.Nodes, n)
	}
	if note := evenNote(a.Cfg.Name, len(cluster.APIServersOf(a.had))+a.add.Count); a.controlPlanesAdded() && note != "" {
		a.Note(note)
	}
	return nil
}

// roomForPods checks that every new node can have a range of the pod subnets, as large as
// those that nodes have.
func (a *addition) roomForPods() error {
	for _, subnet := range a.Cfg.Networking.PodSubnets {
		for _, n := range a.cluster.nodes {
			for _, text := range n.Spec.PodCIDRs {
				own, err := netip.ParsePrefix(text)
				if err != nil || !subnet.Overlaps(own) {
					continue
				}
				bits := own.Bits() - subnet.Bits()
				if need := len(a.cluster.nodes) + a.add.Count; bits >= 0 && bits < 16 && 1<<bits < need {
					return cluster.UnfitError(fmt.Errorf("the pod subnet %s has room for %d nodes with a /%d each, and %d are wanted", subnet, 1<<bits, own.Bits(), need),
						"a cluster with a larger networking.podSubnet can grow further")
				}
			}
		}
	}
	return nil
}

// likeOthers are the taints of the cluster's control planes, and whether they are kept
// from serving Services of type LoadBalancer.
func (a *addition) likeOthers() (taints []config.Taint, keepExclude bool) {
	i := slices.IndexFunc(a.cluster.nodes, func(n corev1.Node) bool { return n.Name == a.source.Name })
	if i < 0 {
		return nil, false
	}
	for _, t := range a.cluster.nodes[i].Spec.Taints {
		if t.Key == controlPlaneLabel {
			taints = append(taints, config.Taint{Key: t.Key, Value: t.Value, Effect: string(t.Effect)})
		}
	}
	_, keepExclude = a.cluster.nodes[i].Labels[maker.ExcludeLabel]
	return taints, keepExclude
}

// controlPlaneLabel is kubeadm's mark of control planes, and the key of their taint.
const controlPlaneLabel = "node-role.kubernetes.io/control-plane"

// freeNames are names with the lowest numbers that neither a machine nor a node of the
// API has.
func (a *addition) freeNames() []string {
	taken := map[string]bool{}
	for _, n := range a.had {
		taken[n.Name] = true
	}
	for _, n := range a.cluster.nodes {
		taken[n.Name] = true
	}
	var names []string
	for i := 1; len(names) < a.add.Count; i++ {
		if name := a.Facts.Naming.Node(a.Cfg.Name, a.add.Role, i); !taken[name] {
			names = append(names, name)
		}
	}
	return names
}

// freeAddrs are the fixed addresses, one of each family, that no machine has: below those
// that Services of type LoadBalancer get, which stay what they are.
func (a *addition) freeAddrs() [][]netip.Addr {
	taken := map[netip.Addr]bool{}
	for _, n := range a.machines {
		for _, addr := range n.Addrs {
			taken[addr] = true
		}
	}
	var free [][]netip.Addr
	for i := range config.MaxNodes + len(a.had) {
		var addrs []netip.Addr
		for _, p := range a.Facts.Subnets {
			if addr := cluster.NodeAddr(p, i); !taken[addr] && addr.Less(a.endOfNodes(p)) {
				addrs = append(addrs, addr)
			}
		}
		if len(addrs) == len(a.Facts.Subnets) {
			free = append(free, addrs)
		}
	}
	return free
}

// endOfNodes is the first address of a subnet that is not for nodes. The one before those
// of Services is a registry's.
func (a *addition) endOfNodes(p netip.Prefix) netip.Addr {
	for _, r := range a.source.NodeConf.BalancerAddrs {
		if p.Contains(r.First) {
			if registry := cluster.BalancerRange(p).Addr().Prev(); registry.Less(r.First) {
				return registry
			}
			return r.First
		}
	}
	return cluster.DynamicRange(p).Addr()
}

// checkEtcd checks that all of its members are well before it gets more of them.
func (a *addition) checkEtcd(ctx context.Context) error {
	if !a.controlPlanesAdded() || a.cluster.facts.ExternalEtcd {
		return nil
	}
	machines := cluster.MachinesIn(a.had)
	e, err := a.m.anEtcd(ctx, machines)
	if err != nil {
		return cluster.UnfitError(err, "kluster get nodes shows what runs")
	}
	members, err := e.members(ctx)
	if err != nil {
		return err
	}
	well := e.well(ctx, members, machines)
	for _, m := range members {
		if !well[m.ID] {
			return cluster.UnfitError(fmt.Errorf("the member %q of etcd does not answer, and with one more the loss of another would be the loss of all", m.Name),
				"start its node, or remove it, first: kluster node start %[1]s, kluster node remove %[1]s", m.Name)
		}
	}
	return nil
}
