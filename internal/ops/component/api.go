package component

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
)

// addedLabel marks the RuntimeClasses that "kluster component add" creates.
const addedLabel = "kluster.dev/component"

// checkClass returns an error if the named RuntimeClass exists and was not created by Add.
func checkClass(ctx context.Context, client kubernetes.Interface, name string) error {
	class, err := apicall.Fetch(ctx, "getting RuntimeClass "+name, func(ctx context.Context) (*nodev1.RuntimeClass, error) {
		return client.NodeV1().RuntimeClasses().Get(ctx, name, metav1.GetOptions{})
	})
	if err == nil && class.Labels[addedLabel] == "" {
		return cluster.PreconditionError(fmt.Errorf("RuntimeClass %s already exists", name), "choose another name")
	}
	return apicall.Ignore(err, apierrors.IsNotFound)
}

// syncAPI updates the kube-proxy DaemonSet and the RuntimeClasses to match the user-supplied
// binaries that are installed in the nodes.
func syncAPI(ctx context.Context, c *change.Change) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.InspectTimeout)
	defer cancel()
	all, err := ListIn(ctx, c.Machines)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(r Replaced) bool { return r.Name == kubeProxy }) {
		if err := patchProxy(ctx, c.Client, false); apicall.Ignore(err, apierrors.IsNotFound) != nil {
			return err
		}
	}
	return apicall.Persist(ctx, "updating RuntimeClasses", func(ctx context.Context) error { return syncClasses(ctx, c.Client, all) })
}

func syncClasses(ctx context.Context, client kubernetes.Interface, all []Replaced) error {
	classes, err := client.NodeV1().RuntimeClasses().List(ctx, metav1.ListOptions{LabelSelector: addedLabel})
	if err != nil {
		return err
	}
	nodes := map[string][]string{} // by class
	for _, class := range classes.Items {
		nodes[class.Name] = nil
	}
	for _, r := range all {
		if r.Handler != "" {
			nodes[r.Name] = append(nodes[r.Name], r.Node)
		}
	}
	for name, on := range nodes {
		if err := syncClass(ctx, client, name, on); err != nil {
			return err
		}
	}
	return nil
}

// syncClass creates a RuntimeClass and labels the given nodes to match its node selector. If no
// nodes are given, it deletes the RuntimeClass.
func syncClass(ctx context.Context, client kubernetes.Interface, name string, on []string) error {
	label := addonspec.OCILabel + name
	labeled, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: label})
	if err != nil {
		return err
	}
	for _, node := range append(xslices.Map(labeled.Items, func(n corev1.Node) string { return n.Name }), on...) {
		value := "null"
		if slices.Contains(on, node) {
			value = `"true"`
		}
		patch := fmt.Appendf(nil, `{"metadata": {"labels": {%q: %s}}}`, label, value)
		if _, err := client.CoreV1().Nodes().Patch(ctx, node, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			return err
		}
	}
	if len(on) == 0 {
		return client.NodeV1().RuntimeClasses().Delete(ctx, name, metav1.DeleteOptions{})
	}
	_, err = client.NodeV1().RuntimeClasses().Create(ctx, &nodev1.RuntimeClass{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{addedLabel: name}},
		Handler:    name,
		Scheduling: &nodev1.Scheduling{NodeSelector: map[string]string{label: "true"}},
	}, metav1.CreateOptions{})
	return apicall.Ignore(err, apierrors.IsAlreadyExists)
}
