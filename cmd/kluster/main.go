// Command kluster runs multi-node Kubernetes clusters in Docker containers. See "kluster --help".
package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"runtime"

	"github.com/kluster-project/kluster/internal/cli"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/node-image/cache"
)

func main() {
	setHome()
	setTempDir()
	ctx, stop := command.Interruptible(context.Background(), os.Stderr, os.Exit)
	code := cli.MainOf(ctx, os.Args[0], os.Args[1:], command.StdStreams(), cli.RealDeps())
	stop()
	os.Exit(code)
}

// setHome sets HOME if it is unset, as it is under cloud-init. It does nothing on Windows, where
// setting HOME would change which kubeconfig kubectl reads.
func setHome() {
	if me, err := user.Current(); err == nil && os.Getenv("HOME") == "" && runtime.GOOS != "windows" {
		_ = os.Setenv("HOME", me.HomeDir) // cannot fail for a valid name
	}
}

// setTempDir points TMPDIR into the cache directory if /tmp does not exist, as in a scratch
// container. It ignores errors; the problem is reported when a temporary file is first needed.
func setTempDir() {
	if _, err := os.Stat(os.TempDir()); !errors.Is(err, fs.ErrNotExist) || os.Getenv("TMPDIR") != "" {
		return
	}
	dir, err := setup.CacheDir()
	if err != nil {
		return
	}
	if dir, err = cache.TempDir(dir); err == nil {
		_ = os.Setenv("TMPDIR", dir)
	}
}
