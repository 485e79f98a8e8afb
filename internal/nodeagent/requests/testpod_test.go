//go:build linux

package requests

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestATestPodQuotesTheRuntimeAndIsRemoved(t *testing.T) {
	attempt := []string{"create pause NODE RuntimeDefault", "remove sandbox test"}
	tests := []struct {
		name      string
		failures  int
		want      string
		wantCalls []string
	}{
		{name: "it starts", wantCalls: attempt},
		{name: "it starts at the second attempt", failures: 1, wantCalls: slices.Repeat(attempt, 2)},
		{name: "it never starts", failures: 9, want: "a test pod did not start: containerd: unknown action", wantCalls: slices.Repeat(attempt, 3)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			n := newFakeNode(t)
			runtime := serveRuntime(t, n)
			var attempts atomic.Int32
			runtime.onStart = func() error {
				if int(attempts.Add(1)) <= tt.failures {
					return errors.New("unknown action")
				}
				return nil
			}

			reply := n.do(agentapi.StepTryPod.With(agentapi.TryPod{Timeout: time.Minute}))

			expect(t, "the problem", reply.Health.Problem, tt.want)
			expect(t, "calls", runtime.recorded(), tt.wantCalls)
		})
	}
}

func TestAStaticTestPodNeedsKubeadmsDirectoryAndRoom(t *testing.T) {
	const usual = "staticPodPath: /etc/kubernetes/manifests\n"
	tests := []struct {
		name, config, mount string
		want                bool
	}{
		{name: "kubeadm's configuration", config: usual, mount: "/etc/kube", want: true},
		{name: "no static pods", config: "maxPods: 50"},
		{name: "a full node", config: usual + "maxPods: 1"},
		{name: "the user's directory", config: usual, mount: "/etc/kubernetes"},
	}
	for _, tt := range tests {
		n := newFakeNode(t)
		serveRuntime(t, n).add("web", podA, runtimeapi.ContainerState_CONTAINER_RUNNING)
		n.write("/var/lib/kubelet/config.yaml", tt.config)
		n.Conf.Mounts = strings.Fields(tt.mount)

		expect(t, tt.name, n.takesStaticPod(t.Context()), tt.want)
	}
}
