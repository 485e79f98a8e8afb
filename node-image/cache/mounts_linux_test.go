package cache

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// mounted reports whether something is mounted at a path.
func mounted(t *testing.T, path string) bool {
	t.Helper()
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(string(mounts), " "+path+" ")
}

func mount(t *testing.T, path string, own bool) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "mount", "-t", "tmpfs", "kluster-test", path)
	if own {
		cmd.SysProcAttr = OwnMounts(t.Context())
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Skipf("this user cannot mount: %v: %s", err, out)
	}
}

func TestMountsEndWithTheirProcess(t *testing.T) {
	dir := t.TempDir()
	mount(t, dir, true)
	if mounted(t, dir) {
		t.Errorf("%s is still mounted", dir)
		_ = exec.CommandContext(t.Context(), "umount", dir).Run()
	}
}

// TestMountsOfKilledBuild checks that sweep removes a killed build's directory even if it contains
// mounts. Older kluster versions left /proc mounted in the Debian root file system, which blocked
// its removal.
func TestMountsOfKilledBuild(t *testing.T) {
	c, err := Open(filepath.Join(t.TempDir(), "a cache"))
	if err != nil {
		t.Fatal(err)
	}
	left := filepath.Join(c.Dir, "tmp", "root-node")
	for _, dir := range []string{"root", "root/proc"} {
		if err := os.MkdirAll(filepath.Join(left, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		mount(t, filepath.Join(left, dir), false)
	}
	if err := c.sweep(time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(left); !os.IsNotExist(err) {
		t.Errorf("%s is left: %v", left, err)
	}
}
