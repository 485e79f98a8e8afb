package command

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
)

// runAPIServers records new API server addresses and reloads the proxy. It also restarts the pod
// network service if the service was using a removed server.
func runAPIServers(ctx context.Context, log *slog.Logger, args []string) error {
	if len(args) == 0 {
		return errors.New("usage: kluster-node api-servers ADDRESS [ADDRESS ...]")
	}
	machine, err := newMachine(log)
	if err != nil {
		return err
	}
	near := nearServer(machine.Node)
	if err := boot.RecordAPIServers(machine, args); err != nil {
		return err
	}
	return boot.ReloadAPIServers(ctx, machine, near.IsValid() && !slices.Contains(args, near.String()))
}

// apiServerChanges rereads the API server list on each SIGHUP and sends it on the returned channel,
// until ctx is done.
func apiServerChanges(ctx context.Context, log *slog.Logger, read func() ([]string, error)) <-chan []string {
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, unix.SIGHUP)
	changes := make(chan []string)
	go func() {
		defer signal.Stop(hangup)
		for {
			select {
			case <-ctx.Done():
				return
			case <-hangup:
			}
			servers, err := read()
			if err != nil {
				log.Error("cannot reload the API server list; keeping the previous one", "error", err)
				continue
			}
			select {
			case <-ctx.Done():
				return
			case changes <- servers:
			}
		}
	}()
	return changes
}

// runBalancer applies the current config file to the running load balancer.
func runBalancer(ctx context.Context, log *slog.Logger, args []string) error {
	cut := slices.Equal(args, []string{"cut"})
	if len(args) > 0 && !cut {
		return errors.New("usage: kluster-node balancer [cut]")
	}
	machine, err := newMachine(log)
	if err != nil {
		return err
	}
	kind := loadbalancer.Get(machine.Node.APIBalancer)
	config, err := os.ReadFile(kind.File)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, balancerTimeout)
	defer cancel()
	if err := kind.Live.Apply(ctx, config, cut); err != nil {
		return err
	}
	return unix.Kill(initPID, unix.SIGHUP) // update the health checker's backend list
}
