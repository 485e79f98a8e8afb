package ready

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// diagnoseTime keeps "kluster status" quick if the API hangs.
const diagnoseTime = 3 * time.Second

// Diagnose takes one look at a cluster. It returns a lost quorum, the machines that are down, and the pods
// that are not ready.
func Diagnose(ctx context.Context, c *cluster.Cluster) Problems {
	var problems Problems
	if !c.HasQuorum() {
		all := c.ControlPlanes()
		up := len(xslices.Filter(all, cluster.Node.IsRunning))
		problems = append(problems, Problem{
			Kind:   KindAPI,
			Reason: fmt.Sprintf("the API is down, because etcd has lost its quorum: %d of %d control planes run", up, len(all)),
			Hints:  []string{"start them: kluster start " + c.Name},
		})
	}
	problems = append(problems, DownMachines(c)...)
	if !c.CanServeAPI() {
		return problems
	}

	pods, err := unreadyPods(ctx, c)
	if err != nil {
		return append(problems, Problem{
			Kind: KindAPI, Reason: "the API is not responding: " + err.Error(),
			Hints: []string{"see why: kluster export logs --cluster " + c.Name},
		})
	}
	return append(problems, pods...)
}

// DownMachines returns the machines that are stopped or paused.
func DownMachines(c *cluster.Cluster) Problems {
	var problems Problems
	for _, n := range c.Machines {
		if err := cluster.RequireRunning(n); err != nil {
			problems = append(problems, Problem{Kind: KindMachine, Subject: n.Name, Reason: err.Error(), Hints: failure.Hints(err)})
		}
	}
	return problems
}

// unreadyPods leaves out the kubelet's messages, which may quote secrets.
func unreadyPods(ctx context.Context, c *cluster.Cluster) (Problems, error) {
	ctx, cancel := context.WithTimeout(ctx, diagnoseTime)
	defer cancel()
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}
	list, err := c.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}

	var problems Problems
	for _, pod := range list.Items {
		if readiness.PodReady(&pod) || pod.Status.Phase == corev1.PodSucceeded || pod.DeletionTimestamp != nil {
			continue
		}
		why := string(pod.Status.Phase)
		for _, container := range slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses) {
			if container.State.Waiting != nil {
				why = container.State.Waiting.Reason
			}
		}
		name := pod.Namespace + "/" + pod.Name
		problems = append(problems, Problem{Kind: KindWorkload, Subject: name, Reason: fmt.Sprintf("pod %s is not ready (%s)", name, why)})
	}
	return problems, nil
}
