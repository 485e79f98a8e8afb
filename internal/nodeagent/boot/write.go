package boot

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// checkedDirs lists directories in which kluster may overwrite its files even if the user mounted
// the directory. This is safe because "kluster create" rejects mounts with conflicting files.
var checkedDirs = []string{stateDir, "/etc/kubernetes", "/var/lib/kubelet"}

// write creates or replaces a file atomically, unless the user mounted it.
func (m *Machine) write(path, text string, mode os.FileMode) error {
	if m.isUserFile(path) {
		m.Log.Info("using the mounted file", "path", path)
		return nil
	}
	err := files.Write(m.path(path), []byte(text), mode)
	if m.inMountedDir(path) {
		if errors.Is(err, syscall.EROFS) {
			m.Log.Warn("skipping file in a read-only mount", "path", path)
			return nil
		}
		if err == nil {
			err = files.Write(m.path(edits.WrittenDir+path), []byte(text), mode)
		}
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// writeChanged writes a generated file, but keeps the user's edits if kluster's text is the same as
// last time. If the text has changed, the edited file is saved as PATH.bak and replaced.
func (m *Machine) writeChanged(path, text string, mode os.FileMode) error {
	if m.isMounted(path) {
		return m.write(path, text, mode)
	}
	last, err := os.ReadFile(m.path(edits.WrittenDir + path))
	now, nowErr := os.ReadFile(m.path(path))
	if err == nil && nowErr == nil && string(now) != string(last) {
		if string(last) == text {
			return nil
		}
		if err := m.write(path+".bak", string(now), mode); err != nil {
			return err
		}
	}
	if err := m.write(path, text, mode); err != nil {
		return err
	}
	return m.write(edits.WrittenDir+path, text, mode)
}

// writeUnlessEdited writes a generated file of the container runtime, unless the user has edited or
// created it.
func (m *Machine) writeUnlessEdited(path, text string, mode os.FileMode) error {
	if m.isMounted(path) {
		return m.write(path, text, mode)
	}
	generated := edits.Generated(m.Root)
	isFromImage := generated[path] == "" && generated[cri.CrictlConfig] == "" // no runtime has been configured yet
	if isFromImage || !edits.IsEdited(m.Root, path, generated) {
		if err := m.write(path, text, mode); err != nil {
			return err
		}
	}
	return m.write(edits.WrittenDir+path, text, mode)
}

// remove removes a file if it exists, unless the user mounted it.
func (m *Machine) remove(path string) error {
	if m.isUserFile(path) {
		return nil
	}
	if _, err := os.Lstat(m.path(path)); errors.Is(err, os.ErrNotExist) {
		return nil // in a read-only mount, unlink fails even for a missing file
	}
	return files.Remove(m.path(path))
}

// isUserFile reports whether the user mounted a file, directly or as part of a directory.
func (m *Machine) isUserFile(path string) bool {
	if slices.Contains(m.Node.Mounts, path) {
		return true
	}
	if _, err := os.Lstat(m.path(path)); err != nil || !m.inMountedDir(path) {
		return false
	}
	last, err := os.ReadFile(m.path(edits.WrittenDir + path))
	now, nowErr := os.ReadFile(m.path(path))
	return err != nil || nowErr != nil || !bytes.Equal(last, now)
}

// inMountedDir reports whether a path is in a user-mounted directory whose files must be preserved.
func (m *Machine) inMountedDir(path string) bool {
	contains := func(dir string) bool { return within(path, dir) }
	return m.isMounted(path) && !slices.ContainsFunc(checkedDirs, contains)
}

// isMounted reports whether a path is at or below one of the user's mounts.
func (m *Machine) isMounted(path string) bool {
	return slices.ContainsFunc(m.Node.Mounts, func(at string) bool { return within(path, at) })
}

func within(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }
