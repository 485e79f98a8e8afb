package splice

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"
)

// Splicing into a full pipe must never block, even if the pipe is in blocking mode. Closing the
// pipe would not interrupt a blocked system call.
func TestSpliceIntoAFullPipe(t *testing.T) {
	from, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	defer to.Close()
	conn, err := to.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := blocking(conn); err != nil {
		t.Fatal(err)
	}
	// Close the pipe after a timeout, so that the test fails instead of hanging.
	defer time.AfterFunc(10*time.Second, func() { from.Close() }).Stop()
	p := Piece{File: fileOf(t, make([]byte, 1<<20)), Size: 1 << 20}
	for err == nil {
		_, err = splice(conn, &p) // the piece is larger than the pipe's buffer
	}
	if !errors.Is(err, errFull) {
		t.Errorf("err = %v", err)
	}
}

// blocking switches a pipe to blocking mode without telling the Go runtime.
func blocking(conn syscall.RawConn) (err error) {
	held := conn.Control(func(fd uintptr) { err = syscall.SetNonblock(int(fd), false) })
	return errors.Join(err, held)
}
