package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// maxLinks is the maximum number of symlinks that Linux follows in one path.
const maxLinks = 40

// Resolve returns the file that the kernel would open or create for path. Unlike
// filepath.EvalSymlinks, it follows dangling symlinks and accepts missing directories.
func Resolve(path string) (string, error) { return resolve(path, maxLinks) }

// ResolveDir is like Resolve, but does not follow the last element of path.
func ResolveDir(path string) (string, error) { return resolveDir(path, maxLinks) }

func resolve(path string, links int) (string, error) {
	path, err := resolveDir(path, links)
	if err != nil {
		return "", err
	}
	target, err := os.Readlink(path)
	if err != nil { // not a symlink, or missing
		return path, nil
	}
	if links == 0 {
		return "", fmt.Errorf("%s: too many symbolic links", path)
	}
	if !filepath.IsAbs(target) {
		dir, _ := filepath.Split(path)
		target = dir + target // filepath.Join would collapse ".." before the symlinks in target are resolved
	}
	return resolve(target, links-1)
}

func resolveDir(path string, links int) (string, error) {
	dir, base := filepath.Split(path)
	if dir == "" {
		return path, nil
	}
	resolved, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) && base != "" {
		resolved, err = resolve(strings.TrimRight(filepath.FromSlash(dir), string(filepath.Separator)), links)
	}
	if err != nil {
		return "", err
	}
	return filepath.Join(resolved, base), nil
}
