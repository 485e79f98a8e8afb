//go:build linux

package requests

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"k8s.io/apimachinery/pkg/types"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// fakeRuntime serves the CRI of a fakeNode, and records what it is asked to change.
type fakeRuntime struct {
	runtimeapi.UnimplementedRuntimeServiceServer
	runtimeapi.UnimplementedImageServiceServer

	mu         sync.Mutex
	containers []*runtimeapi.Container
	sandboxes  []*runtimeapi.PodSandbox
	calls      []string
	// onStop runs when a container is stopped, and onStart decides whether one starts.
	onStop  func()
	onStart func() error
}

func serveRuntime(t *testing.T, n *fakeNode) *fakeRuntime {
	t.Helper()
	root, err := os.MkdirTemp("", "node") //nolint:usetesting // the path of t.TempDir is too long for a socket
	n.must(err)
	t.Cleanup(func() { os.RemoveAll(root) })
	n.Root, n.Runtime.Socket = root, "unix:///cri.sock"
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", n.path("/cri.sock"))
	n.must(err)

	r := &fakeRuntime{onStop: func() {}, onStart: func() error { return nil }}
	server := grpc.NewServer()
	runtimeapi.RegisterRuntimeServiceServer(server, r)
	runtimeapi.RegisterImageServiceServer(server, r)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return r
}

// add adds a pod with one container, whose name is also the ID of both.
func (r *fakeRuntime) add(name string, pod types.UID, state runtimeapi.ContainerState) {
	r.sandboxes = append(r.sandboxes, &runtimeapi.PodSandbox{Id: name, Metadata: &runtimeapi.PodSandboxMetadata{Uid: string(pod)}})
	r.containers = append(r.containers, &runtimeapi.Container{
		Id: name, Metadata: &runtimeapi.ContainerMetadata{Name: name}, State: state, Labels: map[string]string{podUIDLabel: string(pod)},
	})
}

func (r *fakeRuntime) record(words ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = append(r.calls, strings.TrimSpace(fmt.Sprintln(words...)))
}

func (r *fakeRuntime) recorded() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.calls)
}

func (r *fakeRuntime) ListContainers(context.Context, *runtimeapi.ListContainersRequest) (*runtimeapi.ListContainersResponse, error) {
	return &runtimeapi.ListContainersResponse{Containers: r.containers}, nil
}

func (r *fakeRuntime) StopContainer(_ context.Context, in *runtimeapi.StopContainerRequest) (*runtimeapi.StopContainerResponse, error) {
	r.onStop()
	r.record("stop", in.ContainerId, in.Timeout)
	return &runtimeapi.StopContainerResponse{}, nil
}

func (r *fakeRuntime) RemoveContainer(_ context.Context, in *runtimeapi.RemoveContainerRequest) (*runtimeapi.RemoveContainerResponse, error) {
	r.record("remove", in.ContainerId)
	return &runtimeapi.RemoveContainerResponse{}, nil
}

func (r *fakeRuntime) ListPodSandbox(context.Context, *runtimeapi.ListPodSandboxRequest) (*runtimeapi.ListPodSandboxResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &runtimeapi.ListPodSandboxResponse{Items: slices.Clone(r.sandboxes)}, nil
}

func (r *fakeRuntime) RemovePodSandbox(_ context.Context, in *runtimeapi.RemovePodSandboxRequest) (*runtimeapi.RemovePodSandboxResponse, error) {
	r.record("remove sandbox", in.PodSandboxId)
	return &runtimeapi.RemovePodSandboxResponse{}, nil
}

func (r *fakeRuntime) RunPodSandbox(_ context.Context, in *runtimeapi.RunPodSandboxRequest) (*runtimeapi.RunPodSandboxResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sandboxes = append(r.sandboxes, &runtimeapi.PodSandbox{Id: "test", Metadata: in.Config.Metadata})
	return &runtimeapi.RunPodSandboxResponse{PodSandboxId: "test"}, nil
}

func (r *fakeRuntime) PodSandboxStatus(context.Context, *runtimeapi.PodSandboxStatusRequest) (*runtimeapi.PodSandboxStatusResponse, error) {
	return &runtimeapi.PodSandboxStatusResponse{Status: &runtimeapi.PodSandboxStatus{}}, nil
}

func (r *fakeRuntime) ImageStatus(context.Context, *runtimeapi.ImageStatusRequest) (*runtimeapi.ImageStatusResponse, error) {
	return &runtimeapi.ImageStatusResponse{Image: &runtimeapi.Image{Id: "pause"}}, nil
}

func (r *fakeRuntime) CreateContainer(_ context.Context, in *runtimeapi.CreateContainerRequest) (*runtimeapi.CreateContainerResponse, error) {
	security := in.Config.Linux.SecurityContext
	r.record("create", in.Config.Image.Image, security.NamespaceOptions.Network, security.Seccomp.ProfileType)
	return &runtimeapi.CreateContainerResponse{}, nil
}

func (r *fakeRuntime) StartContainer(context.Context, *runtimeapi.StartContainerRequest) (*runtimeapi.StartContainerResponse, error) {
	return &runtimeapi.StartContainerResponse{}, r.onStart()
}

func (r *fakeRuntime) ContainerStatus(context.Context, *runtimeapi.ContainerStatusRequest) (*runtimeapi.ContainerStatusResponse, error) {
	return &runtimeapi.ContainerStatusResponse{Status: &runtimeapi.ContainerStatus{State: runtimeapi.ContainerState_CONTAINER_RUNNING}}, nil
}
