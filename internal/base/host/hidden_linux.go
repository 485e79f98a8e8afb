package host

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// createHidden creates an unnamed file, so that a killed process leaves nothing behind. Calling the
// returned link function gives the file its name.
func createHidden(name string) (f *os.File, link func() error, err error) {
	if f, err = os.OpenFile(filepath.Dir(name), os.O_WRONLY|unix.O_TMPFILE, 0o600); err != nil {
		return createNamed(name) // not every filesystem supports O_TMPFILE
	}
	return f, func() error {
		return unix.Linkat(unix.AT_FDCWD, fmt.Sprintf("/proc/self/fd/%d", f.Fd()), unix.AT_FDCWD, name, unix.AT_SYMLINK_FOLLOW)
	}, nil
}
