package host_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/wait"
)

func TestStartedOfZombie(t *testing.T) {
	name := filepath.Join(t.TempDir(), "a (1) copy") // the name appears in /proc/PID/stat
	if err := os.Symlink("/bin/true", name); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), name)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	// Wait for the process to exit without reaping it.
	if err := unix.Waitid(unix.P_PID, cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := host.Started(cmd.Process.Pid); !errors.Is(err, os.ErrProcessDone) {
		t.Errorf("err = %v", err)
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestStartedOfExitedProcess(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "true")
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	if _, err := host.Started(cmd.Process.Pid); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("err = %v", err)
	}
}

// TestTogether checks that a process's children are killed with it.
func TestTogether(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	dir := t.TempDir()
	cmd := host.InProcessGroup(exec.CommandContext(ctx, "/bin/sh", "-c", `sleep 60 & echo $! >pid.tmp; mv pid.tmp pid; wait`))
	cmd.Dir = dir
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var child int
	for child == 0 && wait.For(t.Context(), 10*time.Millisecond) {
		if data, err := os.ReadFile(filepath.Join(dir, "pid")); err == nil {
			if _, err := fmt.Sscan(string(data), &child); err != nil {
				t.Fatal(err)
			}
		}
	}
	cancel()
	if err := cmd.Wait(); err == nil {
		t.Error("it was not ended")
	}
	for !errors.Is(syscall.Kill(child, 0), syscall.ESRCH) && !zombie(child) {
		if !wait.For(t.Context(), 10*time.Millisecond) {
			t.Fatal("its child lives")
		}
	}
}

// zombie reports whether a process has exited but has not been reaped.
func zombie(pid int) bool {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && strings.Contains(string(data), ") Z ")
}

// TestLocks checks exclusive and shared locks.
func TestLocks(t *testing.T) {
	open := func() *os.File {
		f, err := host.OpenDir(t.TempDir() + "/..")
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	first, second, third := open(), open(), open()
	defer third.Close()
	for f, how := range map[*os.File]host.Lock{first: {Shared: true}, second: {Shared: true, Wait: true}} {
		if err := how.Take(f); err != nil {
			t.Fatal(err)
		}
	}
	if err := (host.Lock{}).Take(third); !errors.Is(err, host.ErrLocked) {
		t.Errorf("locked by two: %v", err)
	}
	if err := errors.Join(first.Close(), second.Close(), host.Lock{}.Take(third)); err != nil {
		t.Errorf("all have let go: %v", err)
	}
}

func TestGiveFile(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `cat "$FILE"`)
	path, free, err := host.PassFile(cmd, "secret", []byte("the content"))
	if err != nil {
		t.Fatal(err)
	}
	defer free()
	cmd.Env = append(os.Environ(), "FILE="+path)
	if out, err := cmd.Output(); err != nil || string(out) != "the content" {
		t.Errorf("%q, %v", out, err)
	}
}
