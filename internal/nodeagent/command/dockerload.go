package command

import (
	"context"
	"log/slog"
	"os"

	"github.com/kluster-project/kluster/internal/nodeagent/dockerload"
)

// runDockerLoad loads the image stream on stdin into Docker Engine. It exits immediately on a
// signal, which closes the pipes and so aborts Docker's side of the load.
func runDockerLoad(ctx context.Context, _ *slog.Logger) error {
	defer context.AfterFunc(ctx, func() { os.Exit(1) })()
	engine := dockerload.Engine{Socket: "/run/docker.sock", Temp: "/var/lib/docker/tmp"}
	return engine.Load(ctx, os.Stdin)
}
