package kubeconfig

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestCheckPermissions(t *testing.T) {
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, nil, 0); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(dir, 0o555); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(dir, 0o755) }) // so that a non-root user can remove dir
	for name, path := range map[string]string{
		"file":   secret,
		"folder": filepath.Join(dir, "config"),
		"above":  filepath.Join(dir, "a", "b", "config"),
	} {
		if err := withoutRoot(t, func() error { return Check(path, "kluster-a") }); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}

// withoutRoot calls f. If the tests run as root, f runs as an unprivileged user.
func withoutRoot(t *testing.T, f func() error) error {
	t.Helper()
	if os.Getuid() != 0 {
		return f()
	}
	const nobody = 65534
	done := make(chan error)
	go func() {
		// Never unlock the thread. It then exits with this goroutine, so no other goroutine runs
		// with the changed user ID.
		runtime.LockOSThread()
		if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, nobody, nobody, nobody); errno != 0 {
			done <- errno
			return
		}
		done <- f()
	}()
	return <-done
}

// Save writes through a symlink or a named pipe instead of replacing it.
func TestSaveElsewhere(t *testing.T) {
	dir := t.TempDir()
	link, target := filepath.Join(dir, "link"), filepath.Join(dir, "target")
	if err := os.Symlink("target", link); err != nil {
		t.Fatal(err)
	}
	if err := Save(link, []byte("conf")); err != nil {
		t.Fatal(err)
	}
	if to, err := os.Readlink(link); err != nil || to != "target" || string(readFile(t, target)) != "conf" {
		t.Errorf("link to %q, %v; target holds %q", to, err, readFile(t, target))
	}
	fifo := filepath.Join(dir, "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	read := make(chan []byte)
	go func() { data, _ := os.ReadFile(fifo); read <- data }()
	if err := Save(fifo, []byte("conf")); err != nil {
		t.Fatal(err)
	}
	if got := <-read; string(got) != "conf" {
		t.Errorf("through the pipe came %q", got)
	}
	if info, err := os.Lstat(fifo); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		t.Errorf("the pipe is %v, %v", info, err)
	}
}

func TestSudoKeepsTheOwner(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	owner := cmp.Or(os.Getuid(), 1234) // only root can give a file away
	if err := errors.Join(os.WriteFile(path, []byte(theirs), 0o600), os.Chown(path, owner, -1)); err != nil {
		t.Fatal(err)
	}

	mergeInto(t, path, "kluster-a")

	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil || int(stat.Uid) != owner {
		t.Errorf("got the owner %d and %v, want %d", stat.Uid, err, owner)
	}
}
