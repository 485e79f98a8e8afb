package boot

import (
	"context"
	"os"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// manifestsDir is kubeadm's static pod manifest directory.
const manifestsDir = "/etc/kubernetes/manifests"

func (m *Machine) isControlPlane() bool { return m.Node.Role == nodespec.RoleControlPlane }

// createManifestsDir creates manifestsDir with the mode that kubeadm uses, since the kubelet may
// start before kubeadm.
func createManifestsDir(_ context.Context, m *Machine) error {
	return os.MkdirAll(m.path(manifestsDir), 0o700)
}
