package host

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// Take locks an open file.
func (l Lock) Take(f *os.File) error {
	var how uint32
	if !l.Shared {
		how |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	if !l.Wait {
		how |= windows.LOCKFILE_FAIL_IMMEDIATELY
	}
	// A lock of Windows keeps others from reading: it is put on a byte that no file has.
	beyond := &windows.Overlapped{OffsetHigh: 1 << 30}
	err := windows.LockFileEx(windows.Handle(f.Fd()), how, 0, 1, 0, beyond)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

// OpenFolder opens a file that stands for a folder, which cannot be locked.
func OpenFolder(dir string) (*os.File, error) {
	return os.OpenFile(filepath.Join(dir, ".kluster.lock"), os.O_CREATE|os.O_RDWR, 0o600)
}

func lead(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.CreationFlags |= windows.CREATE_NEW_PROCESS_GROUP
}

// killGroup asks Windows' own program, which knows what a process has started.
func killGroup(leader *os.Process) error {
	return exec.Command("taskkill", "/T", "/F", "/PID", strconv.Itoa(leader.Pid)).Run() //nolint:noctx // the context has ended
}

// Apart starts a command that has nothing of this terminal.
func Apart(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP | windows.DETACHED_PROCESS}
}

// CPUTime is what this process has had of the processors.
func CPUTime() time.Duration {
	var started, ended, kernel, user windows.Filetime
	if windows.GetProcessTimes(windows.CurrentProcess(), &started, &ended, &kernel, &user) != nil {
		return 0
	}
	ticks := func(t windows.Filetime) int64 { return int64(t.HighDateTime)<<32 | int64(t.LowDateTime) } // of 100 ns
	return time.Duration(100 * (ticks(kernel) + ticks(user)))
}

// DiskFull reports whether a disk or a user's share of it is full.
func DiskFull(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_DISK_QUOTA_EXCEEDED)
}

// MayWrite leaves it to the write itself: rights of Windows cannot be looked up alone.
func MayWrite(string) error { return nil }

// Owner is whose a file is, by number; false where the system has no such numbers.
func Owner(fs.FileInfo) (uid, gid int, ok bool) { return 0, 0, false }

// Names tells a file from others on its disk, and how many names it has; false where that
// is not known.
func Names(fs.FileInfo) (file, names uint64, ok bool) { return 0, 0, false }

// OnResize tells nothing: Windows has no signal for it.
func OnResize(chan<- os.Signal) {}

func openScratch(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|windows.FILE_FLAG_DELETE_ON_CLOSE, 0o600)
}
