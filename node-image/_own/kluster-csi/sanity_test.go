package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kubernetes-csi/csi-test/v5/pkg/sanity"
)

// mountsVariable is set when the test binary runs in its own mount namespace.
const mountsVariable = "KLUSTER_TEST_MOUNTS"

// inMountNamespace reruns the test as root in a new mount namespace. It returns true in the rerun
// and false in the original process.
func inMountNamespace(t *testing.T) bool {
	t.Helper()
	if os.Getenv(mountsVariable) != "" {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), mountsVariable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	if os.Geteuid() != 0 {
		own := func(id int) []syscall.SysProcIDMap { return []syscall.SysProcIDMap{{HostID: id, Size: 1}} }
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings, cmd.SysProcAttr.GidMappings = own(os.Getuid()), own(os.Getgid())
	}
	out, err := cmd.CombinedOutput()
	if failed := new(exec.ExitError); err != nil && !errors.As(err, &failed) {
		t.Skipf("this user may not have a mount namespace: %v", err)
	}
	if err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	return false
}

// TestSanity runs upstream's test suite to check that the driver follows the CSI specification.
func TestSanity(t *testing.T) {
	if !inMountNamespace(t) {
		return
	}
	dir := t.TempDir()
	s, err := openStore(filepath.Join(dir, "store"), "node-1")
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "csi.sock")
	l, err := listen(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	server := newServer(s, registration{endpoint: socket})
	go server.Serve(l)
	defer server.Stop()
	config := sanity.NewTestConfig()
	config.Address = "unix:" + socket
	config.TargetPath, config.StagingPath = filepath.Join(dir, "target"), filepath.Join(dir, "staging")
	sanity.Test(t, config)
	for _, k := range []kind{volumes, snapshots, staging} {
		left, err := os.ReadDir(filepath.Join(s.dir, string(k)))
		if err != nil || len(left) > 0 {
			t.Errorf("left in %s: %v, err = %v", k, left, err)
		}
	}
}
