package boot

import (
	"os"
	"testing"
)

func TestBootLeavesMountedFiles(t *testing.T) {
	mine := map[string]string{
		"/etc/machine-id": "mine", "/etc/containerd/config.toml": "mine", "/etc/resolv.conf": "nameserver 127.0.0.11\nsearch mine\n",
		"/etc/cni/net.d/10-kluster.conflist": "mine", proxyFile: "mine",
	}
	m, _ := newMachine(t, mine)
	m.Node.Runtime, m.Node.KeepDNSSearch = "containerd", false
	m.Node.Mounts = []string{"/etc/machine-id", "/etc/resolv.conf", "/etc/containerd", "/etc/cni", "/etc/systemd/system.conf.d"}
	put(t, m.Root, "/proc/net/udp", "")
	put(t, m.Root, "/proc/net/tcp", "")
	steps := []Step{{Run: setMachineID}, {Run: configureRuntime}, {Run: configurePodNetwork}, {Run: passProxy}, {Run: exposeDNS}}
	for range 2 {
		for i, step := range steps {
			if err := step.Run(t.Context(), m); err != nil {
				t.Fatalf("step %d: %v", i, err)
			}
		}
	}
	for path, want := range mine {
		if got := m.text(t, path); got != want {
			t.Errorf("%s was rewritten:\n%s", path, got)
		}
	}
}

func TestOwnFilesInAMountedDirectory(t *testing.T) {
	const path = "/etc/containerd/certs.d/docker.io/hosts.toml"
	m, _ := newMachine(t, nil)
	m.Node.Mounts = []string{"/etc/containerd/certs.d"}
	write := func(text, want string) {
		t.Helper()
		if err := m.write(path, text, 0o644); err != nil || m.text(t, path) != want {
			t.Fatalf("writing %q: %v; the file has %q, want %q", text, err, m.text(t, path), want)
		}
	}
	write("first", "first")
	write("second", "second")
	put(t, m.Root, path, "edited")
	write("third", "edited")
	if err := m.remove(path); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(m.path(path)); err != nil {
		t.Errorf("the edited file was removed: %v", err)
	}
}

func TestMountedSystemCertificatesAreNotUpdated(t *testing.T) {
	m, _ := newMachine(t, map[string]string{"/usr/local/share/ca-certificates/new.crt": "new"})
	for _, at := range []string{"/etc/ssl", "/etc/ssl/certs/ca-certificates.crt", "/data"} {
		m.Node.Mounts = []string{at}
		if got := hasNewCAs(m); got != (at == "/data") {
			t.Errorf("with %s mounted, updates the certificates: %v", at, got)
		}
	}
}
