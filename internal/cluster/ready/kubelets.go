package ready

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

// UnreachableError means that the API server cannot connect to the kubelet of a Ready node.
type UnreachableError struct {
	Node string
	Err  error
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("the API server cannot reach the kubelet of %s: %v", e.Node, e.Err)
}

func (e *UnreachableError) Unwrap() error { return e.Err }

// AwaitKubelets waits until the API server reaches the kubelets of the named nodes.
func AwaitKubelets(ctx context.Context, opened *cluster.Cluster, step status.Step, names []string) error {
	c := checker{opened}
	named := checker{new(*opened)}
	named.Machines = xslices.Filter(c.Machines, func(n cluster.Node) bool { return slices.Contains(names, n.Name) })
	return await(ctx, step, c.unlessFaulty(named.checkKubelets))
}

func (c checker) checkKubelets(ctx context.Context) error {
	return c.onReadyNodes(ctx, c.checkKubelet)
}

func (c checker) checkLogAccess(ctx context.Context) error {
	return c.onReadyNodes(ctx, c.checkLogAccessOn)
}

func (c checker) onReadyNodes(ctx context.Context, run func(ctx context.Context, name string) error) error {
	nodes, err := c.readyNodes(ctx)
	if err != nil {
		return err
	}
	return errors.Join(xslices.ParallelMap(nodes, func(node corev1.Node) error { return run(ctx, node.Name) })...)
}

func (c checker) askKubelet(ctx context.Context, name, path string) error {
	nodes := c.Dynamic.Resource(corev1.SchemeGroupVersion.WithResource("nodes"))
	_, err := nodes.Get(ctx, name, metav1.GetOptions{}, "proxy", path)
	return err
}

// checkLogAccessOn finds a denial that the kubelet has cached. An API server that has just started denies
// everything until it has read the RBAC rules, and the kubelet keeps that answer for 30 seconds, separately
// for logs and for healthz.
func (c checker) checkLogAccessOn(ctx context.Context, name string) error {
	if err := c.askKubelet(ctx, name, "containerLogs"); apierrors.IsForbidden(err) {
		return fmt.Errorf("the kubelet of %s refuses requests for logs: %w", name, err)
	}
	return nil
}

// checkKubelet accepts any answer. A kubelet may refuse the API server on purpose, as it does until the
// user approves its serving certificate.
func (c checker) checkKubelet(ctx context.Context, name string) error {
	err := c.askKubelet(ctx, name, "healthz")

	hasTimedOut := errors.Is(err, context.DeadlineExceeded)
	isUnconnected := apierrors.IsServiceUnavailable(err) && !strings.Contains(err.Error(), "tls: ")
	if hasTimedOut || isUnconnected && !c.isKubeletStopped(ctx, name) {
		return &UnreachableError{Node: name, Err: err}
	}
	return nil
}

// isKubeletStopped reports whether the user has stopped a kubelet. Its Node stays Ready for almost a minute.
func (c checker) isKubeletStopped(ctx context.Context, name string) bool {
	machine, _ := c.machine(name)
	state, _ := machine.Output(ctx, "systemctl", "is-active", "kubelet") // fails unless active
	return strings.TrimSpace(state) == "inactive"
}
