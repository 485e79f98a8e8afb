package prepare

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// helmExitTime is how long an interrupted Helm may take to record the release as failed.
const helmExitTime = 5 * time.Second

func findHelm() (string, error) {
	path, err := exec.LookPath("helm")
	if errors.Is(err, exec.ErrDot) { // PATH has a relative entry, which the user's shell follows too
		return filepath.Abs(path)
	}
	if err != nil {
		return "", cluster.PreconditionError(fmt.Errorf("installing charts requires Helm: %w", err), "install Helm: https://helm.sh/docs/intro/install/")
	}
	return path, nil
}

// installChart installs a chart and, unless it says otherwise, waits until it is ready. If the Helm
// release already exists, as in a cluster restored from a snapshot, it is upgraded.
func (r *run) installChart(ctx context.Context, chart v1alpha1.Chart) error {
	waits := chart.Wait == nil || *chart.Wait
	args := []string{"upgrade", "--install", "--create-namespace"}
	if waits {
		args = append(args, "--wait", "--wait-for-jobs")
	}
	if deadline, ok := ctx.Deadline(); ok { // override Helm's default timeout of five minutes
		args = append(args, "--timeout="+max(time.Until(deadline).Round(time.Second), time.Second).String())
	}
	if isPlainLoopbackRegistry(ctx, chart.Chart) {
		args = append(args, "--plain-http")
	}
	_, err := r.runHelm(ctx, helmCall{
		args: slices.Concat(args, chartArgs(chart)), stdin: string(chart.Values), kubeconfig: r.Kubeconfig,
		hidesFiles: isShadowed(chart),
	})
	if err != nil {
		return r.chartError(ctx, chart, waits, err)
	}
	if !waits {
		return nil
	}
	objects, err := r.releaseObjects(ctx, chart, "manifest")
	if err != nil {
		return fmt.Errorf("listing the objects of chart %s: %w", chart.Name, err)
	}
	r.installed = append(r.installed, objects...)
	return nil
}

// chartArgs returns the last arguments of "helm upgrade" and "helm template".
func chartArgs(chart v1alpha1.Chart) []string {
	var args []string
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
	return slices.Concat(args, chart.Args, []string{"--namespace=" + chart.Namespace, "--", chart.Name, chart.Chart})
}

// isShadowed reports whether Helm could mistake a remote chart for a path in the working directory.
func isShadowed(chart v1alpha1.Chart) bool {
	_, err := os.Stat(chart.Chart)
	return err == nil && !filepath.IsAbs(chart.Chart)
}

// isPlainLoopbackRegistry reports whether a chart is in a registry on loopback that has no TLS.
func isPlainLoopbackRegistry(ctx context.Context, chart string) bool {
	ref, err := url.Parse(chart)
	if err != nil || ref.Scheme != "oci" || ref.Port() == "" {
		return false
	}
	addr, _ := netip.ParseAddr(ref.Hostname())
	if ref.Hostname() != "localhost" && !addr.IsLoopback() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	conn, err := new(tls.Dialer).DialContext(ctx, "tcp", ref.Host)
	if err == nil {
		conn.Close()
	}
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	return notTLS
}

// chartError adds which objects of a failed Helm release are not ready. Helm itself often reports
// only a timeout.
func (r *run) chartError(ctx context.Context, chart v1alpha1.Chart, waited bool, helmErr error) error {
	ctx, cancel := forExplaining(ctx)
	defer cancel()
	// The release does not exist if Helm could not fetch or render the chart.
	hooks, _ := r.releaseObjects(ctx, chart, "hooks")
	manifest, _ := r.releaseObjects(ctx, chart, "manifest")
	unready := r.explain(ctx, slices.Concat(hooks, manifest), r.stateOf)
	err := errors.Join(fmt.Errorf("installing chart %s: %w", chart.Name, helmErr), unready)
	if waited && unready != nil && slices.ContainsFunc(hooks, isPostInstallHook) {
		return failure.With(err, failure.Hint("if the chart's pods wait for its post-install hook, set wait: false for the chart"))
	}
	return err
}

func isPostInstallHook(o object) bool {
	return strings.Contains(o.content.GetAnnotations()["helm.sh/hook"], "post-install")
}

// releaseObjects returns the "manifest" or the "hooks" of a release.
func (r *run) releaseObjects(ctx context.Context, chart v1alpha1.Chart, part string) ([]object, error) {
	text, err := r.runHelm(ctx, helmCall{args: []string{"get", part, "--namespace=" + chart.Namespace, chart.Name}, kubeconfig: r.Kubeconfig})
	if err != nil {
		return nil, err
	}
	objects, err := parseObjects(text, "chart "+chart.Name)
	for _, o := range objects {
		if awaited[o.groupKind()].namespaced || o.isAwaitedCustomResource() {
			o.content.SetNamespace(cmp.Or(o.content.GetNamespace(), chart.Namespace))
		}
	}
	return objects, err
}

type helmCall struct {
	args       []string
	stdin      string
	kubeconfig []byte
	// hidesFiles runs Helm in a temporary directory instead of the working directory.
	hidesFiles bool
}

// runHelm runs Helm with a temporary kubeconfig, and returns its standard output.
func (j *Job) runHelm(ctx context.Context, call helmCall) ([]byte, error) {
	dir, err := os.MkdirTemp("", "kluster-helm-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	kubeconfig := filepath.Join(dir, "kubeconfig")
	if err := os.WriteFile(kubeconfig, call.kubeconfig, 0o600); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, j.helm, call.args...)
	if call.hidesFiles {
		cmd.Dir = dir
	}
	// Drop variables such as HELM_KUBEAPISERVER, which would point Helm at another cluster.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "HELM_KUBE") })
	cmd.Env = append(cmd.Env, "KUBECONFIG="+kubeconfig)
	cmd.Stdin = strings.NewReader(call.stdin)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = helmExitTime
	return outputOf("helm", cmd)
}

// outputOf runs a tool and returns its standard output. Its error is the tool's own message.
func outputOf(tool string, cmd *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if message := strings.TrimSpace(stderr.String()); err != nil && message != "" {
		err = fmt.Errorf("%s: %s", tool, message)
	}
	return out, err
}
