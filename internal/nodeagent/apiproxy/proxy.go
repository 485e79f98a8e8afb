// Package apiproxy implements the node-local API server proxy. It is a TCP proxy on the loopback
// address that forwards each connection to a ready API server, preferring the node's own, so that
// API access does not depend on a load balancer.
//
// Readiness is checked over TLS with a timeout, because the kernel of a frozen machine still
// accepts TCP connections. Sessions with a dead API server are closed immediately, since their
// clients would otherwise hang for a long time.
//
// Until the first server is ready, connections are held instead of refused. Refused clients back
// off exponentially: a kubelet retries its registration after 0.1, 0.3, 0.7, 1.5, 3.1 and 6.3
// seconds and so on, no matter when the API comes up.
package apiproxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// Config configures the proxy.
type Config struct {
	// Servers lists the API servers as "host:port". Own is the server on this node, or "".
	Servers []string
	Own     string
	// Changes, if not nil, delivers new server lists; empty lists are ignored. Connections to a
	// removed server stay open as long as that server is healthy.
	Changes <-chan []string
	// CAFile is the path of the PEM bundle that verifies the servers. The file need not exist yet.
	// Until it does, the proxy cannot check readiness and tries the servers in order.
	CAFile string
	// Ready, if not nil, is called when the node's own API server first becomes ready. On a node
	// without an API server, it is called when any server first becomes ready.
	Ready  func(context.Context)
	Timing Timing
	Log    *slog.Logger
}

// Timing configures the readiness checks.
type Timing struct {
	// Interval is the delay between checks of a ready server. Retry is the delay after a failed
	// check.
	Interval, Retry time.Duration
	// Timeout limits each check and each dial.
	Timeout time.Duration
	// Patience replaces Timeout once a server has completed a TLS handshake during a check.
	Patience time.Duration
	// Fails is the number of consecutive failures after which a server is considered dead.
	Fails int
	// Hold is the longest that a client waits for the first ready server.
	Hold time.Duration
	// Recovery is how long dead servers keep their sessions after an outage of all servers.
	Recovery time.Duration
}

// DefaultTiming detects a dead server within about three seconds. The wait for the first ready
// server is shorter than client-go's ten-second TLS handshake timeout. Patience is the timeout of
// kubeadm's readiness probe.
var DefaultTiming = Timing{
	Interval: time.Second, Retry: 150 * time.Millisecond, Timeout: 1500 * time.Millisecond, Fails: 2,
	Patience: 15 * time.Second, Hold: 8 * time.Second, Recovery: 5 * time.Second,
}

// Listen binds the proxy's addresses. It skips addresses whose IP family is unavailable on the
// node, but at least one must bind.
func Listen(ctx context.Context, addrs []string) ([]net.Listener, error) {
	var listeners []net.Listener
	var problems []error
	for _, addr := range addrs {
		var config net.ListenConfig
		l, err := config.Listen(ctx, "tcp", addr)
		switch {
		case err == nil:
			listeners = append(listeners, l)
		case errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.EAFNOSUPPORT):
			problems = append(problems, err)
		default:
			return nil, errors.Join(fmt.Errorf("listening for API clients: %w", err), closeAll(listeners))
		}
	}
	if len(listeners) == 0 {
		return nil, fmt.Errorf("listening for API clients: %w", errors.Join(problems...))
	}
	return listeners, nil
}

func closeAll(listeners []net.Listener) error {
	var problems []error
	for _, l := range listeners {
		problems = append(problems, l.Close())
	}
	return errors.Join(problems...)
}

// Serve runs the proxy until ctx is done. Cancellation is not reported as an error. Serve closes
// the listeners and all sessions before it returns.
func Serve(ctx context.Context, config Config, listeners []net.Listener) error {
	if len(config.Servers) == 0 {
		return errors.New("no API servers to proxy to")
	}
	pool := newPool(config)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { pool.watchAll(ctx, config); return nil })
	if config.Ready != nil {
		group.Go(func() error { pool.whenReady(ctx, config.Ready); return nil })
	}
	var sessions sync.WaitGroup
	for _, l := range listeners {
		group.Go(func() error { return accept(ctx, l, pool, &sessions) })
	}
	group.Go(func() error {
		<-ctx.Done()
		pool.close()
		return closeAll(listeners)
	})
	err := group.Wait()
	sessions.Wait()
	return err
}

// watchAll health-checks all current and future servers. It returns when ctx is done.
func (p *pool) watchAll(ctx context.Context, config Config) {
	var checks sync.WaitGroup
	defer checks.Wait()
	start := func(servers []*server) {
		for _, s := range servers {
			checks.Go(func() { p.watch(ctx, s, newChecker(s.addr, config)) })
		}
	}
	start(slices.Clone(p.servers))
	for {
		select {
		case <-ctx.Done():
			return
		case servers := <-config.Changes:
			if len(servers) > 0 {
				p.log.Info("API server list changed", "servers", servers)
				start(p.set(servers))
			}
		}
	}
}

func accept(ctx context.Context, l net.Listener, pool *pool, sessions *sync.WaitGroup) error {
	for {
		client, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				client.Close()
			}
			return nil
		case errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE):
			pool.log.Warn("too many open files; waiting for connections to close")
			if !wait.For(ctx, pool.timing.Retry) {
				return nil
			}
			continue
		case err != nil:
			return fmt.Errorf("accepting API clients: %w", err)
		}
		sessions.Go(func() { pool.serve(ctx, client) })
	}
}
