// Command kluster makes real multi-node Kubernetes clusters on one Docker
// engine. See "kluster --help".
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
	"github.com/kluster-project/kluster/internal/local"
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

// setHome sets HOME if it is unset, as under cloud-init. On Windows that would change where
// kubectl looks for its configuration.
func setHome() {
	if me, err := user.Current(); err == nil && os.Getenv("HOME") == "" && runtime.GOOS != "windows" {
		_ = os.Setenv("HOME", me.HomeDir) // which fails only for names
	}
}

// setTempDir keeps temporary files in the cache if /tmp does not exist, as in a container
// that holds only kluster. If that fails too, the first use of /tmp reports the problem.
func setTempDir() {
	if _, err := os.Stat(os.TempDir()); !errors.Is(err, fs.ErrNotExist) || os.Getenv("TMPDIR") != "" {
		return
	}
	dir, err := local.CacheDir()
	if err != nil {
		return
	}
	if dir, err = cache.TempDir(dir); err == nil {
		_ = os.Setenv("TMPDIR", dir)
	}
}
