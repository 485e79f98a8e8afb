package upgrade

import (
	"context"
	"fmt"
	"regexp"

	"github.com/kluster-project/kluster/internal/cluster"
)

// rewritten matches the files that "kubeadm upgrade" writes.
var rewritten = regexp.MustCompile(`^(` +
	`/var/lib/kubelet/(config\.yaml|instance-config\.yaml|kubeadm-flags\.env)|` +
	`/etc/kubernetes/manifests/(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)\.yaml|` +
	cluster.KubeadmCerts + `)$`)

// checkMounts rejects an upgrade that would overwrite a file mounted by the user.
func (n *node) checkMounts(ctx context.Context) error {
	at, err := n.drain.Node.MountedAt(ctx, rewritten)
	if at == "" {
		return err
	}
	return cluster.PreconditionError(fmt.Errorf("cannot upgrade node %s: kubeadm would overwrite the file mounted at %s", n.drain.Node.Name, at),
		"create a cluster with the new version: kluster create --kubernetes-version %s", n.opt.To)
}
