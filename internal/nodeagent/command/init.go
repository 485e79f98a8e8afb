package command

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"syscall"

	"github.com/kluster-project/kluster/internal/loadbalancer"
	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/bootstrap"
	"github.com/kluster-project/kluster/internal/nodeagent/timerslack"
	"github.com/kluster-project/kluster/internal/nodespec"
)

const systemd = "/lib/systemd/systemd"

// runInit becomes systemd, so that systemd is the node's first process. A load
// balancer has no systemd and needs nothing repaired.
func runInit(ctx context.Context, log *slog.Logger, args []string) error {
	machine, err := newMachine(log)
	if err != nil {
		return err
	}
	if machine.Node.Role == nodespec.RoleLoadBalancer {
		return runLoadBalancer(log, loadbalancer.Get(machine.Node.APIBalancer))
	}
	if err := boot.Run(ctx, machine, boot.Steps); err != nil {
		return err
	}
	if bootstrap.Pending("") && !machine.Node.KubeadmDefaults { // runBootstrap takes it back
		if err := timerslack.Node.Lend(); err != nil {
			log.Warn("the control plane will take longer to start", "error", err)
		}
	}
	log.Info("node is prepared, starting systemd")
	if err := syscall.Exec(systemd, append([]string{systemd}, args...), os.Environ()); err != nil {
		return fmt.Errorf("starting %s: %w", systemd, err)
	}
	return nil
}

func newMachine(log *slog.Logger) (*boot.Machine, error) {
	node, err := boot.ReadNode("")
	if err != nil {
		return nil, err
	}
	return &boot.Machine{Kernel: boot.Linux{}, Node: node, Getenv: os.Getenv, Log: log}, nil
}

func runCgroups(_ context.Context, log *slog.Logger) error {
	machine, err := newMachine(log)
	if err != nil {
		return err
	}
	return boot.Settle(machine)
}

func runVersion(_ context.Context, _ *slog.Logger) error {
	_, err := fmt.Println(nodespec.Protocol)
	return err
}
