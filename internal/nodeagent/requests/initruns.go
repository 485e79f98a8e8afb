package requests

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/nodeagent/emptydirs"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// This file gives package emptydirs the times at which init containers have run.

// RecordInitRuns follows a node's pods until ctx is done. A runtime forgets its containers in a swap, and
// CRI-O also in a reboot.
func RecordInitRuns(ctx context.Context, pods cache.ListerWatcher, log *slog.Logger) {
	observe := func(object any) (any, error) {
		pod, ok := object.(*corev1.Pod)
		if !ok {
			return object, nil
		}
		for _, run := range agentapi.InitRuns(pod) {
			// The node records its new runtime only at the end of a swap.
			if runtime, isKnown := cri.Reported(run.Container); isKnown {
				_ = (&Node{Runtime: runtime.Runtime}).noteInitRun(ctx, run) // a status can name a removed container
			}
		}
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name}}, nil
	}
	following := kube.Follow[*corev1.Pod](ctx, pods, observe, nil, log)
	defer following.Stop()
	<-ctx.Done()
}

// findInitOnly also records the runs, because RecordInitRuns may lag, and an older node does not run it.
func (n *Node) findInitOnly(ctx context.Context, runs []agentapi.InitRun) ([]string, error) {
	var dirs []string
	for _, run := range runs {
		_ = n.noteInitRun(ctx, run) // without a record, the volume counts as used
		if emptydirs.Volume(n.path(run.Dir)).IsInitOnly() {
			dirs = append(dirs, run.Dir)
		}
	}
	return dirs, context.Cause(ctx)
}

// noteInitRun asks the runtime, because a pod's status has only whole seconds.
func (n *Node) noteInitRun(ctx context.Context, run agentapi.InitRun) error {
	_, id, _ := strings.Cut(run.Container, "://")
	return n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		list, err := c.service.ListContainers(ctx, &runtimeapi.ListContainersRequest{Filter: &runtimeapi.ContainerFilter{Id: id}})
		if err != nil {
			return err
		}
		if len(list.Containers) == 0 {
			return fmt.Errorf("container %s does not exist", id)
		}

		container, err := c.service.ContainerStatus(ctx, &runtimeapi.ContainerStatusRequest{ContainerId: id})
		if err != nil {
			return err
		}
		sandbox, err := c.service.PodSandboxStatus(ctx, &runtimeapi.PodSandboxStatusRequest{PodSandboxId: list.Containers[0].PodSandboxId})
		if err != nil {
			return err
		}

		started, ended := time.Unix(0, sandbox.Status.GetCreatedAt()), time.Unix(0, container.Status.GetFinishedAt())
		return emptydirs.Volume(n.path(run.Dir)).NoteInit(started, ended)
	})
}
