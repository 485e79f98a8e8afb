package nodeconfig

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// shell runs commands in a directory, with the functions of config.sh.
func shell(t *testing.T, dir, commands string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-c", script+commands)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", commands, err)
	}
	return string(out)
}

func TestOnlyKlustersFilesAreCompared(t *testing.T) {
	out := shell(t, t.TempDir(), `
		mkdir -p etc/{kubernetes/{manifests,pki},containerd/certs.d,cni/net.d,systemd/system} var/lib/kubelet
		touch etc/kubernetes/manifests/etcd.yaml etc/containerd/config.toml var/lib/kubelet/config.yaml
		ln -s /usr/lib/kubelet.service etc/systemd/system/kubelet.service
		index_files . saved

		echo changed >var/lib/kubelet/config.yaml
		rm etc/containerd/config.toml
		touch 'etc/cni/net.d/00 mine.conf'
		ln -sf /dev/null etc/systemd/system/kubelet.service
		touch etc/kubernetes/pki/ca.crt etc/containerd/certs.d/hosts.toml etc/cni/net.d/calico-kubeconfig etc/systemd/system/cron.service
		index_files . -`)
	want := []File{
		{Path: "/etc/cni/net.d/00 mine.conf", Exists: true},
		{Path: "/etc/containerd/config.toml", Saved: true},
		{Path: "/etc/systemd/system/kubelet.service", Saved: true, Exists: true},
		{Path: "/var/lib/kubelet/config.yaml", Saved: true, Exists: true},
	}
	if diff := cmp.Diff(want, Parse(out).Changed("saved")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if got := Parse(out).Changed("older"); got != nil {
		t.Errorf("without a saved copy, a repair would remove %v", got)
	}
}

func TestRestoreDoesNotWriteThroughALink(t *testing.T) {
	dir := t.TempDir()
	got := shell(t, dir, `
		mkdir -p "copy$PWD/gone" && echo saved >"copy$PWD/config" && echo saved >"copy$PWD/gone/config"
		echo mine >data && ln -s data config && ln -s data added
		for path in config added gone/config; do restore_file copy "$PWD/$path"; done
		cat data config gone/config`)
	if _, err := os.Lstat(filepath.Join(dir, "added")); got != "mine\nsaved\nsaved\n" || err == nil {
		t.Errorf("the files hold %q; the added link: %v", got, err)
	}
}
