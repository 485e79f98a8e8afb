package prepare

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/cluster"
)

// helmExitTime is how long an interrupted Helm may take to record the release as failed.
const helmExitTime = 5 * time.Second

func findHelm() (string, error) {
	path, err := exec.LookPath("helm")
	if err != nil {
		return "", cluster.PreconditionError(fmt.Errorf("installing charts requires Helm: %w", err), "install Helm: https://helm.sh/docs/intro/install/")
	}
	return path, nil
}

// installChart installs a chart and waits until it is ready. If the Helm release already exists, as
// in a cluster restored from a snapshot, it is upgraded.
func (r *run) installChart(ctx context.Context, chart v1alpha1.Chart) error {
	args := []string{"upgrade", "--install", "--create-namespace", "--wait", "--wait-for-jobs"}
	if deadline, ok := ctx.Deadline(); ok { // override Helm's default timeout of five minutes
		args = append(args, "--timeout="+max(time.Until(deadline).Round(time.Second), time.Second).String())
	}
	if chart.Repo != "" {
		args = append(args, "--repo="+chart.Repo)
	}
	if chart.Version != "" {
		args = append(args, "--version="+chart.Version)
	}
	for _, file := range chart.ValuesFiles {
		args = append(args, "--values="+file)
	}
	if chart.Values != "" {
		args = append(args, "--values=-") // values may hold secrets, so keep them out of the arguments
	}
	_, err := r.runHelm(ctx, string(chart.Values), append(args, "--namespace="+chart.Namespace, "--", chart.Name, chart.Chart)...)
	if err != nil {
		return errors.Join(fmt.Errorf("installing chart %s: %w", chart.Name, err), r.explainRelease(ctx, chart))
	}
	return nil
}

// explainRelease reports which objects of a failed Helm release are not ready. Helm itself often
// reports only a timeout.
func (r *run) explainRelease(ctx context.Context, chart v1alpha1.Chart) error {
	ctx, cancel := forExplaining(ctx)
	defer cancel()
	var all []object
	for _, part := range []string{"hooks", "manifest"} {
		// Ignore errors: the release does not exist if Helm could not fetch or render the chart.
		text, _ := r.runHelm(ctx, "", "get", part, "--namespace="+chart.Namespace, chart.Name)
		objects, _ := parseObjects(text, "chart "+chart.Name)
		all = append(all, objects...)
	}
	for _, o := range all {
		if awaited[o.groupKind()].namespaced {
			o.SetNamespace(cmp.Or(o.GetNamespace(), chart.Namespace))
		}
	}
	return r.explain(ctx, all)
}

// runHelm runs Helm with a temporary kubeconfig, and returns its standard output.
func (r *run) runHelm(ctx context.Context, stdin string, args ...string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "kluster-helm-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	kubeconfig := filepath.Join(dir, "kubeconfig")
	if err := os.WriteFile(kubeconfig, r.Kubeconfig, 0o600); err != nil {
		return nil, err
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, r.helm, args...)
	cmd.Dir = dir // keep Helm from mistaking a chart name for a path in the user's directory
	// Drop variables such as HELM_KUBEAPISERVER, which would point Helm at another cluster.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "HELM_KUBE") })
	cmd.Env = append(cmd.Env, "KUBECONFIG="+kubeconfig)
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = helmExitTime
	out, err := cmd.Output()
	if message := strings.TrimSpace(stderr.String()); err != nil && message != "" {
		err = fmt.Errorf("helm: %s", message)
	}
	return out, err
}
