// Package relay forwards a local port to a server that this host cannot reach directly.
package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

const (
	// CheckInterval is the time between two checks that the server still exists.
	CheckInterval = 2 * time.Second
	// unreachableTimeout is how long those checks may fail before forwarding stops.
	unreachableTimeout = 10 * time.Minute
)

// Server is the far end of a relay.
type Server interface {
	// Dial opens a connection, which is closed when ctx is done.
	Dial(ctx context.Context) (io.ReadWriter, error)
	Exists(ctx context.Context) (bool, error)
}

// Serve gives each client its own connection to a server, until that is gone or ctx is done. It closes from.
func Serve(ctx context.Context, from net.Listener, to Server) error {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	all.Go(func() {
		awaitRemoval(ctx, to)
		from.Close()
	})

	for {
		client, err := from.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("forwarding %s: %w", from.Addr(), err)
		}
		all.Go(func() {
			if err := serve(ctx, client, to); err != nil {
				slog.DebugContext(ctx, "failed to forward connection", "error", err)
			}
		})
	}
}

func awaitRemoval(ctx context.Context, server Server) {
	for seen := time.Now(); time.Since(seen) < unreachableTimeout && wait.For(ctx, CheckInterval); {
		exists, err := server.Exists(ctx)
		if err != nil {
			continue
		}
		if !exists {
			return
		}
		seen = time.Now()
	}
}

func serve(ctx context.Context, client net.Conn, to Server) error {
	defer client.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server, err := to.Dial(ctx)
	if err != nil {
		return err
	}

	go func() {
		defer cancel()
		_, _ = io.Copy(server, client) // either side may hang up
	}()
	_, err = io.Copy(client, server)
	return err
}
