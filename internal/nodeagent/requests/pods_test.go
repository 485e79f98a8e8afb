//go:build linux

package requests

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/history"
)

func TestAProcessBelongsToItsOutermostPod(t *testing.T) {
	slice := "/kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-pod" + strings.ReplaceAll(string(podA), "-", "_") + ".slice/"
	for name, c := range map[string]struct {
		command, cgroup, wantContainer string
		wantPod                        types.UID
	}{
		"cgroupfs":       {cgroup: cgroupOf(podA) + "/" + containerID, wantPod: podA, wantContainer: containerID},
		"systemd":        {cgroup: slice + "cri-containerd-" + containerID + ".scope", wantPod: podA, wantContainer: containerID},
		"a nested pod":   {cgroup: cgroupOf(podA) + "/" + containerID + cgroupOf(podB), wantPod: podA, wantContainer: containerID},
		"a strange name": {command: "a) Z (b", cgroup: cgroupOf(podA), wantPod: podA},
		"a static pod":   {cgroup: "/kubelet/kubepods/pod" + strings.Repeat("a", 32)},
		"conmon":         {command: "conmon", cgroup: slice + "crio-conmon-" + containerID + ".scope"},
		"the kubelet":    {cgroup: "/kubelet.slice/kubelet.service"},
	} {
		t.Run(name, func(t *testing.T) {
			p, runs := parseProcess("7 ("+c.command+") S 1", "0::"+c.cgroup)
			expect(t, "runs", runs, true)
			expect(t, "pod", p.pod, c.wantPod)
			expect(t, "container", p.container, c.wantContainer)
		})
	}
}

func TestASuspendedPodHasNoExitUntilItIsKilled(t *testing.T) {
	n := newFakeNode(t)
	n.start(2, "a", cgroupOf(podA))
	n.start(3, agentapi.Scheduler, cgroupOf(podB)) // the user's own
	limit := "/sys/fs/cgroup" + cgroupOf(podA) + "/pids.max"
	n.write(limit, "max")

	n.do(agentapi.StepSuspend.With(agentapi.Suspend{Pods: []types.UID{podA}, Components: []string{agentapi.Scheduler}}))
	expect(t, "the limit", n.text(limit), "0")
	n.write(limit, "max") // as systemd may do
	expect(t, "suspended", n.state().Suspended, []types.UID{podA})
	expect(t, "with processes", n.state().Pods, []types.UID{podA, podB})
	expect(t, "active", n.state().Active, []types.UID{podB})

	n.do(agentapi.StepKill.With([]types.UID{podA}))
	expect(t, "with processes after the kill", n.state().Pods, []types.UID{podB})
	n.must(os.RemoveAll(n.path("/sys")))
	n.do(agentapi.StepRelease.With(agentapi.Release{Pods: []types.UID{podA}}))
	expect(t, "suspended after the release", n.state().Suspended, nil)
}

func TestForgetRestartsTheKubeletAndWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t)
		reply := n.Handle(t.Context(), agentapi.Request{agentapi.StepForget.With(agentapi.Forget{RestartKubelet: true, HasPlugins: true}), agentapi.StepClearHistory})
		expect(t, "commands", n.commands, []string{"restart kubelet"})
		expect(t, "error", reply.Error, "the kubelet did not clean up its pods within a minute")
		expect(t, "a later operation ran", n.exists(history.Dir), false)
	})
}

func TestForgetWaitsForANewKubeletOnlyIfAVolumeIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t)
		n.must(podControl{n.Node}.mark([]types.UID{podA, podB}, discarded))
		n.write(agentapi.EmptyDir(podB, "data")+"/rows", "")

		n.do(agentapi.StepForget.With(agentapi.Forget{Pods: []types.UID{podA}, RestartKubelet: true}))
		reply := n.Handle(t.Context(), agentapi.Request{agentapi.StepForget.With(agentapi.Forget{Pods: []types.UID{podB}, RestartKubelet: true})})

		expect(t, "error", reply.Error, "the kubelet did not clean up its pods within a minute")
	})
}

func TestForgetGivesTheKubeletTimeForEachFinalStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t)
		n.must(podControl{n.Node}.mark([]types.UID{podA, podB}, discarded))
		began := time.Now()

		n.do(agentapi.StepForget.With(agentapi.Forget{}))

		expect(t, "time", time.Since(began), 2*statusWriteTime)
	})
}

func TestTheKubeletRestartsAfterTheKilledContainersAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t)
		container := "/sys/fs/cgroup" + cgroupOf(podB) + "/" + containerID
		n.write(container+"/cgroup.procs", "")
		n.write(marksDir+"/"+string(podB), "")
		time.AfterFunc(time.Second, func() { os.RemoveAll(n.path(container)) })
		n.must(podControl{n.Node}.restartKubelet(t.Context()))
		expect(t, "commands", n.commands, []string{"restart kubelet"})
		expect(t, "the container exists", n.exists(container), false)
	})
}

func TestASuspendedOrInactiveUnitIsStopped(t *testing.T) {
	n := newFakeNode(t)
	for _, unit := range fixedUnits {
		n.write("/run/systemd/units/invocation:"+unit, "")
	}
	n.start(2, "kubelet", "/runtime.slice/kubelet.service")
	expect(t, "at first", n.stoppedUnits(t.Context(), n.processes()), nil)
	n.must(n.Signal(2, syscall.SIGSTOP))
	n.write(wantsDir+"containerd.service", "")
	expect(t, "afterwards", n.state().StoppedUnits, []string{"kubelet.service", "containerd.service"})
}

func TestSystemdSaysWhetherASocketIsStopped(t *testing.T) {
	const socket = "kluster-registry@5001.socket"
	n := newFakeNode(t)
	for _, unit := range fixedUnits {
		n.write("/run/systemd/units/invocation:"+unit, "")
	}
	n.write("/etc/systemd/system/sockets.target.wants/"+socket, "")
	expect(t, "while it listens", n.stoppedUnits(t.Context(), nil), nil)
	expect(t, "commands", n.commands, []string{"is-active " + socket})
	n.Run = func(context.Context, ...string) (string, error) { return "", errors.New("inactive") }
	expect(t, "once it is closed", n.stoppedUnits(t.Context(), nil), []string{socket})
}

func TestOnlyARunningContainerThatFailsItsProbeIsUnready(t *testing.T) {
	routes := http.NewServeMux()
	routes.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewServer(routes)
	defer server.Close()
	failing := &agentapi.Probe{URL: server.URL, Timeout: time.Minute}
	probes := map[string]*agentapi.Probe{
		"http":     {URL: server.URL + "/ready", Timeout: time.Minute},
		"tcp":      {Address: server.Listener.Addr().String(), Timeout: time.Minute},
		"no probe": nil,
		"failing":  failing,
		"exited":   failing,
	}
	var containers []agentapi.Container
	for id := range probes {
		containers = append(containers, agentapi.Container{ID: id, Running: id != "exited"})
	}
	got := criClient{}.probeAll(t.Context(), containers, map[string]agentapi.Proof{"ID": {Containers: probes}})
	expect(t, "unready", got, []string{"failing"})
}

func TestClearHistoryLeavesOnlyTheMarksAndTheCurrentSecrets(t *testing.T) {
	n := newFakeNode(t)
	for _, name := range []string{
		history.RecordingFile, history.JournalFile, history.JournalFile + history.Older, history.DeletedFile,
		history.LogsDir + "/x_p_1/c/0.log",
		history.SecretsListedFile, history.CurrentSecretsDir + "/s", history.EarlierSecretsFile, history.EarlierSecretsFile + history.Older,
	} {
		n.write(history.Dir+"/"+name, "")
	}
	n.do(agentapi.StepClearHistory)
	expect(t, "left", n.names(history.Dir), []string{history.RecordingFile, history.ResetFile, history.SecretsDir})
	expect(t, "left of the Secrets", n.names(history.Dir+"/"+history.SecretsDir), []string{"current", "listed"})
}

func TestEtcdDataIsReplacedOnlyByStagedData(t *testing.T) {
	n := newFakeNode(t)
	n.write(manifestsDir+"/etcd.yaml", "- --data-dir=/run/etcd\n")
	n.write("/run/etcd/member/db", "live")
	n.start(2, "etcd", "/kubelet/kubepods/pod"+strings.Repeat("a", 32))
	swap := agentapi.Request{agentapi.StepSwapEtcd.With(agentapi.SwapEtcd{})}

	expect(t, "error", n.Handle(t.Context(), swap).Error, "no etcd data is staged")
	expect(t, "data", n.text("/run/etcd/member/db"), "live")

	n.write("/run/etcd/restored/member/db", "saved")
	n.do(swap...)
	expect(t, "data", n.text("/run/etcd/member/db"), "saved")
	expect(t, "processes", len(n.processes()), 0)
	expect(t, "commands", n.commands, []string{"kill --signal KILL kubelet", "stop kubelet", "start kubelet"})
}
