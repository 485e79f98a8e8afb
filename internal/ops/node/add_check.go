package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// clusterDocs holds the configuration and Node objects read from the cluster's API.
type clusterDocs struct {
	config, kubelet []byte // ClusterConfiguration, KubeletConfiguration
	facts           kubeadm.ClusterFacts
	nodes           []corev1.Node
}

// check verifies that the nodes can be added and chooses their image, names and addresses. It runs
// under the cluster lock, so the results stay valid.
func (a *addition) check(ctx context.Context) error {
	return steps.InOrder(ctx, a.inspectMachines, a.readPatches, a.inspectCluster, a.chooseImage, a.chooseNodes, a.checkEtcd)
}

// inspectMachines finds a running control plane to use as the template for the new nodes.
func (a *addition) inspectMachines(ctx context.Context) (err error) {
	if a.controlPlanesAdded() {
		if err := apiservers.Unpaused(a.batch.Cfg.Name, a.locked.Machines); err != nil {
			return err
		}
	}
	if a.existing, err = apiservers.Members(ctx, a.locked.Machines); err != nil {
		return err
	}
	i := slices.IndexFunc(a.existing, func(n apiservers.Member) bool {
		return n.IsControlPlane() && n.State == provider.StateRunning
	})
	if i < 0 {
		return cluster.PreconditionError(apiservers.ErrNoAPI, "start the cluster first: kluster start %s", a.batch.Cfg.Name)
	}
	a.source = a.existing[i]
	facts, err := cluster.FactsOf([]cluster.Node{a.source.Node})
	if err != nil {
		return err
	}
	a.placed = provision.NewPlaced(provision.NewImaged(a.batch), facts)
	a.batch.Cfg.Naming, a.batch.Cfg.SharedNetwork = a.placed.Facts.Naming, a.placed.Facts.Network
	a.batch.ID = a.source.Labels[nodespec.LabelCreation]
	a.batch.Labels = cluster.LabelsOfCreate(a.source.Node)
	a.batch.Labels[clusterlock.AddedLabel] = a.change
	nodeConf := a.source.NodeConf
	a.batch.Cfg.KubeadmDefaults = nodeConf.KubeadmDefaults
	a.batch.Cfg.Networking = clusterconfig.Networking{PodSubnets: nodeConf.PodSubnets, ServiceSubnets: nodeConf.ServiceSubnets, CNI: nodeConf.CNI}
	return nil
}

// readPatches takes the patches of the whole cluster from its stored configuration.
func (a *addition) readPatches(ctx context.Context) error {
	record, err := a.source.Record(ctx)
	if errors.Is(err, provider.ErrNotFound) { // the first releases stored only each node's containerd patches
		record.Patches.Containerd = a.source.NodeConf.RuntimePatches
		err = nil
	}
	a.batch.Cfg.Patches = record.Patches
	return err
}

// inspectCluster reads the cluster's configuration and nodes from the API.
func (a *addition) inspectCluster(ctx context.Context) (err error) {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	if a.cluster.config, err = configOf(ctx, a.locked.Client, "kubeadm-config", "ClusterConfiguration"); err != nil {
		return err
	}
	if a.cluster.kubelet, err = configOf(ctx, a.locked.Client, "kubelet-config", "kubelet"); err != nil {
		return err
	}
	if a.cluster.facts, err = kubeadm.ReadCluster(a.cluster.config); err != nil {
		return err
	}
	return apicall.Persist(ctx, "listing nodes", func(ctx context.Context) error {
		list, err := a.locked.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
		if err != nil {
			return err
		}
		a.cluster.nodes = list.Items
		a.expectReady = slices.ContainsFunc(list.Items, func(n corev1.Node) bool { return readiness.NodeNotReady(&n) == "" })
		return nil
	})
}

// configOf reads one key of a kubeadm ConfigMap in kube-system.
func configOf(ctx context.Context, client kubernetes.Interface, name, key string) (text []byte, err error) {
	err = apicall.Persist(ctx, "reading "+name, func(ctx context.Context) error {
		cm, err := client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, name, metav1.GetOptions{})
		if err == nil {
			text = []byte(cm.Data[key])
		}
		return err
	})
	return text, err
}

// chooseImage chooses and validates the new nodes' image and runtimes.
func (a *addition) chooseImage(ctx context.Context) error {
	installed, err := imageparts.Manifest(ctx, a.source.Node)
	if err != nil {
		return err
	}
	want := a.add.runtimes(a.source.NodeConf, installed)
	ref := cmp.Or(a.image, a.imageWith(want))
	if err := nodeimages.Offer(ctx, a.batch.Env, ref, a.batch.Reporter); err != nil {
		return err
	}
	m, err := a.placed.ReadImage(ctx, ref)
	if err != nil {
		return fmt.Errorf("image %q: %w", ref, err)
	}
	held, err := nodeimages.RunsOf(want, m)
	if err != nil {
		return &cluster.InputError{Err: failure.With(fmt.Errorf("image %q: %w", ref, err), failure.Hint("use --image to choose an image with that runtime; kluster get images lists the available images"))}
	}
	if err := nodeimages.CheckPatches(a.batch.Cfg.WithRuntimePatches(nodespec.Node{}, want), ref, m); err != nil {
		return err
	}
	if err := a.checkVersion(m.Kubernetes); err != nil {
		return &cluster.InputError{Err: fmt.Errorf("image %q: %w", ref, err)}
	}
	if a.controlPlanesAdded() {
		if err := nodeimages.CheckControlPlane(a.placed.Facts.APIBalancer, m); err != nil {
			return &cluster.InputError{Err: fmt.Errorf("image %q: %w", ref, err)}
		}
	}
	if note := cri.SkewNote(want.Runtime, nodeimages.VersionsOf(m), m.Kubernetes); note != "" {
		a.batch.Note(note)
	}
	a.image, a.runtimes, a.placed.Runs[""] = ref, want, held
	a.batch.Cfg.KubernetesVersion = m.Kubernetes
	return nil
}

// imageWith returns the image of an existing node that has the requested runtimes. It prefers the
// image of the first running control plane, which is also the fallback.
func (a *addition) imageWith(want clusterconfig.Node) string {
	for _, n := range append([]apiservers.Member{a.source}, a.existing...) {
		if nodeimages.NodeHas(n.Node, want, a.cluster.facts.Kubernetes) {
			return n.Image
		}
	}
	return a.source.Image
}

// checkVersion checks an image's Kubernetes version. A worker must satisfy the version skew policy,
// and a control plane must match the cluster exactly.
func (a *addition) checkVersion(version string) error {
	own := a.cluster.facts.Kubernetes
	if a.controlPlanesAdded() && version != own {
		return fmt.Errorf("contains Kubernetes %s, but a control plane must match the cluster version %s", version, own)
	}
	return clusterconfig.CheckSkew(version, own)
}

// chooseNodes assigns unused names and addresses to the new nodes.
func (a *addition) chooseNodes(context.Context) error {
	if n := len(a.existing) + a.add.Count; n > clusterconfig.MaxNodes {
		return &cluster.InputError{Err: fmt.Errorf("a cluster can have at most %d nodes, but this one would have %d", clusterconfig.MaxNodes, n)}
	}
	if err := a.checkPodCIDRs(); err != nil {
		return err
	}
	names, addrs := a.freeNames(), a.freeAddrs()
	if len(addrs) < a.add.Count {
		return cluster.PreconditionError(
			fmt.Errorf("not enough static addresses in the cluster's network %s: %d free, %d needed", addrplan.Joined(a.placed.Facts.Subnets), len(addrs), a.add.Count),
			"create the cluster with a larger networking.nodeSubnet; the remaining addresses are reserved for LoadBalancer Services")
	}
	for i := range a.add.Count {
		n := a.runtimes
		n.Name, n.Role = names[i], a.add.Role
		if a.controlPlanesAdded() {
			n.Taints, n.KeepExcludeLB = a.controlPlaneTaints()
		}
		a.placed.Addrs[n.Name], a.placed.Image[n.Name], a.placed.Runs[n.Name] = addrs[i], a.image, a.placed.Runs[""]
		a.batch.Cfg.Nodes = append(a.batch.Cfg.Nodes, n)
	}
	if note := evenNote(a.batch.Cfg.Name, len(apiservers.Backends(a.existing))+a.add.Count); a.controlPlanesAdded() && note != "" {
		a.batch.Note(note)
	}
	return nil
}

// checkPodCIDRs checks that the pod subnets have room for one more pod CIDR per new node. The new
// CIDRs have the same size as the existing ones.
func (a *addition) checkPodCIDRs() error {
	for _, subnet := range a.batch.Cfg.Networking.PodSubnets {
		for _, n := range a.cluster.nodes {
			for _, text := range n.Spec.PodCIDRs {
				own, err := netip.ParsePrefix(text)
				if err != nil || !subnet.Overlaps(own) {
					continue
				}
				bits := own.Bits() - subnet.Bits()
				if need := len(a.cluster.nodes) + a.add.Count; bits >= 0 && bits < 16 && 1<<bits < need {
					return cluster.PreconditionError(fmt.Errorf("pod subnet %s has room for %d nodes with a /%d each, but the cluster would have %d", subnet, 1<<bits, own.Bits(), need),
						"create the cluster with a larger networking.podSubnet")
				}
			}
		}
	}
	return nil
}

// controlPlaneTaints returns the control-plane taints to copy from an existing control plane.
// keepExclude reports whether that node is excluded from the backends of LoadBalancer Services.
func (a *addition) controlPlaneTaints() (taints []clusterconfig.Taint, keepExclude bool) {
	i := slices.IndexFunc(a.cluster.nodes, func(n corev1.Node) bool { return n.Name == a.source.Name })
	if i < 0 {
		return nil, false
	}
	for _, t := range a.cluster.nodes[i].Spec.Taints {
		if t.Key == controlPlaneLabel {
			taints = append(taints, clusterconfig.Taint{Key: t.Key, Value: t.Value, Effect: string(t.Effect)})
		}
	}
	_, keepExclude = a.cluster.nodes[i].Labels[provision.ExcludeLabel]
	return taints, keepExclude
}

// controlPlaneLabel is the key of kubeadm's control-plane label and taint.
const controlPlaneLabel = "node-role.kubernetes.io/control-plane"

// freeNames returns the lowest-numbered names that no container or Node object uses.
func (a *addition) freeNames() []string {
	taken := sets.New(cluster.NodeNames(apiservers.MachinesIn(a.existing))...).Insert(xslices.Map(a.cluster.nodes, func(n corev1.Node) string { return n.Name })...)
	var names []string
	for i := 1; len(names) < a.add.Count; i++ {
		if name := a.placed.Facts.Naming.Node(a.batch.Cfg.Name, a.add.Role, i); !taken.Has(name) {
			names = append(names, name)
		}
	}
	return names
}

// freeAddrs returns the static IPs available to new nodes, excluding the LoadBalancer range. Each
// element is for one node and has one IP per family.
func (a *addition) freeAddrs() [][]netip.Addr {
	taken := sets.New[netip.Addr]()
	for _, n := range a.locked.Machines {
		taken.Insert(n.Addrs...)
	}
	var free [][]netip.Addr
	for i := range clusterconfig.MaxNodes + len(a.existing) {
		var addrs []netip.Addr
		for _, p := range a.placed.Facts.Subnets {
			if addr := addrplan.NodeAddr(p, i); !taken.Has(addr) && addr.Less(a.endOfNodes(p)) {
				addrs = append(addrs, addr)
			}
		}
		if len(addrs) == len(a.placed.Facts.Subnets) {
			free = append(free, addrs)
		}
	}
	return free
}

// endOfNodes returns the exclusive upper bound of the node addresses in a subnet. The address just
// before the LoadBalancer pool is not available, because it is reserved for a registry.
func (a *addition) endOfNodes(p netip.Prefix) netip.Addr {
	for _, r := range a.source.NodeConf.BalancerAddrs {
		if p.Contains(r.First) {
			if registry := addrplan.BalancerRange(p).Addr().Prev(); registry.Less(r.First) {
				return registry
			}
			return r.First
		}
	}
	return addrplan.DynamicRange(p).Addr()
}

// checkEtcd checks that all etcd members are healthy before more are added.
func (a *addition) checkEtcd(ctx context.Context) error {
	if !a.controlPlanesAdded() || a.cluster.facts.ExternalEtcd {
		return a.locked.Begin(ctx)
	}
	return a.locked.Begin(ctx, a.batch.Cfg.Nodes[0].Name)
}
