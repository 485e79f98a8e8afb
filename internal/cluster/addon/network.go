package addon

import (
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// A cluster keeps its pod network: nodes have devices, routes and configuration of it that
// go with them alone.

// MayBeNetwork reports whether an add-on may be the pod network of nodes that were made
// for cni (nodespec.Node.CNI).
func MayBeNetwork(cni string) bool {
	return cni == nodespec.NoNetwork || nodespec.AddonNetwork(cni) != ""
}

// LoadNetwork brings nodes the images of the pod network, if that is an add-on.
func (m *Manager) LoadNetwork(ctx context.Context, cni string, client dynamic.Interface, nodes []provider.Node, step status.Step) error {
	name, err := networkOf(ctx, cni, client)
	if name == "" || err != nil {
		return err
	}
	inUse, err := daemonImages(ctx, client, name)
	if err != nil {
		return err
	}
	return m.loadImages(ctx, []string{name}, inUse, nodes, step)
}

// daemonImages lists the images of an add-on's DaemonSets.
func daemonImages(ctx context.Context, client dynamic.Interface, addon string) ([]string, error) {
	var list *unstructured.UnstructuredList
	err := cluster.Persist(ctx, "listing the DaemonSets of "+addon, func(ctx context.Context) (err error) {
		list, err = client.Resource(appsv1.SchemeGroupVersion.WithResource("daemonsets")).List(ctx, metav1.ListOptions{LabelSelector: addonLabel + "=" + addon})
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

// LoadInstalled loads the images of a cluster's add-ons into nodes, except the pod network's.
func (m *Manager) LoadInstalled(ctx context.Context, client dynamic.Interface, nodes []provider.Node, step status.Step) error {
	table, err := addons.Load()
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
	return m.loadImages(ctx, names, nil, nodes, step)
}

// loadImages loads the images of add-ons. inUse are the names that the cluster has for them:
// it may have been created with upstream's image and now get the stand-in, or the reverse.
func (m *Manager) loadImages(ctx context.Context, names, inUse []string, nodes []provider.Node, step status.Step) error {
	j, err := m.NewJob(names)
	if err != nil || len(j.Refs) == 0 {
		return err
	}
	defer j.Close()
	if err := j.Prepare(ctx, j.Refs, step); err != nil {
		return err
	}
	for _, ref := range inUse {
		if !slices.Contains(j.Refs, strings.TrimSuffix(ref, build.ModifiedTag)) {
			continue // the user's own
		}
		if err := j.images.Rename(ref); err != nil {
			return err
		}
	}
	j.Nodes = nodes
	return j.Load(ctx, step)
}

// networkOf names the add-on that is a cluster's pod network, "" if none is.
func networkOf(ctx context.Context, cni string, client dynamic.Interface) (string, error) {
	if cni != nodespec.NoNetwork {
		return nodespec.AddonNetwork(cni), nil
	}
	table, err := addons.Load()
	if err != nil {
		return "", err
	}
	have, err := readRecords(ctx, client)
	for _, r := range have { // it may have been installed later
		if slices.Contains(table.PodNetworks(), r.Name) {
			return r.Name, nil
		}
	}
	return "", err
}

// refuseNetwork fails if there is a pod network among the add-ons, and the cluster has another.
func (j *Job) refuseNetwork(ctx context.Context, cni string, client kubernetes.Interface) error {
	i := slices.IndexFunc(j.All, func(a addons.Addon) bool { return a.PodNetwork })
	if i < 0 {
		return nil
	}
	has, err := networkOf(ctx, cni, j.Client)
	if err != nil || has == j.All[i].Name {
		return err
	}
	if has == "" {
		if has, err = unknownNetwork(ctx, cni, client); has == "" || err != nil {
			return err
		}
	}
	return cluster.UnfitError(fmt.Errorf("%s is a pod network, and the cluster has %s, which its pods keep as long as they run; nothing was changed", j.All[i].Name, has),
		"make a cluster with it: kluster create --cni %s", j.All[i].Name)
}

// unknownNetwork says what pod network a cluster has that is no add-on, "" if it has none.
func unknownNetwork(ctx context.Context, cni string, client kubernetes.Interface) (string, error) {
	if cni != nodespec.NoNetwork {
		return "kluster's own", nil
	}
	var nodes *corev1.NodeList
	err := cluster.Persist(ctx, "listing nodes", func(ctx context.Context) (err error) {
		nodes, err = client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return cluster.NotReady(&n) == "" }) {
		return "one that you installed", nil // without one, no node gets Ready
	}
	return "", nil
}

// keepNetwork refuses to uninstall a pod network.
func keepNetwork(going []record) error {
	table, err := addons.Load()
	if err != nil {
		return err
	}
	for _, r := range going {
		if slices.Contains(table.PodNetworks(), r.Name) {
			return cluster.UnfitError(fmt.Errorf("%s is the cluster's pod network, without which its pods reach nothing; nothing was changed", r.Name),
				"make a cluster with another: kluster create --cni NAME")
		}
	}
	return nil
}
