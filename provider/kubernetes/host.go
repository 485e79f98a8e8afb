package kubernetes

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// Host implements provider.Provider. CPUs and Memory are summed over the schedulable host nodes.
// Cgroups and capabilities vary between host nodes, so each node detects them at boot.
func (p *Provider) Host(ctx context.Context) (provider.Host, error) {
	all, err := p.machines(ctx)
	h := provider.Host{Engine: "Kubernetes " + p.version, APIVersion: "v1", Endpoint: p.config.Host, Arch: runtime.GOARCH}
	for i, n := range schedulable(all) {
		// If the host nodes have different architectures, prefer the local one, because kluster
		// builds images for it.
		if info := n.Status.NodeInfo; i == 0 || info.Architecture == runtime.GOARCH {
			h.Kernel, h.Arch = info.KernelVersion, info.Architecture
		}
		h.CPUs += int(n.Status.Capacity.Cpu().Value())
		h.Memory += n.Status.Capacity.Memory().Value()
	}
	if err != nil {
		return h, err
	}
	return h, ctx.Err()
}

func (p *Provider) listMachines(ctx context.Context) ([]corev1.Node, error) {
	list, err := p.api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, explain(err, "listing the host cluster's nodes")
	}
	return list.Items, nil
}

// schedulable returns the Linux host nodes that can run pods. NotReady and cordoned nodes have
// taints, so the taint check excludes them too.
func schedulable(all []corev1.Node) []corev1.Node {
	return slices.DeleteFunc(slices.Clone(all), func(n corev1.Node) bool {
		return n.Status.NodeInfo.OperatingSystem != "linux" ||
			slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule })
	})
}

// assumedPrefixBits is the prefix length to assume when an address range is inferred from
// individual addresses.
const assumedPrefixBits = 16

// Ranges implements provider.HostCluster. No API lists all address ranges, so they are inferred
// from Nodes, ServiceCIDRs, and the addresses of pods and Services in kube-system.
func (p *Provider) Ranges(ctx context.Context) ([]netip.Prefix, error) {
	all, err := p.machines(ctx)
	if err != nil {
		return nil, err
	}
	const what = "detecting the host cluster's address ranges"
	pods, err := p.api.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, explain(err, what)
	}
	services, err := p.api.CoreV1().Services(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, explain(err, what)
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
	if list, err := p.api.NetworkingV1().ServiceCIDRs().List(ctx, metav1.ListOptions{}); err == nil { // available since v1.33
		for _, c := range list.Items {
			seen = append(seen, c.Spec.CIDRs...)
		}
	}
	return rangesAround(seen), nil
}

// rangesAround widens each IPv4 address or CIDR to at least a /16, and returns the distinct ranges.
// It ignores strings that are not IPv4.
func rangesAround(seen []string) []netip.Prefix {
	var ranges []netip.Prefix
	for _, text := range seen {
		if !strings.Contains(text, "/") {
			text += "/32"
		}
		if r, err := netip.ParsePrefix(text); err == nil && r.Addr().Is4() {
			ranges = append(ranges, netip.PrefixFrom(r.Addr(), min(r.Bits(), assumedPrefixBits)).Masked())
		}
	}
	slices.SortFunc(ranges, netip.Prefix.Compare)
	return slices.Compact(ranges)
}

// storageClass returns the StorageClass that the user selected, or else the host cluster's default.
// It returns "" if there is neither.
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
	return "", failure.New(fmt.Sprintf("StorageClass %q (from %s) not found in the host cluster", named, classVariable),
		failure.Exit(failure.CodeUsage), failure.Hint("list the available classes with: kubectl get storageclasses"))
}
