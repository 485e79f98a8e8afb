package create

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Node images that are made of downloads have no agnhost, and their kube-proxy has no nc.
func TestTheDNSProbeRunsInBusybox(t *testing.T) {
	var m nodespec.Manifest
	for _, name := range []string{"kube-proxy", "pause", "busybox", "local-path-provisioner"} {
		m.Images = append(m.Images, nodespec.ImageRecord{Ref: "example.com/" + name + ":1"})
	}
	images, err := findPreloaded(m)
	if err != nil {
		t.Fatal(err)
	}
	if got := (dnsProbe{image: images.busybox}).probe().Spec.Containers[0].Image; got != "example.com/busybox:1" {
		t.Errorf("the probe runs in %s", got)
	}
}

func TestTheDNSProbeDoesNotWaitForALostQuery(t *testing.T) {
	dir := t.TempDir()
	// The first attempt fails, but only after another one has started.
	const nc = `#!/bin/sh
if mkdir first; then read -r _ <lost; exit 1; fi
if mkdir second; then echo >lost; fi`
	if err := os.WriteFile(filepath.Join(dir, "nc"), []byte(nc), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "mkfifo lost; PATH=$PWD:$PATH\n"+strings.ReplaceAll(probeScript, "/dev/shm", "."))
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasPrefix(string(out), "resolved\n") {
		t.Errorf("got %q, %v", out, err)
	}
}
