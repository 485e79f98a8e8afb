package addon

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/addon/addonspec"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// A cluster's pod network cannot be replaced, because its devices, routes and configuration stay on
// the nodes until the nodes are deleted.

// MayBeNetwork reports whether a cluster with this CNI setting (nodespec.Node.CNI) may get its CNI
// plugin from an add-on.
func MayBeNetwork(cni string) bool {
	return cni == nodespec.NoNetwork || nodespec.AddonNetwork(cni) != ""
}

// LoadNetwork loads the pod network's images into nodes if the pod network is an add-on.
func LoadNetwork(ctx context.Context, env *cluster.Env, cni string, client dynamic.Interface, nodes []provider.Node, step status.Step) error {
	name, err := networkOf(ctx, cni, client)
	if name == "" || err != nil {
		return err
	}
	inUse, err := daemonImages(ctx, client, name)
	if err != nil {
		return err
	}
	return loadImages(ctx, env, []string{name}, inUse, nodes, step)
}

// daemonImages lists the images of an add-on's DaemonSets.
func daemonImages(ctx context.Context, client dynamic.Interface, addon string) ([]string, error) {
	var list *unstructured.UnstructuredList
	err := apicall.Persist(ctx, "listing the DaemonSets of "+addon, func(ctx context.Context) (err error) {
		list, err = client.Resource(appsv1.SchemeGroupVersion.WithResource("daemonsets")).List(ctx, metav1.ListOptions{LabelSelector: Label + "=" + addon})
		return err
	})
	if err != nil {
		return nil, err
	}
	var images []string
	for _, item := range list.Items {
		var set appsv1.DaemonSet
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &set); err != nil {
			return nil, fmt.Errorf("reading DaemonSet %s: %w", item.GetName(), err)
		}
		for _, c := range set.Spec.Template.Spec.Containers {
			images = append(images, c.Image)
		}
	}
	return images, nil
}

// LoadInstalled loads the images of installed add-ons into nodes. It skips the pod network add-on.
func LoadInstalled(ctx context.Context, env *cluster.Env, client dynamic.Interface, nodes []provider.Node, step status.Step) error {
	table, err := addonspec.Load()
	if err != nil {
		return err
	}
	have, err := readRecords(ctx, client)
	if err != nil {
		return err
	}
	var names []string
	for _, r := range have {
		if slices.Contains(table.Names(), r.Name) && !slices.Contains(table.PodNetworks(), r.Name) {
			names = append(names, r.Name)
		}
	}
	return loadImages(ctx, env, names, nil, nodes, step)
}

// loadImages loads the named add-ons' images into nodes, under the tags that the cluster already
// uses (inUse). Retagging is needed because an upstream image and kluster's build of it have
// different tags, and only one of the two may be available.
func loadImages(ctx context.Context, env *cluster.Env, names, inUse []string, nodes []provider.Node, step status.Step) error {
	j, err := NewJob(env, names)
	if err != nil || len(j.Refs) == 0 {
		return err
	}
	defer j.Close()
	if err := j.Prepare(ctx, j.Refs, step); err != nil {
		return err
	}
	for _, ref := range inUse {
		if !slices.Contains(j.Refs, strings.TrimSuffix(ref, build.ModifiedTag)) {
			continue // a user-supplied image
		}
		if err := j.images.Rename(ref); err != nil {
			return err
		}
	}
	j.Nodes = nodes
	return j.Load(ctx, step)
}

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
	if slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return apicall.NotReady(&n) == "" }) {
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
