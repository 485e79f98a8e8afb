package command

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/apiproxy"
	"github.com/kluster-project/kluster/internal/nodeagent/bootstrap"
	"github.com/kluster-project/kluster/internal/nodeagent/timerslack"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	awaitPoll = 50 * time.Millisecond
	// awaitLimit is a fallback timeout, in case the caller dies. Normally the caller times out first.
	awaitLimit = 24 * time.Hour
)

// runBootstrap is the service that sets up a control plane on its first boot. It exits once the
// cluster is created.
func runBootstrap(ctx context.Context, _ *slog.Logger) error {
	err := bootstrap.Run(ctx, "", os.Stdout)
	if err == nil {
		err = await(ctx, "cluster creation to finish", func() error { return exists(nodespec.ReadyFile) })
	}
	return errors.Join(err, timerslack.Node.Restore())
}

// runAwait blocks until the condition in args is met.
func runAwait(ctx context.Context, _ *slog.Logger, args []string) error {
	ctx, cancel := context.WithTimeout(ctx, awaitLimit)
	defer cancel()
	switch {
	case len(args) == 1 && args[0] == "bootstrap":
		return bootstrap.Wait(ctx, "")
	case len(args) == 2 && args[0] == "file":
		return await(ctx, args[1], func() error { return exists(args[1]) })
	case len(args) == 2 && args[0] == "tls":
		return await(ctx, args[1], func() error { return tlsHandshake(ctx, args[1]) })
	}
	return errors.New("usage: kluster-node await file PATTERN | tls ADDRESS | bootstrap")
}

func await(ctx context.Context, what string, check func() error) error {
	if err := wait.Until(ctx, wait.Every(awaitPoll), func(context.Context) error { return check() }); err != nil {
		return fmt.Errorf("waiting for %s: %w (%w)", what, context.Cause(ctx), err)
	}
	return nil
}

func exists(pattern string) error {
	found, err := filepath.Glob(pattern)
	if err == nil && len(found) == 0 {
		return os.ErrNotExist
	}
	return err
}

// tlsHandshake returns nil if a TLS handshake with addr succeeds, ignoring the certificate. A TCP
// connect is not enough, because an API server accepts connections long before it serves them. The
// dialer bypasses the iptables rule that delays other API clients during startup.
func tlsHandshake(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	dialer := tls.Dialer{NetDialer: apiproxy.Dialer(time.Second), Config: &tls.Config{InsecureSkipVerify: true}}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}
