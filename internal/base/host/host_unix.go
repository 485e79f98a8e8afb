//go:build unix

package host

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Take locks an open file.
func (l Lock) Take(f *os.File) error {
	how := syscall.LOCK_EX
	if l.Shared {
		how = syscall.LOCK_SH
	}
	if !l.Wait {
		how |= syscall.LOCK_NB
	}
	err := syscall.Flock(int(f.Fd()), how)
	for errors.Is(err, syscall.EINTR) { // interrupted by a Go runtime signal
		err = syscall.Flock(int(f.Fd()), how)
	}
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

// OpenDir opens a directory for locking.
func OpenDir(dir string) (*os.File, error) { return os.Open(dir) }

// CloseDir closes the result of OpenDir.
func CloseDir(f *os.File) { f.Close() }

func lead(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
}

func killGroup(leader *os.Process) error { return syscall.Kill(-leader.Pid, syscall.SIGKILL) }

// Detach configures cmd to run in a new session, where the terminal's signals do not reach it.
func Detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// CPUTime returns the CPU time used by this process and its exited children.
func CPUTime() time.Duration {
	var all time.Duration
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var use unix.Rusage
		if unix.Getrusage(who, &use) == nil { // cannot fail for these arguments
			all += time.Duration(use.Utime.Nano() + use.Stime.Nano())
		}
	}
	return all
}

// DiskFull reports whether err was caused by a full disk or an exceeded quota.
func DiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// MayWrite returns an error if the current user cannot create files in dir.
func MayWrite(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }

// Owner returns a file's UID and GID. ok is false if they are unavailable.
func Owner(info fs.FileInfo) (uid, gid int, ok bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(st.Uid), int(st.Gid), true
}

// Names returns a file's inode number and hard link count. ok is false if they are unavailable.
func Names(info fs.FileInfo) (file, names uint64, ok bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return st.Ino, uint64(st.Nlink), true //nolint:unconvert // narrower on other systems
}

// OnResize relays terminal resize signals to the channel until signal.Stop is called.
func OnResize(changed chan<- os.Signal) { signal.Notify(changed, syscall.SIGWINCH) }

func openScratch(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	return f, os.Remove(name)
}
