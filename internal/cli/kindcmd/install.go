package kindcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// Name is the executable name that makes kluster behave as kind.
const Name = "kind"

// install creates the kind symlink in args[0], or next to the binary if args is empty. It returns
// the symlink's path.
func install(args []string) (string, error) {
	binary, err := os.Executable()
	if err == nil {
		binary, err = filepath.EvalSymlinks(binary) // kluster may have been run through a symlink
	}
	if err != nil {
		return "", fmt.Errorf("finding the kluster binary: %w", err)
	}
	dir := filepath.Dir(binary)
	if len(args) > 0 {
		dir = args[0]
	}
	link := filepath.Join(dir, Name)
	err = os.Symlink(binary, link)
	if !errors.Is(err, fs.ErrExist) {
		return link, err
	}
	existing, _ := os.Stat(link) // SameFile is false for a dangling link
	if self, err := os.Stat(binary); err == nil && os.SameFile(existing, self) {
		return link, nil
	}
	return "", failure.New(link+" already exists and is not a symlink to kluster",
		failure.Hint("remove the file, or choose a directory earlier in PATH: kluster kind install DIR"))
}
