package kindcmd

import (
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
)

// The installed kind is a copy of kluster that only starts the original, so that upgrades take
// effect. Tools that install kind would write through a link, and "go install" refuses to replace a
// script.

// Name is the executable name that makes kluster behave as kind.
const Name = "kind"

// originalFile is stored next to the copy, and holds the path of the original.
const originalFile = ".kind-runs-kluster"

// IsKind reports whether a path has kind's file name.
func IsKind(path string) bool {
	name := filepath.Base(path)
	return strings.TrimSuffix(name, filepath.Ext(name)) == Name
}

// RunOriginal hands over to the original kluster binary if this process is an installed copy. It
// returns nil if it is not.
func RunOriginal(args []string) error {
	self, err := os.Executable()
	if err == nil {
		self, err = filepath.EvalSymlinks(self)
	}
	if err != nil || !IsKind(self) {
		return nil
	}
	dir := filepath.Dir(self)
	original, err := os.ReadFile(filepath.Join(dir, originalFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = host.Exec(strings.TrimSpace(string(original)), append([]string{Name}, args...))
	}
	return failure.With(fmt.Errorf("starting kluster: %w", err), failure.Hint("if kluster has moved, run: kluster kind install %s", dir))
}

// install installs kind in args[0], or next to the binary if args is empty. It returns its path.
func install(args []string) (string, error) {
	binary, err := stablePath()
	if err != nil {
		return "", fmt.Errorf("finding the kluster binary: %w", err)
	}
	if IsKind(binary) {
		return "", fmt.Errorf("cannot install from %s: the kluster binary must not be named kind", binary)
	}
	dir := filepath.Dir(binary)
	if len(args) > 0 {
		dir = args[0]
	}
	kind := filepath.Join(dir, Name)
	if runtime.GOOS == "windows" {
		kind += ".exe"
	}
	if err := removeInstalled(kind); err != nil {
		return "", err
	}
	if err := writeFile(filepath.Join(dir, originalFile), 0o644, strings.NewReader(binary+"\n")); err != nil {
		return "", err
	}
	content, err := os.Open(binary)
	if err != nil {
		return "", err
	}
	defer content.Close()
	return kind, writeFile(kind, 0o755, content)
}

// stablePath returns the path by which kluster was started. Package managers keep that symlink when
// an upgrade changes its target.
func stablePath() (string, error) {
	path, err := exec.LookPath(os.Args[0])
	if err == nil && !IsKind(path) && isKluster(path) {
		return filepath.Abs(path)
	}
	if path, err = os.Executable(); err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}

// removeInstalled removes an earlier copy, or the symlink that earlier releases installed.
func removeInstalled(kind string) error {
	if _, err := os.Lstat(kind); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if !isKluster(kind) {
		return failure.New(kind+" already exists and is not kluster",
			failure.Hint("remove the file, or choose a directory earlier in PATH: kluster kind install DIR"))
	}
	return os.Remove(kind)
}

// isKluster reports whether a file is any version of this binary.
func isKluster(path string) bool {
	own, ok := debug.ReadBuildInfo()
	other, err := buildinfo.ReadFile(path)
	return ok && err == nil && other.Path == own.Path
}

func writeFile(path string, mode os.FileMode, content io.Reader) error {
	return host.WriteAtomic(path, mode, func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	})
}
