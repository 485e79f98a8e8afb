package upgrade

import (
	"context"
	"fmt"
	"regexp"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
)

// rewritten matches the files that "kubeadm upgrade" writes.
var rewritten = regexp.MustCompile(`^(` +
	`/var/lib/kubelet/(config\.yaml|instance-config\.yaml|kubeadm-flags\.env)|` +
	`/etc/kubernetes/manifests/(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)\.yaml|` +
	innode.KubeadmCerts + `)$`)

// checkMounts rejects an upgrade that would overwrite a file mounted by the user.
func (n *node) checkMounts(ctx context.Context) error {
	at, err := innode.MountedAt(ctx, n.drain.Provider, n.drain.Machine, rewritten)
	if at == "" {
		return err
	}
	return cluster.PreconditionError(fmt.Errorf("cannot upgrade node %s: kubeadm would overwrite the file mounted at %s", n.drain.Machine.Name, at),
		"create a cluster with the new version: kluster create --kubernetes-version %s", n.opt.To)
}
