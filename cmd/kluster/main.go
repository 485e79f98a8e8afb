// Command kluster makes real multi-node Kubernetes clusters on one Docker
// engine. See "kluster --help".
package main

import (
	"context"
	"os"
	"os/user"
	"runtime"

	"github.com/kluster-project/kluster/internal/cli"
	"github.com/kluster-project/kluster/internal/cli/command"
)

func main() {
	setHome()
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
