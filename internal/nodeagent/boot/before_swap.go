package boot

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func (m *Machine) isSwappingVersions() bool { return m.exists(nodespec.BeforeSwapDir) }

// restoreVersions puts back the binaries and the manifest that an unfinished swap has replaced. It removes
// the copies last, so that it can be repeated.
func restoreVersions(_ context.Context, m *Machine) error {
	before := m.path(nodespec.BeforeSwapDir)
	err := filepath.WalkDir(before, func(saved string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return files.Mirror(saved, m.path(strings.TrimPrefix(saved, before)))
	})
	if err != nil {
		return fmt.Errorf("restoring the runtime's binaries: %w", err)
	}
	return os.RemoveAll(before)
}
