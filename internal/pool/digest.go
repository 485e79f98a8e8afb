package pool

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// largeFile is the size above which a file's size and modification time are used instead of a hash.
// Hashing an image archive for every lease would take longer than resetting the cluster.
const largeFile = 16 << 20

// digestFiles returns digests of the given files, and recurses into directories. Like Helm, it
// follows symbolic links; the OS reports a cycle as an error.
func digestFiles(ctx context.Context, paths []string) (digests []string, err error) {
	for _, path := range paths {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		more, err := digestPath(ctx, path)
		if err != nil {
			return nil, err
		}
		digests = append(digests, more...)
	}
	return digests, nil
}

func digestPath(ctx context.Context, path string) ([]string, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, err
	case info.IsDir():
		entries, err := os.ReadDir(path)
		if err != nil {
			return nil, err
		}
		return digestFiles(ctx, xslices.Map(entries, func(e os.DirEntry) string { return filepath.Join(path, e.Name()) }))
	case !info.Mode().IsRegular() || info.Size() > largeFile:
		return []string{fmt.Sprintf("%s %d %d", path, info.Size(), info.ModTime().UnixNano())}, nil
	}
	data, err := os.ReadFile(path)
	return []string{fmt.Sprintf("%s %x", path, sha256.Sum256(data))}, err
}
