//go:build linux

package requests

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

var (
	staticUID        = types.UID(strings.Repeat("a", 32))
	restartScheduler = agentapi.StepRestart.With(agentapi.Restart{Containers: []string{agentapi.Scheduler}})
)

func TestTheKubeletNeverSeesARestartedContainerExit(t *testing.T) {
	n := newFakeNode(t)
	runtime := serveRuntime(t, n)
	runtime.add(agentapi.Scheduler, staticUID, runtimeapi.ContainerState_CONTAINER_RUNNING)
	runtime.add(agentapi.Scheduler, podA, runtimeapi.ContainerState_CONTAINER_RUNNING) // the user's own
	n.start(2, "kubelet", "/runtime.slice/kubelet.service")
	runtime.onStop = func() { runtime.record("the kubelet is suspended:", n.processes()[0].isSuspended) }

	n.do(restartScheduler)

	expect(t, "calls", runtime.recorded(), []string{"the kubelet is suspended: true", "stop kube-scheduler 1", "remove kube-scheduler"})
	expect(t, "the kubelet stays suspended", n.processes()[0].isSuspended, false)
}

func TestAPodInBackOffLosesItsSandbox(t *testing.T) {
	n := newFakeNode(t)
	runtime := serveRuntime(t, n)
	runtime.add(agentapi.Scheduler, staticUID, runtimeapi.ContainerState_CONTAINER_EXITED)

	n.do(restartScheduler)

	expect(t, "calls", runtime.recorded(), []string{"stop kube-scheduler 1", "remove kube-scheduler", "remove sandbox kube-scheduler"})
}

func TestAReplacedManifestIsHiddenWhileTheOldPodExists(t *testing.T) {
	manifest := agentapi.Manifest(agentapi.Scheduler)
	n := newFakeNode(t)
	runtime := serveRuntime(t, n)
	runtime.add(agentapi.Scheduler, staticUID, runtimeapi.ContainerState_CONTAINER_RUNNING)
	runtime.onStop = func() { runtime.record("the manifest exists:", n.exists(manifest)) }
	n.write(manifest, "new")

	n.do(agentapi.StepRestart.With(agentapi.Restart{Containers: []string{agentapi.Scheduler}, AreReplaced: true}))

	expect(t, "calls", runtime.recorded(), []string{
		"the manifest exists: false", "stop kube-scheduler 1", "remove kube-scheduler", "remove sandbox kube-scheduler",
	})
	expect(t, "the manifests", n.names(manifestsDir), []string{"kube-scheduler.yaml"})
	expect(t, "the manifest", n.text(manifest), "new")
}

func TestAFailedRestartLeavesAManifest(t *testing.T) {
	n := newFakeNode(t) // its runtime is down
	n.write(agentapi.NextManifest(agentapi.Scheduler), "new")

	reply := n.Handle(t.Context(), agentapi.Request{restartScheduler})

	expect(t, "it failed", reply.Error != "", true)
	expect(t, "the manifest", n.text(agentapi.Manifest(agentapi.Scheduler)), "new")
}

func TestAUnitThatExitsOrHangsIsNotHealthy(t *testing.T) {
	for properties, want := range map[string]agentapi.Health{
		"SubState=auto-restart\nNRestarts=0": {Problem: "it exited", Log: "journal"},
		"SubState=running\nNRestarts=1":      {Problem: "it exited", Log: "journal"},
		"SubState=start\nNRestarts=0":        {Problem: "it has not finished starting", TimedOut: true, Log: "journal"},
		"SubState=running\nNRestarts=0":      {Problem: "the new binary is not running", TimedOut: true, Log: "journal"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newFakeNode(t)
			n.Run = func(_ context.Context, args ...string) (string, error) {
				return map[string]string{"systemctl": properties, "journalctl": "journal"}[args[0]], nil
			}

			reply := n.do(agentapi.StepAwaitHealthy.With(agentapi.AwaitHealthy{Daemon: agentapi.Daemon{Unit: "kubelet"}, Binary: "/new", Timeout: time.Minute}))

			expect(t, properties, reply.Health, want)
		})
	}
}

func TestTheExitOfAReplacedPodIsNotAFailure(t *testing.T) {
	for state, want := range map[runtimeapi.PodSandboxState]error{
		runtimeapi.PodSandboxState_SANDBOX_READY:    errExited,
		runtimeapi.PodSandboxState_SANDBOX_NOTREADY: errNotStarted,
	} {
		n := newFakeNode(t)
		runtime := serveRuntime(t, n)
		runtime.add(agentapi.Scheduler, staticUID, runtimeapi.ContainerState_CONTAINER_EXITED)
		runtime.sandboxes[0].State = state

		if _, err := n.findContainer(t.Context(), agentapi.Scheduler); !errors.Is(err, want) {
			t.Errorf("in a sandbox with the state %v: got %v, want %v", state, err, want)
		}
	}
}
