package command

import (
	"context"
	"log/slog"
	"os"

	"github.com/kluster-project/kluster/internal/nodeagent/dockerload"
)

// runDockerLoad loads the image stream on stdin into Docker Engine. On a signal, the process exits
// immediately. Exiting closes the pipes, so Docker aborts the load.
func runDockerLoad(ctx context.Context, _ *slog.Logger) error {
	defer context.AfterFunc(ctx, func() { os.Exit(1) })()
	engine := dockerload.Engine{Socket: "/run/docker.sock", Temp: "/var/lib/docker/tmp"}
	return engine.Load(ctx, os.Stdin)
}
