package containerdconf

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
)

// MainFile is the file that containerd reads by default.
const MainFile = "/etc/containerd/config.toml"

// Socket is where containerd listens by default.
const Socket = "/run/containerd/containerd.sock"

// socketKeys are the keys for the socket, before version 4 and since.
var socketKeys = []tomlkeys.Key{{"grpc", "address"}, {"plugins", "io.containerd.server.v1.grpc", "address"}}

// SocketOf returns the path at which containerd listens.
func SocketOf(files []File) string {
	for _, s := range effective(files, false) {
		address, _ := s.Value.(string)
		if address != "" && slices.ContainsFunc(socketKeys, s.Key.Within) {
			return path.Clean(address)
		}
	}
	return Socket
}

// File is a configuration file.
type File struct {
	Path  string
	Table tomlkeys.Table
}

// Load reads MainFile and all files that it imports, in containerd's order. root is prepended to all paths.
func Load(root string) ([]File, error) {
	var files []File
	for pending := []string{MainFile}; len(pending) > 0; pending = pending[1:] {
		file := File{Path: pending[0], Table: tomlkeys.Table{}}
		if slices.ContainsFunc(files, func(f File) bool { return f.Path == file.Path }) {
			continue
		}

		text, err := os.ReadFile(root + file.Path)
		if err != nil {
			return nil, err
		}
		if err := toml.Unmarshal(text, &file.Table); err != nil {
			return nil, fmt.Errorf("parsing %s: %w", file.Path, err)
		}
		files = append(files, file)
		pending = append(pending, file.imports(root)...)
	}
	return files, nil
}

func (f File) imports(root string) []string {
	list, _ := f.Table["imports"].([]any)

	var paths []string
	for _, entry := range list {
		pattern, _ := entry.(string)
		if !path.IsAbs(pattern) {
			pattern = path.Join(path.Dir(f.Path), pattern)
		}
		if !strings.Contains(pattern, "*") {
			paths = append(paths, path.Clean(pattern))
			continue
		}

		matches, _ := filepath.Glob(root + pattern) // containerd reports a bad pattern
		for _, match := range matches {
			paths = append(paths, strings.TrimPrefix(match, root))
		}
	}
	return paths
}

// versionOf returns the version of the last file that declares one. containerd 2.0 to 2.2 convert old settings
// only if that is 2.
func versionOf(files []File) int64 {
	for _, f := range slices.Backward(files) {
		if version, isDeclared := f.Table["version"].(int64); isDeclared {
			return version
		}
	}
	return 1
}

// effective returns the settings that apply, the last file's first. In containerd 1, a file that mentions a
// plugin replaces all of its settings, and the plugins of version 3 do not exist.
func effective(files []File, isContainerd1 bool) []tomlkeys.Setting {
	var all []tomlkeys.Setting
	isTaken := map[string]bool{}
	for _, f := range slices.Backward(files) {
		for _, s := range tomlkeys.Flatten(f.Table) {
			isPlugin := len(s.Key) > 1 && s.Key[0] == "plugins"
			if isContainerd1 && isPlugin && (isTaken[s.Key[1]] || s.Key[1] == PluginImages || s.Key[1] == PluginRuntime) {
				continue
			}
			isSame := func(later tomlkeys.Setting) bool { return Means(later.Key, s.Key) }
			if !slices.ContainsFunc(all, isSame) {
				all = append(all, s)
			}
		}

		plugins, _ := f.Table["plugins"].(tomlkeys.Table)
		for name := range plugins {
			isTaken[name] = true
		}
	}
	return all
}
