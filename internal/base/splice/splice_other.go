//go:build !linux

package splice

import (
	"errors"
	"syscall"
)

// splice is supported only on Linux.
func splice(syscall.RawConn, *Piece) (int64, error) { return 0, errors.ErrUnsupported }

func unsupported(err error) bool { return errors.Is(err, errors.ErrUnsupported) }
