package host

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// PassFile passes content to cmd as a private in-memory file and returns the path at which cmd can
// open it. Call it before cmd starts. The file is in no directory, so it disappears with its last
// open descriptor, even after a crash. free closes this process's descriptor.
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
