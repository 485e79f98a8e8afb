package requests

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/types"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const (
	runtimeTimeout = 30 * time.Second
	// maxMessageSize is the kubelet's limit.
	maxMessageSize = 16 << 20

	podUIDLabel    = "io.kubernetes.pod.uid"
	podNameLabel   = "io.kubernetes.pod.name"
	namespaceLabel = "io.kubernetes.pod.namespace"
	containerLabel = "io.kubernetes.container.name"
)

// criClient is a connection to the node's container runtime.
type criClient struct {
	service runtimeapi.RuntimeServiceClient
	store   runtimeapi.ImageServiceClient
}

func (n *Node) withRuntime(ctx context.Context, use func(context.Context, criClient) error) error {
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	return n.connect(ctx, use)
}

// connect is like withRuntime, without a time limit.
func (n *Node) connect(ctx context.Context, use func(context.Context, criClient) error) error {
	conn, err := grpc.NewClient("unix://"+n.path(strings.TrimPrefix(n.Runtime.Socket, "unix://")),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(withOldCRI),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageSize)))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := use(ctx, criClient{runtimeapi.NewRuntimeServiceClient(conn), runtimeapi.NewImageServiceClient(conn)}); err != nil {
		return fmt.Errorf("%s: %w", n.Runtime.Name, err)
	}
	return nil
}

// withOldCRI falls back to the version that dockershim serves, which has the same messages.
func withOldCRI(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := invoke(ctx, method, in, out, conn, opts...)
	if status.Code(err) != codes.Unimplemented {
		return err
	}
	oldErr := invoke(ctx, strings.Replace(method, ".v1.", ".v1alpha2.", 1), in, out, conn, opts...)
	if status.Code(oldErr) == codes.Unimplemented { // containerd 2 has that code for a schema 1 image too
		return err
	}
	return oldErr
}

func (c criClient) containers(ctx context.Context, labels map[string]string) ([]agentapi.Container, error) {
	filter := &runtimeapi.ContainerFilter{LabelSelector: labels}
	list, err := c.service.ListContainers(ctx, &runtimeapi.ListContainersRequest{Filter: filter})
	var all []agentapi.Container
	for _, listed := range list.GetContainers() {
		all = append(all, agentapi.Container{
			ID:      listed.Id,
			Name:    listed.Metadata.GetName(),
			Pod:     types.UID(listed.Labels[podUIDLabel]),
			Attempt: listed.Metadata.GetAttempt(),
			Running: listed.State == runtimeapi.ContainerState_CONTAINER_RUNNING,
			Exited:  listed.State == runtimeapi.ContainerState_CONTAINER_EXITED,
		})
	}
	return all, err
}

func (c criClient) removeContainer(ctx context.Context, container agentapi.Container, grace time.Duration) error {
	_, err := c.service.StopContainer(ctx, &runtimeapi.StopContainerRequest{ContainerId: container.ID, Timeout: int64(grace.Seconds())})
	if err == nil {
		_, err = c.service.RemoveContainer(ctx, &runtimeapi.RemoveContainerRequest{ContainerId: container.ID})
	}
	if status.Code(err) == codes.NotFound {
		return nil
	}
	return err
}

// removeSandboxes also removes their containers. It ignores errors, because the kubelet may be removing
// the same ones.
func (n *Node) removeSandboxes(ctx context.Context, pods []types.UID) {
	_ = n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		list, err := c.service.ListPodSandbox(ctx, &runtimeapi.ListPodSandboxRequest{})
		var removals sync.WaitGroup
		for _, sandbox := range list.GetItems() {
			if !slices.Contains(pods, types.UID(sandbox.Metadata.GetUid())) {
				continue
			}
			removals.Go(func() {
				if sandbox.State == runtimeapi.PodSandboxState_SANDBOX_READY {
					_, _ = c.service.StopPodSandbox(ctx, &runtimeapi.StopPodSandboxRequest{PodSandboxId: sandbox.Id})
				}
				_, _ = c.service.RemovePodSandbox(ctx, &runtimeapi.RemovePodSandboxRequest{PodSandboxId: sandbox.Id})
			})
		}
		removals.Wait()
		return err
	})
}

// readyPods returns the pods whose sandbox runs, or none if the runtime is down.
func (n *Node) readyPods(ctx context.Context) []types.UID {
	var pods []types.UID
	_ = n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		list, err := c.service.ListPodSandbox(ctx, &runtimeapi.ListPodSandboxRequest{})
		for _, sandbox := range list.GetItems() {
			if sandbox.State == runtimeapi.PodSandboxState_SANDBOX_READY {
				pods = append(pods, types.UID(sandbox.Metadata.GetUid()))
			}
		}
		return err
	})
	return pods
}
