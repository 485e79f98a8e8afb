package command

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/apiproxy"
	"github.com/kluster-project/kluster/internal/nodeagent/supervise"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
)

// balancerTimeout is the timeout for updating the load balancer's backends.
const balancerTimeout = 15 * time.Second

// engineStop is SIGRTMIN+3, systemd's halt signal, which the container engine sends to stop a node.
// Load balancers such as haproxy do not handle it, so balancerSignals translates it.
const engineStop = unix.Signal(37)

// initPID is PID 1 of the load balancer container. That process health-checks the API servers, and
// rereads the server list on SIGHUP.
const initPID = 1

// balancerSignals maps received signals to the signals sent to the load balancer. TERM stops it
// immediately, USR1 stops it gracefully, and USR2 reloads its config.
func balancerSignals(kind loadbalancer.Kind) map[os.Signal]unix.Signal {
	return map[os.Signal]unix.Signal{
		unix.SIGTERM: unix.SIGTERM, unix.SIGINT: unix.SIGTERM, engineStop: unix.SIGTERM,
		unix.SIGUSR1: kind.Finish, unix.SIGUSR2: kind.Reload,
	}
}

var balancerStopSignals = map[os.Signal]bool{unix.SIGTERM: true, unix.SIGINT: true, engineStop: true, unix.SIGUSR1: true}

// runLoadBalancer is PID 1 of the load balancer container. It supervises the load balancer (such as
// haproxy) and takes dead API servers out of rotation. The load balancer runs as a child process
// because, as PID 1, it would ignore any signal that it has no handler for.
func runLoadBalancer(log *slog.Logger, kind loadbalancer.Kind) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	path, err := exec.LookPath(kind.Command[0])
	if err != nil {
		return fmt.Errorf("finding %s: %w", kind.Name, err)
	}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, unix.SIGCHLD)
	for s := range balancerSignals(kind) {
		signal.Notify(signals, s)
	}
	if err := kind.Live.Prepare(); err != nil {
		return fmt.Errorf("preparing %s: %w", kind.Name, err)
	}
	if err := watchBackends(ctx, log, kind); err != nil {
		return err
	}
	process := &supervise.Process{
		Args:    append([]string{path}, kind.Command[1:]...),
		Signals: balancerSignals(kind), StopSignals: balancerStopSignals,
		Pause: 200 * time.Millisecond, Log: log,
	}
	// Don't use main's signal context: signals are forwarded to the child instead.
	code, err := process.Run(ctx, signals)
	if err != nil {
		return err
	}
	if code != 0 && code != 128+int(unix.SIGTERM) {
		return fmt.Errorf("%s exited with status %d", kind.Name, code)
	}
	return nil
}

// watchBackends health-checks the load balancer's API servers in the background until ctx is done.
// It does nothing for a load balancer that only serves Services.
func watchBackends(ctx context.Context, log *slog.Logger, kind loadbalancer.Kind) error {
	read := func() ([]string, error) { return backends(kind) }
	changes := apiServerChanges(ctx, log, read)
	servers, err := read()
	if errors.Is(err, loadbalancer.ErrNoAPI) {
		return nil
	}
	if err != nil {
		return err
	}
	go apiproxy.Watch(ctx, apiproxy.Config{
		Servers: servers, Changes: changes, CAFile: loadbalancer.CAFile, Timing: apiproxy.DefaultTiming, Log: log,
	}, kind.Live.Leave)
	return nil
}

// backends returns the API server addresses in the load balancer's config file.
func backends(kind loadbalancer.Kind) ([]string, error) {
	config, err := os.ReadFile(kind.File)
	if err != nil {
		return nil, err
	}
	all, err := kind.Backends(config)
	var addrs []string
	for _, b := range all {
		addrs = append(addrs, b.Addr.String())
	}
	return addrs, err
}
