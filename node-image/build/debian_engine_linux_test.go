package build

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/tarstream"
)

// installCommand returns apt.sh's install step for a root directory, with an apt that does nothing.
func installCommand(t *testing.T, root string) *exec.Cmd {
	t.Helper()
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "apt-get"), []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-euc", aptScript, "sh", "install")
	cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "INPUT=" + t.TempDir(), "SOURCES="}
	cmd.Dir = root
	return cmd
}

// kluster renews the lease of the build container by writing a file to its root directory.
func TestInstallPacksARootWhoseLeaseIsRenewed(t *testing.T) {
	root := t.TempDir()
	lease := filepath.Join(root, ".kluster-lease")
	if err := os.WriteFile(lease, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	// The file is larger than a pipe's buffer, so tar cannot finish before the test has read it.
	if err := os.WriteFile(filepath.Join(root, "large"), make([]byte, 4<<20), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := installCommand(t, root)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	var names []string
	err = tarstream.Drain(stdout, func(h *tar.Header, _ io.Reader) error {
		names = append(names, strings.TrimSuffix(h.Name, "/"))
		if h.Name != "./large" {
			return nil
		}
		if err := os.Remove(lease); err != nil {
			return err
		}
		return os.WriteFile(lease, nil, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v: %s", err, &stderr)
	}
	if diff := cmp.Diff([]string{"dev", "proc", "sys", "./large"}, names); diff != "" {
		t.Errorf("entries (-want +got):\n%s", diff)
	}
}
