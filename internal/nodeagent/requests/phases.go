package requests

import (
	"context"
	"log/slog"
	"os"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// This file has the phases of a runtime swap.

func (n *Node) machine() *boot.Machine {
	return &boot.Machine{Root: n.Root, Kernel: boot.Linux{}, Node: n.Conf, Getenv: os.Getenv, Log: slog.Default()}
}

// phase returns a handler that calls a function with the node as it will be after the swap.
func (n *Node) phase(run func(context.Context, *boot.Machine, cri.Runtime) error) func(context.Context, agentapi.Choice) error {
	return func(ctx context.Context, choice agentapi.Choice) error {
		runtime, err := cri.Get(choice.Runtime)
		if err != nil {
			return err
		}
		m := n.machine()
		m.Node.OCIRuntime = choice.OCIRuntime
		m.Node.IsOCIChosen = choice.IsOCIChosen
		return run(ctx, m, runtime)
	}
}

func useRuntime(ctx context.Context, m *boot.Machine, runtime cri.Runtime) error {
	return boot.UseRuntime(ctx, m, runtime, m.Node.OCIRuntime)
}

func recordRuntime(_ context.Context, m *boot.Machine, runtime cri.Runtime) error {
	return boot.RecordRuntime(m, runtime, m.Node.OCIRuntime)
}
