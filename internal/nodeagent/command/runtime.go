package command

import (
	"context"
	"log/slog"
	"os/exec"

	"github.com/kluster-project/kluster/internal/nodeagent/userconf"
)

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
