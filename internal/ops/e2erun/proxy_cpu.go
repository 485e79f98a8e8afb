package e2erun

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
)

// proxyCPUPatch is a patch that adds a CPU request to kube-proxy. kubeadm does not set one.
const proxyCPUPatch = `{"spec": {"template": {"spec": {"containers": [{"name": "kube-proxy", "resources": {"requests": {"cpu": "100m"}}}]}}}}`

// reserveProxyCPU gives kube-proxy a CPU request, so that it stays responsive while specs saturate
// the CPUs. Otherwise pods with CPU requests starve kube-proxy. A new Service can then be
// unreachable for 30 seconds, which makes some specs time out.
func reserveProxyCPU(ctx context.Context, client kubernetes.Interface) error {
	_, err := client.AppsV1().DaemonSets(metav1.NamespaceSystem).Patch(
		ctx, "kube-proxy", types.StrategicMergePatchType, []byte(proxyCPUPatch), metav1.PatchOptions{},
	)
	if err != nil && !apierrors.IsNotFound(err) { // kube-proxy may be disabled
		return fmt.Errorf("setting kube-proxy CPU request: %w", err)
	}
	return nil
}
