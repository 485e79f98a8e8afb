package docker

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// growPipe enlarges a pipe's buffer to reduce context switches. Failure is harmless.
func growPipe(pipe *os.File) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, pipeSize) })
}

// listenerPID returns the PID of the process that listens on a Unix socket, or 0 if unknown.
func listenerPID(path string) int {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return 0
	}
	defer conn.Close()
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0
	}
	pid := 0
	_ = raw.Control(func(fd uintptr) {
		if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			pid = int(cred.Pid)
		}
	})
	return pid
}

// freeBytes returns the number of bytes available to non-root users at path, or 0 if unknown.
// Because 0 means unknown, it returns 1 for a full disk.
func freeBytes(path string) int64 {
	var fs unix.Statfs_t
	if err := unix.Statfs(path, &fs); err != nil || fs.Blocks == 0 {
		return 0
	}
	return max(1, int64(fs.Bavail)*fs.Bsize)
}
