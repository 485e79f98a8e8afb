package boot

import (
	"context"
	"fmt"
	"os"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// manifestsDir is kubeadm's static pod manifest directory.
const manifestsDir = "/etc/kubernetes/manifests"

func (m *Machine) isControlPlane() bool { return m.Node.Role == nodespec.RoleControlPlane }

// makeManifestsFolder creates manifestsDir with the mode that kubeadm uses, since the kubelet may
// start before kubeadm.
func makeManifestsFolder(_ context.Context, m *Machine) error {
	if err := os.MkdirAll(m.path(manifestsDir), 0o700); err != nil {
		return fmt.Errorf("creating the static pod directory: %w", err)
	}
	return nil
}
