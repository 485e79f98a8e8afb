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
	for errors.Is(err, syscall.EINTR) { // by a signal of Go's own
		err = syscall.Flock(int(f.Fd()), how)
	}
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

// OpenFolder opens a folder to be locked.
func OpenFolder(dir string) (*os.File, error) { return os.Open(dir) }

func lead(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
}

func killGroup(leader *os.Process) error { return syscall.Kill(-leader.Pid, syscall.SIGKILL) }

// Apart starts a command in a session of its own, which no signal of this terminal reaches.
func Apart(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// CPUTime is what this process has had of the processors, with the programs that it started
// and that have ended.
func CPUTime() time.Duration {
	var all time.Duration
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var use unix.Rusage
		if unix.Getrusage(who, &use) == nil { // it fails for no process that asks of itself
			all += time.Duration(use.Utime.Nano() + use.Stime.Nano())
		}
	}
	return all
}

// DiskFull reports whether a disk or a user's share of it is full.
func DiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// MayWrite fails where this user may not make files in a folder.
func MayWrite(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }

// Owner is whose a file is, by number; false where the system has no such numbers.
func Owner(info fs.FileInfo) (uid, gid int, ok bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(st.Uid), int(st.Gid), true
}

// Names tells a file from others on its disk, and how many names it has; false where that
// is not known.
func Names(info fs.FileInfo) (file, names uint64, ok bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return st.Ino, uint64(st.Nlink), true //nolint:unconvert // narrower on other systems
}

// OnResize tells when the terminal has another size, until signal.Stop.
func OnResize(changed chan<- os.Signal) { signal.Notify(changed, syscall.SIGWINCH) }

func openScratch(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	return f, os.Remove(name)
}
