package boot

import (
	"context"
	"errors"
	"os"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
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

func tidyManifests(_ context.Context, m *Machine) error {
	err := m.remove(agentapi.Manifest(agentapi.TestPod))
	for _, pod := range agentapi.ControlPlane {
		if next := agentapi.NextManifest(pod); m.exists(next) {
			err = errors.Join(err, os.Rename(m.path(next), m.path(agentapi.Manifest(pod))))
		}
	}
	return err
}
