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
	// Windows locks also block reads, so lock a byte far beyond the end of the file.
	beyond := &windows.Overlapped{OffsetHigh: 1 << 30}
	err := windows.LockFileEx(windows.Handle(f.Fd()), how, 0, 1, 0, beyond)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

// OpenDir opens a lock file in dir, because Windows cannot lock a directory.
func OpenDir(dir string) (*os.File, error) {
	return os.OpenFile(filepath.Join(dir, ".kluster.lock"), os.O_CREATE|os.O_RDWR, 0o600)
}

// CloseDir closes the result of OpenDir. Removing the lock file fails while another process uses it.
func CloseDir(f *os.File) {
	f.Close()
	os.Remove(f.Name())
}

func lead(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.CreationFlags |= windows.CREATE_NEW_PROCESS_GROUP
}

// killGroup kills a process tree with taskkill.
func killGroup(leader *os.Process) error {
	return exec.Command("taskkill", "/T", "/F", "/PID", strconv.Itoa(leader.Pid)).Run() //nolint:noctx // the context is already canceled
}

// Detach configures cmd to run detached from the console.
func Detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP | windows.DETACHED_PROCESS}
}

// CPUTime returns the CPU time used by this process.
func CPUTime() time.Duration {
	var started, ended, kernel, user windows.Filetime
	if windows.GetProcessTimes(windows.CurrentProcess(), &started, &ended, &kernel, &user) != nil {
		return 0
	}
	ticks := func(t windows.Filetime) int64 { return int64(t.HighDateTime)<<32 | int64(t.LowDateTime) } // in units of 100 ns
	return time.Duration(100 * (ticks(kernel) + ticks(user)))
}

// DiskFull reports whether err was caused by a full disk or an exceeded quota.
func DiskFull(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_DISK_QUOTA_EXCEEDED)
}

// MayWrite always returns nil, because on Windows only an actual write can test permissions.
func MayWrite(string) error { return nil }

// Owner always returns false: Windows has no UIDs or GIDs.
func Owner(fs.FileInfo) (uid, gid int, ok bool) { return 0, 0, false }

// Names always returns false: on Windows, FileInfo has no inode number or link count.
func Names(fs.FileInfo) (file, names uint64, ok bool) { return 0, 0, false }

// OnResize does nothing: Windows has no resize signal.
func OnResize(chan<- os.Signal) {}

func openScratch(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|windows.FILE_FLAG_DELETE_ON_CLOSE, 0o600)
}
