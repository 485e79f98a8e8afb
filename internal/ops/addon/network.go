package addon

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// A cluster's pod network cannot be replaced, because its devices, routes and configuration stay on
// the nodes until the nodes are deleted.

// networkOf returns the add-on that provides the cluster's pod network, or "" if there is none.
func networkOf(ctx context.Context, cni string, client dynamic.Interface) (string, error) {
	if cni != nodespec.NoNetwork {
		return nodespec.AddonNetwork(cni), nil
	}
	table, err := addonspec.Load()
	if err != nil {
		return "", err
	}
	have, err := readRecords(ctx, client)
	for _, r := range have { // a pod network may have been installed after the cluster was created
		if slices.Contains(table.PodNetworks(), r.Name) {
			return r.Name, nil
		}
	}
	return "", err
}

// checkNetwork refuses to install a CNI add-on if the cluster already has a different CNI plugin.
func (j *Job) checkNetwork(ctx context.Context, cni string, client kubernetes.Interface) error {
	i := slices.IndexFunc(j.All, func(a addonspec.Addon) bool { return a.PodNetwork })
	if i < 0 {
		return nil
	}
	has, err := networkOf(ctx, cni, j.Client)
	if err != nil || has == j.All[i].Name {
		return err
	}
	if has == "" {
		if has, err = nonAddonNetwork(ctx, cni, client); has == "" || err != nil {
			return err
		}
	}
	return cluster.PreconditionError(fmt.Errorf("cannot install pod network %s: the cluster already uses %s; nothing was changed", j.All[i].Name, has),
		"create a new cluster with it: kluster create --cni %s", j.All[i].Name)
}

// CheckFamilies refuses add-ons that do not support the cluster's IP families.
func (j *Job) CheckFamilies(podSubnets []netip.Prefix) error {
	hasIPv6 := slices.ContainsFunc(podSubnets, func(p netip.Prefix) bool { return p.Addr().Is6() })
	for _, a := range j.All {
		if a.IPv4Only && hasIPv6 {
			return failure.New(fmt.Sprintf("add-on %s supports only IPv4 clusters", a.Name),
				failure.Hint("use networking.ipFamily: ipv4, or install %s yourself in a cluster with --cni none", a.Name), failure.Exit(failure.CodeUsage))
		}
	}
	return nil
}

// nonAddonNetwork describes a pod network that was not installed as an add-on. It returns "" if the
// cluster has no pod network.
func nonAddonNetwork(ctx context.Context, cni string, client kubernetes.Interface) (string, error) {
	if cni != nodespec.NoNetwork {
		return "kluster's built-in pod network", nil
	}
	var nodes *corev1.NodeList
	err := apicall.Persist(ctx, "listing nodes", func(ctx context.Context) (err error) {
		nodes, err = client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return readiness.NodeNotReady(&n) == "" }) {
		return "a manually installed pod network", nil // nodes become Ready only with a pod network
	}
	return "", nil
}

// checkNotNetwork fails if one of the add-ons to uninstall is a pod network.
func checkNotNetwork(selected []record) error {
	table, err := addonspec.Load()
	if err != nil {
		return err
	}
	for _, r := range selected {
		if slices.Contains(table.PodNetworks(), r.Name) {
			return cluster.PreconditionError(fmt.Errorf("cannot uninstall %s: it is the cluster's pod network; nothing was changed", r.Name),
				"create a new cluster with a different pod network: kluster create --cni NAME")
		}
	}
	return nil
}
