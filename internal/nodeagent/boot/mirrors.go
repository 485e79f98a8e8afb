package boot

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/mirrors"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// ConfigureMirrors writes the node's registry mirrors to the container runtime's config. The change
// takes effect on the next pull.
func ConfigureMirrors(m *Machine) error {
	runtime, err := cri.Get(m.Node.Runtime)
	if err != nil {
		return err
	}
	return configureMirrors(m, runtime)
}

func configureMirrors(m *Machine, runtime cri.Runtime) error {
	if runtime.Mirrors.Files == nil {
		return nil // this runtime pulls through kluster's proxy, which selects the mirror
	}
	list, err := mirrors.Read(m.Root)
	if err != nil {
		return err
	}
	files, err := runtime.Mirrors.Files(list)
	if err != nil {
		return fmt.Errorf("configuring registry mirrors for %s: %w", runtime.Name, err)
	}
	var written []string
	for _, f := range files {
		if err := m.write(f.Path, string(f.Data), os.FileMode(f.Mode)); err != nil {
			return err
		}
		written = append(written, m.path(f.Path))
	}
	return removeStaleMirrors(m, runtime.Mirrors.Glob, written)
}

// removeStaleMirrors removes the mirror config files that kluster wrote earlier and no longer needs.
func removeStaleMirrors(m *Machine, glob string, written []string) error {
	if glob == "" {
		return nil
	}
	found, _ := filepath.Glob(m.path(glob)) // the runtimes' patterns are valid
	for _, file := range found {
		if slices.Contains(written, file) {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("reading an old mirror config: %w", err)
		}
		if !strings.HasPrefix(string(text), cri.Mark) || m.isUserFile(strings.TrimPrefix(file, m.Root)) {
			continue
		}
		if err := os.Remove(file); err != nil {
			return fmt.Errorf("removing an old mirror config: %w", err)
		}
	}
	return nil
}
