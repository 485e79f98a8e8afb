package command

import (
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"slices"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/userconf"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// runRuntime runs one phase of switching the node's container runtime. The "record" phase makes the
// switch permanent. Until then, "restore" can roll it back.
func runRuntime(ctx context.Context, log *slog.Logger, args []string) error {
	machine, err := newMachine(log)
	if err != nil {
		return err
	}
	if len(args) == 1 && args[0] == "restore" {
		return boot.RestoreRuntime(ctx, machine)
	}
	machine.Node.IsOCIChosen = len(args) == 4 && args[3] == nodespec.ChosenOCIArg
	if machine.Node.IsOCIChosen {
		args = args[:3]
	}
	if len(args) < 2 || len(args) > 3 || !slices.Contains([]string{"stop", "use", "start", "record"}, args[0]) {
		return errors.New("usage: kluster-node runtime stop R | use R [OCI [chosen]] | start R | record R [OCI [chosen]] | restore")
	}
	runtime, err := cri.Get(args[1])
	if err != nil {
		return err
	}
	oci := ""
	if len(args) == 3 {
		oci = args[2]
	}
	switch args[0] {
	case "stop":
		return boot.StopRuntime(ctx, machine, runtime)
	case "use":
		return boot.UseRuntime(ctx, machine, runtime, oci)
	case "start":
		return boot.StartRuntime(ctx, machine, runtime)
	}
	return boot.RecordRuntime(machine, runtime, oci)
}

func runDockerConfig(_ context.Context, log *slog.Logger) error {
	overrides, err := userconf.PrepareDocker("")
	for _, o := range overrides {
		log.Warn("overriding a setting of Docker Engine", "key", o.Key.String(), "reason", o.Why)
	}
	return err
}

func runCRIDockerdConfig(ctx context.Context, _ *slog.Logger) error {
	// If the binary is broken, its own start reports why.
	usage, _ := exec.CommandContext(ctx, "/usr/local/bin/cri-dockerd", "--help").CombinedOutput()
	return userconf.PrepareCRIDockerd("", string(usage))
}

func runContainerdConfig(_ context.Context, log *slog.Logger) error {
	overrides, err := userconf.Prepare("")
	for _, o := range overrides {
		log.Warn("overriding a setting of containerd", "key", o.Key.String(), "reason", o.Why)
	}
	return err
}
