package inject

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// podKinds replaces kinds if the targets are pods.
var podKinds = map[faultspec.Kind]kind{
	faultspec.Partition: {check: checkPods, apply: applyPodRules, work: dropForPods, undo: removeFaultTable},
	faultspec.Loss:      {check: checkPods, apply: applyPodRules, work: dropForPods, undo: removeFaultTable},
	faultspec.Latency: {
		check: both(checkPods, checkLatency), apply: both(applyPodRules, applyLatency),
		work: delayForPods, undo: both(removeFaultTable, undoLatency),
	},
}

func both(first, second action) action {
	return func(ctx context.Context, m *Machine, o faultspec.Order) error {
		if err := first(ctx, m, o); err != nil {
			return err
		}
		return second(ctx, m, o)
	}
}

// UsedTags returns the tags of the node's active faults.
func (m *Machine) UsedTags() (uint8, error) {
	active, err := m.List()
	var used uint8
	for _, o := range active {
		if o.Pods != nil {
			used |= o.Pods.Tags.Bits()
		}
	}
	return used, err
}

func checkPods(ctx context.Context, m *Machine, o faultspec.Order) error {
	used, err := m.UsedTags()
	if err != nil {
		return err
	}
	if used&o.Pods.Tags.Bits() != 0 {
		return refuse("another fault of pods started at the same time")
	}
	rules, err := newPodRules(m, o)
	if err != nil {
		return err
	}
	if err := checkPodNetwork(o.Pods.Local.Known, rules.cluster); err != nil {
		return refuse("faults of pods require the default pod network, Flannel, or Calico without eBPF: %v", err)
	}
	refused := m.checkRules(ctx, rules.render())
	if refused == nil {
		return nil
	}
	rules.untagged = true
	if m.checkRules(ctx, rules.render()) == nil {
		return refuse(faultspec.CannotTag)
	}
	return refused
}

// eBPFLinks are the interfaces of Cilium and of Calico's eBPF data plane, which bypass netfilter.
var eBPFLinks = []string{"cilium_host", "bpfin.cali"}

// checkPodNetwork checks that the node routes each of its pods through an interface in podLinks.
func checkPodNetwork(pods []netip.Addr, cluster []netip.Prefix) error {
	for _, name := range eBPFLinks {
		if _, err := netlink.LinkByName(name); err == nil {
			return fmt.Errorf("interface %s bypasses netfilter", name)
		}
	}
	for _, pod := range pods {
		if !slices.ContainsFunc(cluster, func(p netip.Prefix) bool { return p.Contains(pod) }) {
			return fmt.Errorf("pod address %s is outside the cluster's pod subnets", pod)
		}
		routes, err := netlink.RouteGet(pod.AsSlice())
		if err != nil || len(routes) == 0 || routes[0].Gw != nil {
			continue // the pod has stopped
		}
		link, err := netlink.LinkByIndex(routes[0].LinkIndex)
		if err == nil && !isPodLink(link.Attrs().Name) {
			return fmt.Errorf("pods are attached to %s %s", link.Type(), link.Attrs().Name)
		}
	}
	return nil
}

func isPodLink(name string) bool {
	return slices.ContainsFunc(podLinks, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the patterns are valid
		return matches
	})
}

func newPodRules(m *Machine, o faultspec.Order) (*podRules, error) {
	node, err := boot.ReadNode(m.Root)
	if err != nil {
		return nil, err
	}
	own, err := hostnet.Addresses()
	if err != nil {
		return nil, err
	}
	verdict, err := podVerdict(o)
	cluster := append(hosts(o.Pods.Nodes), node.PodSubnets...)
	return &podRules{Order: o, cluster: cluster, own: hosts(own), verdict: verdict, untagged: o.Pods.Untagged}, err
}

// podVerdict returns the nft statement for the affected packets.
func podVerdict(o faultspec.Order) (string, error) {
	switch o.Kind {
	case faultspec.Latency:
		return fmt.Sprintf("meta mark set meta mark & 0xffffff00 | %#x", delayMark(o)), nil
	case faultspec.Loss:
		chance, err := lossChance(o)
		return chance + " drop", err
	}
	return "counter drop", nil
}

func applyPodRules(ctx context.Context, m *Machine, o faultspec.Order) error {
	rules, err := newPodRules(m, o)
	if err != nil {
		return err
	}
	return m.setRules(ctx, rules.render())
}

func dropForPods(ctx context.Context, m *Machine, o faultspec.Order) error {
	m.Ready()
	return followPods(ctx, m, o)
}

func delayForPods(ctx context.Context, m *Machine, o faultspec.Order) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return delayPackets(ctx, m, o) })
	group.Go(func() error { return followPods(ctx, m, o) })
	return group.Wait()
}

// followPods updates a fault's rules and its state file whenever the node's pods change.
func followPods(ctx context.Context, m *Machine, o faultspec.Order) error {
	source, err := m.Pods(ctx)
	if err != nil {
		return err
	}
	changed := make(chan struct{}, 1)
	watch := kube.Follow[*corev1.Pod](ctx, source, stripPod, changed, m.Log)
	defer watch.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
		pods, _ := watch.All()
		sides := faultspec.SidesOf(pods, o.Params)
		sides.KeepDeleted(*o.Pods.Local)
		o.Pods.Local = &sides
		if err := m.locked(func() error { return updatePods(ctx, m, o) }); err != nil {
			m.Log.Error("cannot apply the fault to the current pods", "error", err)
		}
	}
}

func updatePods(ctx context.Context, m *Machine, o faultspec.Order) error {
	if err := applyPodRules(ctx, m, o); err != nil {
		return err
	}
	return m.record(o)
}

// stripPod drops the fields that do not decide a pod's side, so that changes to them are ignored.
func stripPod(object any) (any, error) {
	pod, ok := object.(*corev1.Pod)
	if !ok {
		return nil, errors.New("the watch returned an object that is not a pod")
	}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, Labels: pod.Labels},
		Spec:       corev1.PodSpec{HostNetwork: pod.Spec.HostNetwork},
		Status:     corev1.PodStatus{Phase: pod.Status.Phase, PodIPs: pod.Status.PodIPs},
	}, nil
}
