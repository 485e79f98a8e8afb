// Package edits finds and preserves the user's changes to the configuration of a container runtime.
//
// A swap can replace a generated file: containerd and Docker Engine both use config.toml, and each
// runtime's main file names the OCI runtime. An edited file is therefore saved under the digest of the
// text that it was made from, and comes back when kluster generates that text again. A change of version
// keeps all edited files, as a package upgrade does.
package edits

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const (
	// WrittenDir holds a copy of each file as kluster generated it.
	WrittenDir = "/etc/kluster/written"
	// SavedDir holds the edited files that are not in use, as PATH/DIGEST.
	SavedDir = "/etc/kluster/edits"
	// setupFile holds the Setup of the files in WrittenDir.
	setupFile = "/etc/kluster/written.json"
)

// Setup is what files are generated for.
type Setup struct {
	Runtimes agentapi.Runtimes
	Version  string
}

// Regenerate calls generate, and keeps the user's edits. recorded names the runtimes of the current files, for
// a node from an earlier release.
func Regenerate(root string, setup Setup, recorded agentapi.Runtimes, generate func() error) error {
	last := Setup{Runtimes: recorded}
	_ = files.ReadJSON(root+setupFile, &last)

	before := Generated(root)
	if err := Save(root, before); err != nil {
		return err
	}
	if err := generate(); err != nil {
		return err
	}

	after := Generated(root)
	if last.Runtimes == setup.Runtimes && last.Version != setup.Version {
		if err := Carry(root, before, after); err != nil {
			return err
		}
	}
	if _, err := Restore(root, after); err != nil {
		return err
	}
	return files.Write(root+setupFile, encode.JSON(setup), 0o644)
}

// Carry makes the saved edits of the old generated texts those of the new ones.
func Carry(root string, before, after agentapi.Generated) error {
	for path, digest := range before {
		saved := filepath.Join(root+SavedDir, path, digest)
		if after[path] == "" || !files.Exists(saved) {
			continue
		}
		if err := os.Rename(saved, filepath.Join(root+SavedDir, path, after[path])); err != nil {
			return fmt.Errorf("keeping the edits of %s: %w", path, err)
		}
	}
	return nil
}

// Generated returns the generated files of the node whose file system starts at root.
func Generated(root string) agentapi.Generated {
	generated := agentapi.Generated{}
	for _, path := range filesIn(root+WrittenDir, "/") {
		generated[path] = digestOf(root + WrittenDir + path)
	}
	return generated
}

// Save saves the edited files. Call it before the files are generated again, and Restore afterwards.
func Save(root string, generated agentapi.Generated) error {
	for path, digest := range generated {
		if now := digestOf(root + path); now == digest || now == "" {
			continue
		}
		if err := copyFile(root+path, filepath.Join(root+SavedDir, path, digest)); err != nil {
			return fmt.Errorf("saving the edits of %s: %w", path, err)
		}
	}
	return nil
}

// AnySaved reports whether Restore may have something to do.
func AnySaved(root string) bool { return len(filesIn(root, SavedDir)) > 0 }

// Restore puts back the edits that were made to the generated texts, and reports whether a file changed.
// It never replaces an edited file, which is at least as new as its saved copy.
func Restore(root string, generated agentapi.Generated) (changed bool, err error) {
	for path, digest := range generated {
		saved := filepath.Join(root+SavedDir, path, digest)
		if !files.Exists(saved) {
			continue
		}

		if digestOf(root+path) == digest {
			if err := copyFile(saved, root+path); err != nil {
				return changed, fmt.Errorf("restoring the edits of %s: %w", path, err)
			}
			changed = true
		}

		if err := os.Remove(saved); err != nil {
			return changed, err
		}
	}
	return changed, nil
}

// digestOf returns "" for a file that cannot be read.
func digestOf(file string) string {
	data, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(data))
}

func copyFile(from, to string) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return files.Write(to, data, info.Mode().Perm())
}

// filesIn returns the paths of the files at or below top, without root. It skips what it cannot read.
func filesIn(root, top string) []string {
	var paths []string
	_ = filepath.WalkDir(root+top, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			paths = append(paths, strings.TrimPrefix(file, root))
		}
		return nil
	})
	return paths
}
