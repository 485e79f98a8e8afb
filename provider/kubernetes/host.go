package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/provider"
)

// Host implements provider.Provider, with the sum of the host nodes that take pods. Cgroups and
// capabilities differ from one to the next, so nodes find them out when they boot.
func (p *Provider) Host(ctx context.Context) (provider.Host, error) {
	all, err := p.machines(ctx)
	h := provider.Host{Engine: "Kubernetes " + p.version, APIVersion: "v1", Endpoint: p.config.Host, Arch: runtime.GOARCH}
	for i, n := range takingPods(all) {
		// Of several architectures this machine's is the one that images are built for.
		if info := n.Status.NodeInfo; i == 0 || info.Architecture == runtime.GOARCH {
			h.Kernel, h.Arch = info.KernelVersion, info.Architecture
		}
		h.CPUs += int(n.Status.Capacity.Cpu().Value())
		h.Memory += n.Status.Capacity.Memory().Value()
	}
	return h, cmp.Or(err, ctx.Err())
}

func (p *Provider) listMachines(ctx context.Context) ([]corev1.Node, error) {
	list, err := p.api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, explain(err, "listing the host cluster's nodes")
	}
	return list.Items, nil
}

// takingPods are the host nodes that a node can be scheduled to. Those that are not Ready or
// are cordoned have taints.
func takingPods(all []corev1.Node) []corev1.Node {
	return slices.DeleteFunc(slices.Clone(all), func(n corev1.Node) bool {
		return n.Status.NodeInfo.OperatingSystem != "linux" ||
			slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule })
	})
}

// usualBits is the size that a range is taken to have of which only parts are known.
const usualBits = 16

// Ranges implements provider.HostCluster. No API names them all, so they are read off the nodes,
// the pods and Services of kube-system, and ServiceCIDRs where there are any.
func (p *Provider) Ranges(ctx context.Context) ([]netip.Prefix, error) {
	all, err := p.machines(ctx)
	pods, podsErr := p.api.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	services, servicesErr := p.api.CoreV1().Services(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err := cmp.Or(err, explain(cmp.Or(podsErr, servicesErr), "looking for the host cluster's address ranges")); err != nil {
		return nil, err
	}
	var seen []string
	for _, n := range all {
		seen = append(seen, n.Spec.PodCIDRs...)
		for _, a := range n.Status.Addresses {
			seen = append(seen, a.Address)
		}
	}
	for _, pod := range pods.Items {
		seen = append(seen, pod.Status.PodIP)
	}
	for _, service := range services.Items {
		seen = append(seen, service.Spec.ClusterIP)
	}
	if list, err := p.api.NetworkingV1().ServiceCIDRs().List(ctx, metav1.ListOptions{}); err == nil { // from v1.33 on
		for _, c := range list.Items {
			seen = append(seen, c.Spec.CIDRs...)
		}
	}
	return rangesAround(seen), nil
}

// rangesAround are the IPv4 ranges of addresses and prefixes; other texts are left out.
func rangesAround(seen []string) []netip.Prefix {
	var ranges []netip.Prefix
	for _, text := range seen {
		if !strings.Contains(text, "/") {
			text += "/32"
		}
		if r, err := netip.ParsePrefix(text); err == nil && r.Addr().Is4() {
			ranges = append(ranges, netip.PrefixFrom(r.Addr(), min(r.Bits(), usualBits)).Masked())
		}
	}
	slices.SortFunc(ranges, netip.Prefix.Compare)
	return slices.Compact(ranges)
}

// storageClass is the user's, else the host cluster's default; "" if it has none.
func (p *Provider) storageClass(ctx context.Context) (string, error) {
	list, err := p.api.StorageV1().StorageClasses().List(ctx, metav1.ListOptions{})
	if err != nil {
		return "", err
	}
	named := os.Getenv(classVariable)
	for _, c := range list.Items {
		if c.Name == named || named == "" && c.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" {
			return c.Name, nil
		}
	}
	if named == "" {
		return "", nil
	}
	return "", failure.New(fmt.Sprintf("the host cluster has no StorageClass %q (%s)", named, classVariable),
		failure.Exit(failure.CodeUsage), failure.Hint("kubectl get storageclasses lists them"))
}
