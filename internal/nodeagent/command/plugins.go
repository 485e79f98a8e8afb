package command

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/ipam"
	"github.com/kluster-project/kluster/internal/nodeagent/netpol"
)

// rangesTimeout is how long pod setup waits for the node's pod CIDRs. The kubelet retries after a
// timeout.
const rangesTimeout = 60 * time.Second

// runIPAM is the CNI plugin kluster-ipam.
func runIPAM(ctx context.Context, _ *slog.Logger, _ []string) error {
	err := delegateIPAM(ctx)
	if err != nil {
		return errors.Join(err, cniError(os.Stdout, err))
	}
	return nil
}

func delegateIPAM(ctx context.Context) error {
	config, err := io.ReadAll(os.Stdin)
	if err != nil {
		return fmt.Errorf("reading the network configuration: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, rangesTimeout)
	defer cancel()
	config, ok, err := ipam.Delegate(ctx, ipam.Request{
		Command: os.Getenv("CNI_COMMAND"), Config: config, NetworkFile: nodespec.NetworkFile,
	})
	if err != nil || !ok {
		return err
	}
	plugin := exec.CommandContext(ctx, hostLocal(os.Getenv("CNI_PATH")))
	var result bytes.Buffer
	plugin.Stdin, plugin.Stdout, plugin.Stderr = bytes.NewReader(config), &result, os.Stderr
	if err := plugin.Run(); err != nil {
		// CNI plugins report errors on stdout.
		return fmt.Errorf("running %s: %w: %s", plugin.Path, err, strings.TrimSpace(result.String()))
	}
	// Delay the pod's start until its network policies are enforced. If this times out, the
	// container runtime releases the IP address that was just allocated.
	if os.Getenv("CNI_COMMAND") == "ADD" && exists(nodespec.PolicySocket) == nil {
		start, err := ipam.Start(os.Getenv("CNI_ARGS"), result.Bytes())
		if err != nil {
			return err
		}
		if err := netpol.Ask(ctx, nodespec.PolicySocket, start); err != nil {
			return err
		}
	}
	_, err = os.Stdout.Write(result.Bytes())
	return err
}

// hostLocal returns the path of the host-local plugin, searching CNI_PATH first.
func hostLocal(path string) string {
	for _, dir := range filepath.SplitList(path) {
		plugin := filepath.Join(dir, "host-local")
		if info, err := os.Stat(plugin); err == nil && !info.IsDir() {
			return plugin
		}
	}
	return "/opt/cni/bin/host-local"
}

const tryAgainLater = 11

// cniError writes err to w in the CNI error format.
func cniError(w io.Writer, err error) error {
	return json.NewEncoder(w).Encode(struct {
		Version string `json:"cniVersion"`
		Code    int    `json:"code"`
		Message string `json:"msg"`
	}{"1.0.0", tryAgainLater, err.Error()})
}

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
