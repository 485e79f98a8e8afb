package nodeupgrade

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
)

// adapt tells kubeadm what the user has removed or turned off. If the API is down, kubeadm reports that.
func (n *Node) adapt(ctx context.Context, upgrade kubeadm.Upgrade) kubeadm.Upgrade {
	if !n.drain.Node.IsControlPlane() {
		return upgrade
	}
	ctx, cancel := context.WithTimeout(ctx, ready.SettleTime)
	defer cancel()

	apps := n.drain.Client.AppsV1()
	upgrade.LacksDNS = isMissing(ctx, apps.Deployments(metav1.NamespaceSystem).Get, "coredns")
	upgrade.LacksProxy = isMissing(ctx, apps.DaemonSets(metav1.NamespaceSystem).Get, "kube-proxy")
	upgrade.LacksPodNetwork = ready.LacksPodNetwork(ctx, n.drain.Node)
	return upgrade
}

func isMissing[T any](ctx context.Context, get func(context.Context, string, metav1.GetOptions) (T, error), name string) bool {
	_, err := apicall.Fetch(ctx, "getting "+name, func(ctx context.Context) (T, error) {
		return get(ctx, name, metav1.GetOptions{})
	})
	return apierrors.IsNotFound(err)
}
