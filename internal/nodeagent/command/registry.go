package command

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os/signal"

	"github.com/kluster-project/kluster/internal/nodeagent/registry"
)

// runRegistry is PID 1 of a registry container. It serves the images in an OCI layout directory
// until it receives a stop signal.
func runRegistry(ctx context.Context, log *slog.Logger, args []string) error {
	if len(args) != 2 {
		return errors.New("usage: registry DIR ADDRESS")
	}
	handler, err := registry.Handler(args[0], log)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(ctx, engineStop)
	defer stop()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", args[1])
	if err != nil {
		return fmt.Errorf("listening for registry clients: %w", err)
	}
	return registry.Serve(ctx, listener, handler)
}
