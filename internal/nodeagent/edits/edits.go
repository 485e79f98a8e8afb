// Package edits finds the user's changes to the configuration of a container runtime. kluster never replaces
// an edited file. It adds what a node needs when the runtime starts; see package userconf.
package edits

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const (
	// WrittenDir holds a copy of each file as kluster generated it.
	WrittenDir = "/etc/kluster/written"
	// SavedDir holds the edited files that a swap of an earlier release has replaced, as PATH/DIGEST.
	SavedDir = "/etc/kluster/edits"
)

// Generated returns the generated files of the node whose file system starts at root.
func Generated(root string) agentapi.Generated {
	generated := agentapi.Generated{}
	for _, path := range filesIn(root+WrittenDir, "/") {
		generated[path] = digestOf(root + WrittenDir + path)
	}
	return generated
}

// IsEdited reports whether a file exists, and has other content than kluster gave it.
func IsEdited(root, path string, generated agentapi.Generated) bool {
	now := digestOf(root + path)
	return now != "" && now != generated[path]
}

// Restore puts back the newest edit of each file that an earlier release has replaced, unless the file has been
// edited since. It leaves any other edits of that file as backups next to it.
func Restore(root string, generated agentapi.Generated) error {
	for _, saved := range newestFirst(root, filesIn(root, SavedDir)) {
		path := strings.TrimPrefix(filepath.Dir(saved), SavedDir)
		if IsEdited(root, path, generated) {
			path += "." + filepath.Base(saved) + ".bak"
		}
		if err := files.Mirror(root+saved, root+path); err != nil {
			return fmt.Errorf("restoring the edits of %s: %w", path, err)
		}
		if err := os.Remove(root + saved); err != nil {
			return err
		}
	}
	return nil
}

func newestFirst(root string, paths []string) []string {
	modified := map[string]time.Time{}
	for _, path := range paths {
		if info, err := os.Stat(root + path); err == nil {
			modified[path] = info.ModTime()
		}
	}
	slices.SortFunc(paths, func(a, b string) int { return modified[b].Compare(modified[a]) })
	return paths
}

// digestOf returns "" for a file that cannot be read.
func digestOf(file string) string {
	data, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(data))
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
