package command

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"syscall"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/bootstrap"
	"github.com/kluster-project/kluster/internal/nodeagent/timerslack"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const systemd = "/lib/systemd/systemd"

// runInit prepares the node and execs systemd, so that systemd is PID 1. A load balancer node has
// no systemd and needs no preparation.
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
	if bootstrap.Pending("") && !machine.Node.KubeadmDefaults { // runBootstrap restores the timer slack
		if err := timerslack.Node.Raise(); err != nil {
			log.Warn("cannot raise timer slack; the control plane will start more slowly", "error", err)
		}
	}
	log.Info("node is prepared, starting systemd")
	return fmt.Errorf("starting %s: %w", systemd, syscall.Exec(systemd, append([]string{systemd}, args...), os.Environ()))
}

func newMachine(log *slog.Logger) (*boot.Machine, error) {
	node, err := boot.ReadNode("")
	if err != nil {
		return nil, err
	}
	return machineOf(node, log), nil
}

func machineOf(node nodespec.Node, log *slog.Logger) *boot.Machine {
	return &boot.Machine{Kernel: boot.Linux{}, Node: node, Getenv: os.Getenv, Log: log}
}

func runCgroups(_ context.Context, log *slog.Logger) error {
	machine, err := newMachine(log)
	if err != nil {
		return err
	}
	return boot.FinishCgroups(machine)
}

func runVersion(_ context.Context, _ *slog.Logger) error {
	_, err := fmt.Println(nodespec.Protocol)
	return err
}
