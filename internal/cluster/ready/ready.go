// Package ready defines when a cluster is ready. Every command that boots or changes nodes ends with it:
//
//   - The API server reaches the kubelet of each Ready node, and may read logs there.
//   - The controller manager and the scheduler have leaders that run.
//   - The cluster's DNS answers on each Ready node.
//
// Ready pods and their Services come first; packages workload and traffic wait for those. This package
// does not wait for what does not run, such as a stopped node, a scheduler without a manifest, or a DNS
// without ready pods. The verdict on the workloads names those if the command has broken them.
package ready

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// patience covers an election that has to wait for its Lease to expire.
const patience = 30 * time.Second

// checker has the checks of a cluster whose API is up.
type checker struct{ *cluster.Cluster }

// check returns an error that describes what is not ready.
type check func(context.Context) error

// Await waits until the cluster is ready. The error says what is not.
func Await(ctx context.Context, opened *cluster.Cluster, step status.Step) error {
	c := checker{opened}
	return await(ctx, step, c.unlessFaulty(c.checkKubelets), c.checkLeaders, c.unlessFaulty(c.checkDNS), c.unlessFaulty(c.checkLogAccess))
}

// AwaitControlPlane is Await without DNS and logs, for a new cluster, which proves its DNS with a pod.
func AwaitControlPlane(ctx context.Context, opened *cluster.Cluster, step status.Step) error {
	c := checker{opened}
	return await(ctx, step, c.checkKubelets, c.checkLeaders)
}

// Warn reports the error of a wait, for a command that has done its work. It is silent if the command has ended.
func Warn(ctx context.Context, opened *cluster.Cluster, err error) {
	c := checker{opened}
	if err != nil && ctx.Err() == nil {
		c.Reporter.Note("warning: the cluster is not ready: %v", err)
	}
}

// await repeats each check until it has passed.
func await(ctx context.Context, step status.Step, checks ...check) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	for _, run := range checks {
		if err := repeat(ctx, step, run); err != nil {
			return err
		}
	}
	return nil
}

// repeat runs a check until it passes, and returns its last complaint otherwise.
func repeat(ctx context.Context, step status.Step, run check) error {
	return wait.Until(ctx, wait.Steady(2*apicall.PollEvery), func(ctx context.Context) error {
		attempt, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
		defer cancel()
		err := run(attempt)
		if err != nil {
			step.Detail(err.Error())
		}
		return err
	})
}

// readyNodes returns the Nodes that say that they are Ready, and whose machines run.
func (c checker) readyNodes(ctx context.Context) ([]corev1.Node, error) {
	list, err := c.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	if err != nil {
		return nil, fmt.Errorf("listing nodes: %w", err)
	}

	var nodes []corev1.Node
	for _, node := range list.Items {
		machine, exists := c.machine(node.Name)
		if exists && machine.IsRunning() && readiness.NodeSaysReady(&node) {
			nodes = append(nodes, node)
		}
	}
	return nodes, nil
}

func (c checker) machine(name string) (cluster.Node, bool) {
	for _, machine := range c.Machines {
		if machine.Name == name {
			return machine, true
		}
	}
	return cluster.Node{}, false
}
