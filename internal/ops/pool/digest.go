package pool

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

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
	case !info.Mode().IsRegular(): // reading a pipe would consume it
		return []string{fmt.Sprintf("%s %d %d", path, info.Size(), info.ModTime().UnixNano())}, nil
	}
	digest, err := digestFile(path)
	return []string{digest}, err
}

func digestFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s %x", path, sum.Sum(nil)), nil
}

// A mounted directory may be a source tree or hold logs, which change all the time and which the
// nodes always see as they are. Only configuration files near its top can have shaped the cluster.
var configExtensions = []string{".conf", ".crt", ".json", ".key", ".kubeconfig", ".pem", ".pub", ".toml", ".yaml", ".yml"}

const mountDepth = 2

// digestMount returns digests of a mounted file, or of the configuration files in a mounted
// directory. It skips what it cannot read, such as a path on a remote container engine's host.
func digestMount(path string) []string {
	info, err := os.Stat(path)
	if err != nil || filepath.Ext(path) == ".log" {
		return nil
	}
	if info.IsDir() {
		return digestConfigs(path, mountDepth)
	}
	if !info.Mode().IsRegular() {
		return nil
	}
	digest, err := digestFile(path)
	if err != nil {
		return nil
	}
	return []string{digest}
}

func digestConfigs(dir string, depth int) []string {
	var digests []string
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch {
		case e.IsDir() && depth > 1:
			digests = append(digests, digestConfigs(path, depth-1)...)
		case !e.IsDir() && slices.Contains(configExtensions, filepath.Ext(path)):
			digests = append(digests, digestMount(path)...)
		}
	}
	return digests
}
