package upgrade

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// rewritten matches the files that "kubeadm upgrade" writes.
var rewritten = regexp.MustCompile(`^(` +
	`/var/lib/kubelet/(config\.yaml|instance-config\.yaml|kubeadm-flags\.env)|` +
	`/etc/kubernetes/(admin|super-admin|controller-manager|scheduler)\.conf|` +
	`/etc/kubernetes/manifests/(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)\.yaml|` +
	`/etc/kubernetes/pki/(apiserver[a-z-]*|front-proxy-client|etcd/(server|peer|healthcheck-client))\.(crt|key))$`)

// checkMounts refuses an upgrade that would overwrite one of the user's files.
func (n *node) checkMounts(ctx context.Context) error {
	var out strings.Builder
	if err := n.Provider.Exec(ctx, n.Machine.ID, provider.Command{Args: []string{"findmnt", "-rno", "TARGET"}, Stdout: &out}); err != nil {
		return fmt.Errorf("listing the mounts of node %s: %w", n.Machine.Name, err)
	}
	mounts := strings.Fields(out.String())
	i := slices.IndexFunc(mounts, rewritten.MatchString)
	if i < 0 {
		return nil
	}
	return cluster.UnfitError(fmt.Errorf("cannot upgrade node %s: kubeadm would overwrite the file that is mounted at %s", n.Machine.Name, mounts[i]),
		"create a cluster of the new version: kluster create --kubernetes-version %s", n.opt.To)
}
