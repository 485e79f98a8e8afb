package splice

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"
)

// A full pipe must never block in the kernel, however it was opened, because closing it would not
// interrupt the call.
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
	// Fail instead of hanging.
	defer time.AfterFunc(10*time.Second, func() { from.Close() }).Stop()
	p := Piece{File: fileOf(t, make([]byte, 1<<20)), Size: 1 << 20}
	for err == nil {
		_, err = splice(conn, &p) // the pipe has less room than that
	}
	if !errors.Is(err, errFull) {
		t.Errorf("err = %v", err)
	}
}

// blocking puts a pipe in blocking mode without the Go runtime's knowledge.
func blocking(conn syscall.RawConn) (err error) {
	held := conn.Control(func(fd uintptr) { err = syscall.SetNonblock(int(fd), false) })
	return errors.Join(err, held)
}
