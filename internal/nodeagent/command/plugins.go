package command

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/ipam"
)

// runIPAM serves nodes of earlier releases, whose kluster-ipam is a link to this binary.
func runIPAM(ctx context.Context, _ *slog.Logger, _ []string) error { return ipam.Run(ctx) }

// runHideProduct is an OCI hook that hides the host's DMI product name and UUID from a container.
func runHideProduct(_ context.Context, log *slog.Logger) error {
	machine := &boot.Machine{Kernel: boot.Linux{}, Log: log}
	skip, err := boot.InOwnUserNamespace(machine)
	if err != nil || skip {
		return err
	}
	var state struct {
		Bundle string `json:"bundle"`
	}
	if err := json.NewDecoder(os.Stdin).Decode(&state); err != nil {
		return fmt.Errorf("reading the container's state: %w", err)
	}
	root, err := rootOf(state.Bundle)
	if err != nil {
		return err
	}
	return boot.HideProductIn(machine, root)
}

// rootOf returns the path of an OCI bundle's root file system.
func rootOf(bundle string) (string, error) {
	var config struct {
		Root struct {
			Path string `json:"path"`
		} `json:"root"`
	}
	if err := files.ReadJSON(filepath.Join(bundle, "config.json"), &config); err != nil {
		return "", fmt.Errorf("reading the container's configuration: %w", err)
	}
	if filepath.IsAbs(config.Root.Path) {
		return config.Root.Path, nil
	}
	return filepath.Join(bundle, config.Root.Path), nil
}
