package ipam

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Name is the plugin's type in the CNI config, and so the name of its binary.
const Name = "kluster-ipam"

// rangesTimeout is how long pod setup waits for the node's pod CIDRs. The kubelet retries after a
// timeout.
const rangesTimeout = 60 * time.Second

// Run answers the CNI request in the process's environment and on its stdin.
func Run(ctx context.Context) error {
	err := runHostLocal(ctx)
	if err != nil {
		return errors.Join(err, cniError(os.Stdout, err))
	}
	return nil
}

func runHostLocal(ctx context.Context) error {
	config, err := io.ReadAll(os.Stdin)
	if err != nil {
		return fmt.Errorf("reading the network configuration: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, rangesTimeout)
	defer cancel()
	config, ok, err := Delegate(ctx, Request{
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
	if os.Getenv("CNI_COMMAND") == "ADD" {
		start, err := Start(os.Getenv("CNI_ARGS"), result.Bytes())
		if err != nil {
			return err
		}
		if err := Ask(ctx, nodespec.PolicySocket, start); err != nil {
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
