package docker

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// nobody is the UID of an unprivileged user.
const nobody = 65534

// Reserve the main thread, so that asOrdinaryUser never changes its UID. The main thread never
// exits, and /proc reports its UID as the UID of the whole process.
func init() { runtime.LockOSThread() }

// asOrdinaryUser runs the given function as a non-root user who owns dir.
func asOrdinaryUser(t *testing.T, dir string, do func()) {
	t.Helper()
	if os.Geteuid() != 0 {
		do()
		return
	}
	err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chown(name, nobody, nobody))
	}))
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan syscall.Errno)
	go func() {
		runtime.LockOSThread() // for good: only this thread is another user's, and it ends with the goroutine
		_, _, errno := syscall.RawSyscall(unix.SYS_SETRESUID, nobody, nobody, nobody)
		if errno == 0 {
			do()
		}
		done <- errno
	}()
	if errno := <-done; errno != 0 {
		t.Fatal(errno)
	}
}

// TestDiskImageUnreadable checks that openDisk fails if a requested layer has an unreadable file,
// so that kluster falls back to "docker save". Rootless Docker stores files that belong to other
// users, which kluster can list but not read.
func TestDiskImageUnreadable(t *testing.T) {
	s := newDiskStore(t)
	if err := os.Chmod(filepath.Join(s.dirs[0], "b"), 0); err != nil {
		t.Fatal(err)
	}
	asOrdinaryUser(t, s.info.DockerRootDir, func() {
		if _, err := openDisk(s.info, s.held, map[string]bool{s.held.RootFS.Layers[0]: true}); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("opened a layer with an unreadable file: %v", err)
		}
		if _, err := openDisk(s.info, s.held, map[string]bool{s.held.RootFS.Layers[1]: true}); err != nil {
			t.Errorf("the other layer: %v", err)
		}
	})
}
