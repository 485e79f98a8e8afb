//go:build linux

package requests

import (
	"os"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestOnlyKlustersFilesAreCompared(t *testing.T) {
	const unit = "/etc/systemd/system/kubelet.service"
	n := newFakeNode(t)
	for _, file := range []string{manifestsDir + "/etcd.yaml", "/etc/containerd/config.toml", "/var/lib/kubelet/config.yaml", unit} {
		n.write(file, "")
	}
	n.do(agentapi.StepSaveConfig.With("saved"))

	for _, file := range []string{
		"/var/lib/kubelet/config.yaml", "/etc/cni/net.d/00 mine.conf", "/etc/kubernetes/pki/ca.crt", manifestsDir + "/etcd.yaml",
		"/etc/containerd/certs.d/hosts.toml", "/etc/cni/net.d/calico-kubeconfig", "/etc/systemd/system/cron.service",
	} {
		n.write(file, "changed")
	}
	n.must(os.Remove(n.path("/etc/containerd/config.toml")))
	n.must(os.Remove(n.path(unit)))
	n.must(os.Symlink("/dev/null", n.path(unit)))
	config := n.do(agentapi.StepKeepConfig.With([]string{manifestsDir + "/etcd.yaml"}), agentapi.StepConfig).Config

	expect(t, "changes", config.Changed("saved"), []agentapi.File{
		{Path: "/etc/cni/net.d/00 mine.conf", Exists: true},
		{Path: "/etc/containerd/config.toml", Saved: true},
		{Path: unit, Saved: true, Exists: true},
		{Path: "/var/lib/kubelet/config.yaml", Saved: true, Exists: true},
	})
	expect(t, "changes without a saved copy", config.Changed("older"), nil)
}

func TestARepairDoesNotWriteThroughALink(t *testing.T) {
	saved, n := newFakeNode(t), newFakeNode(t)
	saved.write("/config", "saved")
	saved.write("/gone/config", "saved")
	n.write("/data", "mine")
	n.must(os.Symlink("data", n.path("/config")))
	n.must(os.Symlink("data", n.path("/added")))

	n.must(mirror(saved.Root, n.Root, "/config", "/added", "/gone/config"))

	for file, want := range map[string]string{"/data": "mine", "/config": "saved", "/gone/config": "saved", "/added": ""} {
		expect(t, file, n.text(file), want)
	}
}
