package dockerload

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// pipeSize is the requested pipe capacity.
const pipeSize = 1 << 20

// pipePause is how long to sleep when a pipe is full or empty. Docker reads 100 to 500 kB in that
// time. A blocking write would cost more, because it wakes up for every page that Docker reads.
const pipePause = 2 * time.Millisecond

// errReaderClosed is returned when the read end of a pipe is closed.
var errReaderClosed = errors.New("the Docker daemon stopped reading the layer")

// openPipe opens a named pipe for writing. It fails with ENXIO if the pipe has no reader.
func openPipe(path string) (*os.File, error) {
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	if err := unix.SetNonblock(fd, false); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	// A smaller pipe also works, but is slower.
	_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, pipeSize)
	return os.NewFile(uintptr(fd), path), nil
}

// sendLayer moves size bytes into a pipe, using splice(2) if possible.
func sendLayer(to, from *os.File, size int64) error {
	left := size
	for left > 0 {
		n, err := unix.Splice(int(from.Fd()), nil, int(to.Fd()), nil, int(min(left, 1<<30)), unix.SPLICE_F_MOVE|unix.SPLICE_F_NONBLOCK)
		switch {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			time.Sleep(pipePause)
		case errors.Is(err, unix.EINVAL) && left == size:
			return copyLayer(to, from, size) // the source does not support splice
		case errors.Is(err, unix.EPIPE):
			return errReaderClosed
		case err != nil:
			return fmt.Errorf("sending a layer to Docker: %w", err)
		case n == 0:
			return fmt.Errorf("reading a layer: %w", io.ErrUnexpectedEOF)
		}
		left -= max(n, 0)
	}
	return nil
}

func copyLayer(to, from *os.File, size int64) error {
	n, err := io.CopyBuffer(struct{ io.Writer }{to}, io.LimitReader(from, size), make([]byte, pipeSize))
	switch {
	case errors.Is(err, unix.EPIPE):
		return errReaderClosed
	case err != nil:
		return fmt.Errorf("sending a layer to Docker: %w", err)
	case n < size:
		return fmt.Errorf("reading a layer: %w", io.ErrUnexpectedEOF)
	}
	return nil
}
