package host

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// PassFile passes content to cmd as a private in-memory file and returns the path at which cmd can
// open it. Call PassFile before cmd starts. The file has no directory entry, so it disappears when
// its last descriptor is closed, even after a crash. Calling free closes this process's descriptor.
func PassFile(cmd *exec.Cmd, name string, content []byte) (path string, free func(), err error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return "", nil, fmt.Errorf("creating in-memory file: %w", err)
	}
	f := os.NewFile(uintptr(fd), name)
	if _, err := f.Write(content); err != nil {
		return "", nil, errors.Join(fmt.Errorf("writing in-memory file: %w", err), f.Close())
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, f) // ExtraFiles start at descriptor 3
	return fmt.Sprintf("/proc/self/fd/%d", 2+len(cmd.ExtraFiles)), func() { f.Close() }, nil
}
