package fault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// podSides holds the pods of a fault when it starts.
type podSides struct {
	all    faultspec.Sides
	byNode map[string]faultspec.Sides
}

// targetNodes returns the names of the nodes that run target pods.
func (p *podSides) targetNodes() []string {
	return xslices.Filter(slices.Sorted(maps.Keys(p.byNode)), func(node string) bool { return len(p.byNode[node].Targets.Addrs) > 0 })
}

func findPods(ctx context.Context, c *cluster.Cluster, params map[string]string) (*podSides, error) {
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}
	return sidesOf(ctx, c.Client, params)
}

// sidesOf fails if either side is empty.
func sidesOf(ctx context.Context, client kubernetes.Interface, params map[string]string) (*podSides, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	list, err := client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing pods: %w", err)
	}
	var all []*corev1.Pod
	byNode := map[string][]*corev1.Pod{}
	for _, pod := range list.Items {
		all = append(all, &pod)
		byNode[pod.Spec.NodeName] = append(byNode[pod.Spec.NodeName], &pod)
	}
	if err := errors.Join(checkSelected(all, params[faultspec.ParamPods]), checkSelected(all, params[faultspec.ParamFromPods])); err != nil {
		return nil, err
	}
	sides := &podSides{all: faultspec.SidesOf(all, params), byNode: map[string]faultspec.Sides{}}
	if len(sides.all.Peers.Addrs) == 0 && !faultspec.HasPeerAPI(params) {
		return nil, &cluster.InputError{Err: errors.New("a network fault needs at least one peer besides its target pods")}
	}
	for node, pods := range byNode {
		sides.byNode[node] = faultspec.SidesOf(pods, params)
	}
	return sides, nil
}

// checkSelected fails if a parameter is set, but selects no pod that a fault can affect.
func checkSelected(pods []*corev1.Pod, param string) error {
	selected := faultspec.SidesOf(pods, map[string]string{faultspec.ParamPods: param}).Targets
	if param == "" || len(selected.Addrs) > 0 {
		return nil
	}
	parsed, err := faultspec.ParsePods(param)
	if err != nil {
		return err
	}
	return failure.New(fmt.Sprintf("no running pod with its own IP address matches %s", param), failure.Exit(failure.CodeUsage),
		failure.Hint("list the pods: kubectl get pods --namespace %s --show-labels -o wide", parsed.Namespace))
}

// inPods injects a fault of pods into every running node, because its pods may start on any of them.
func (h *injection) inPods(ctx context.Context) error {
	traffic, err := h.podTraffic(ctx)
	if err != nil {
		return err
	}
	used, err := h.usedTags(ctx)
	if errors.Is(err, errNoTags) {
		return h.startInPods(ctx, h.ordersByAddress(traffic))
	}
	for err == nil {
		if traffic.Tags, err = freeTags(h.Active, used); err != nil {
			return err
		}
		failed := h.startInPods(ctx, h.ordersByTags(traffic))
		if failed == nil {
			return nil
		}
		if !traffic.Untagged && strings.Contains(failed.Error(), faultspec.CannotTag) {
			traffic.Untagged = true
			traffic.Peers = h.pods.all.Peers.Addrs
			continue
		}
		// Try other tags if a concurrent fault has taken these.
		if used, err = h.usedTags(ctx); used&traffic.Tags.Bits() == 0 {
			return failed
		}
	}
	return err
}

// podTraffic returns the part of a request that is the same for all nodes.
func (h *injection) podTraffic(ctx context.Context) (faultspec.PodTraffic, error) {
	var traffic faultspec.PodTraffic
	members, err := apiservers.Members(ctx, h.machines)
	if err != nil {
		return traffic, err
	}
	for _, m := range members {
		traffic.Nodes = append(traffic.Nodes, m.Addrs...)
		if m.IsControlPlane() && faultspec.HasPeerAPI(h.Params) {
			traffic.APIServers = append(traffic.APIServers, m.Addrs...)
		}
	}
	if cluster.NetworkOf(h.machines) == h.Cluster {
		return traffic, nil
	}
	// On a shared network, a node may also send from an address that the engine assigned.
	assigned := make([][]netip.Addr, len(h.machines))
	err = inEach(ctx, h.env, h.machines, func(i int, n cluster.Node) error { return runAgent(ctx, n, nil, &assigned[i], "addresses") })
	traffic.Nodes = append(traffic.Nodes, slices.Concat(assigned...)...)
	return traffic, err
}

func (h *injection) ordersByTags(traffic faultspec.PodTraffic) []faultspec.Order {
	return xslices.Map(xslices.Filter(h.machines, runsFaults), func(n cluster.Node) faultspec.Order {
		traffic.Local = new(h.pods.byNode[n.Name])
		return faultspec.Order{Active: h.Active, Node: n.Name, Pods: new(traffic)}
	})
}

// ordersByAddress returns the requests for older node images.
func (h *injection) ordersByAddress(traffic faultspec.PodTraffic) []faultspec.Order {
	traffic.Peers = h.pods.all.Peers.Addrs
	return xslices.Map(h.targets, func(n cluster.Node) faultspec.Order {
		traffic.Targets = h.pods.byNode[n.Name].Targets.Addrs
		return faultspec.Order{Active: h.Active, Node: n.Name, Pods: new(traffic)}
	})
}

// startInPods starts with one node, which decides between faults that chose the same tags.
func (h *injection) startInPods(ctx context.Context, orders []faultspec.Order) error {
	if err := h.start(ctx, orders[:1], orders[1:]); err != nil {
		return err
	}
	h.Active = describe(orders, h.machines)
	WarnUnaffected(h.env, h.Active)
	return nil
}

// WarnUnaffected reports what a fault selects but cannot affect.
func WarnUnaffected(env *cluster.Env, a faultspec.Active) {
	for _, missed := range a.Unaffected {
		env.Reporter.Note("warning: fault %s does not affect %s", a.ID, missed)
	}
}

// describe combines the nodes' records of one fault.
func describe(records []faultspec.Order, machines []cluster.Node) faultspec.Active {
	a := records[0].Active
	if records[0].Pods == nil {
		return a
	}
	if records[0].Pods.Local == nil {
		a.Unaffected = []string{"new pods, NodePorts and LoadBalancers (the node image is too old; recreate the cluster)"}
		return a
	}
	if records[0].Pods.Untagged {
		a.Unaffected = []string{"new peer pods, NodePorts and LoadBalancers (the kernel does not let nodes tag packets)"}
	}
	a.Nodes = []string{}
	for _, n := range machines {
		record, found := xslices.Find(records, func(o faultspec.Order) bool { return o.Node == n.Name })
		if found {
			addPods(&a, n.Name, record.Pods.Local)
		} else if !n.IsLoadBalancer() {
			a.Unaffected = append(a.Unaffected, fmt.Sprintf("pods on %s (not running for the whole fault)", n.Name))
		}
	}
	slices.Sort(a.TargetPods)
	slices.Sort(a.PeerPods)
	slices.Sort(a.Unaffected)
	return a
}

func addPods(a *faultspec.Active, node string, local *faultspec.Sides) {
	if len(local.Targets.Names) > 0 {
		a.Nodes = append(a.Nodes, node)
	}
	a.TargetPods = append(a.TargetPods, local.Targets.Names...)
	a.PeerPods = append(a.PeerPods, local.Peers.Names...)
	for _, pod := range local.OnHost {
		a.Unaffected = append(a.Unaffected, fmt.Sprintf("pod %s (host network)", pod))
	}
}
