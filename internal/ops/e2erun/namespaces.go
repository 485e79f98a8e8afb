package e2erun

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kluster-project/kluster/e2e/evidence"
)

// deleteSpecNamespaces deletes the namespaces that e2e.test kept for a spec that did not pass. The
// names come from the spec's output, which may also mention others, such as kube-system.
func deleteSpecNamespaces(ctx context.Context, client corev1.NamespaceInterface, names []string) error {
	var errs []error
	for _, name := range names {
		ns, err := client.Get(ctx, name, metav1.GetOptions{})
		if err == nil && ns.Labels[evidence.RunLabel] != "" {
			err = client.Delete(ctx, name, metav1.DeleteOptions{})
		}
		if !apierrors.IsNotFound(err) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
