package runtimeswap

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	goruntime "runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

type swapping struct{ *clustertest.Cluster }

func newSwapping(t *testing.T, nodes map[string]nodespec.Role, objects ...runtime.Object) *swapping {
	t.Helper()
	return &swapping{clustertest.NewCluster(t, nodes, objects...)}
}

func (s *swapping) swap(ctx context.Context, opt Options) ([]Swapped, error) {
	opt.Cluster = "c"
	if opt.Timeout == 0 {
		opt.Timeout = 10 * time.Second
	}
	done, _, err := Run(ctx, s.Env, opt)
	return done, err
}

// state describes each node's recorded runtimes, labels and cordon status.
func (s *swapping) state(t *testing.T) string {
	t.Helper()
	all, err := List(t.Context(), s.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := s.Client.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for i, n := range nodes.Items {
		lines = append(lines, fmt.Sprint(n.Name, " ", all[i].Runtime, " ", all[i].OCIRuntime, " ", n.Status.NodeInfo.ContainerRuntimeVersion,
			" ", n.Annotations[clustertest.CRISocketAnnotation], " ", n.Labels["oci.kluster.dev/runc"], n.Labels["oci.kluster.dev/crun"], " cordoned:", n.Spec.Unschedulable))
	}
	return strings.Join(lines, "\n")
}

func static(name, node string) *corev1.Pod {
	p := clustertest.Pod(name, node, "Node")
	p.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "x"}
	return p
}

func TestSwapOfANode(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes, clustertest.Pod("web", "c-2", "ReplicaSet"), clustertest.Pod("proxy", "c-2", "DaemonSet"), static("etcd", "c-2"), clustertest.Pod("elsewhere", "c-1", "ReplicaSet"))
	got, err := s.swap(t.Context(), Options{Nodes: []string{"c-2"}, Runtime: "cri-o", OCIRuntime: "crun"})
	if err != nil {
		t.Fatal(err)
	}
	want := []Swapped{{Node: "c-2", From: "containerd with runc", To: "cri-o with crun", Swapped: true}}
	want[0].Verdict = &workload.Verdict{Ready: true, Broken: []workload.Broken{}, Trial: true, Watch: workload.DefaultWatch}
	got[0].Seconds, got[0].Limits, got[0].LostDefaults = 0, nil, nil
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"web"}, s.Evicted); diff != "" {
		t.Errorf("evicted: %s", diff)
	}
	if diff := cmp.Diff([]string{
		"c-lb: /usr/local/bin/kluster-node balancer",
		"c-2: systemctl stop kubelet",
		"c-2: crictl --runtime-endpoint unix:///run/containerd/containerd.sock --timeout=2m stop --timeout 1 abc",
		"c-2: StopRuntime containerd runc", "c-2: UseRuntime cri-o crun chosen",
		"c-2: readlink -f /var/lib/containers/storage",
		"c-2: rmdir /run/containerd/containerd.sock /run/nri/nri.sock /run/docker.sock /run/cri-dockerd.sock /run/crio/crio.sock",
		"c-2: StartRuntime cri-o crun chosen", "c-2: systemctl start kubelet",
		"c-2: kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://127.0.0.1:6443 get --raw /readyz",
		"c-lb: /usr/local/bin/kluster-node balancer",
		"c-2: RecordRuntime cri-o crun chosen",
	}, s.Commands); diff != "" {
		t.Error(diff)
	}
	if !slices.Contains(s.Notes, "c-2: kluster runtime swap") {
		t.Errorf("the history has %q", s.Notes)
	}
	if diff := cmp.Diff([]string{"runc", "crun"}, s.Applied); diff != "" {
		t.Errorf("classes: %s", diff)
	}
	if state := s.state(t); !strings.Contains(state, "c-2 cri-o crun cri-o://1.0 unix:///var/run/crio/crio.sock truetrue cordoned:false") || s.Locked(t.Context(), t) {
		t.Error(state)
	}
	if infos, err := cluster.LiveNodes(t.Context(), s.Env, "c"); err != nil || cluster.RuntimesOf(infos) != "containerd,cri-o" {
		t.Errorf("%+v, %v", infos, err)
	}

	// Repeating a swap does nothing. Swapping to a runtime without RuntimeClasses removes the
	// labels.
	before := len(s.Commands)
	if got, err := s.swap(t.Context(), Options{Nodes: []string{"c-2"}, Runtime: "cri-o"}); err != nil || got[0].Swapped || len(s.Commands) != before {
		t.Errorf("a second time: %+v, %v, %q", got, err, s.Commands[before:])
	}
	if _, err := s.swap(t.Context(), Options{Runtime: "cri-dockerd"}); err != nil {
		t.Fatal(err)
	}
	if state := s.state(t); strings.Count(state, "docker://1.0 unix:///run/cri-dockerd.sock  cordoned:false") != 3 || !strings.Contains(state, "c-2 cri-dockerd crun") {
		t.Error(state)
	}
}

// addSmall adds two nodes whose image contains only one container runtime.
func (s *swapping) addSmall(t *testing.T, components ...nodespec.ComponentRecord) {
	t.Helper()
	small := nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: []string{"containerd"}, Components: components}
	s.AddNode(t, "c-1", nodespec.RoleControlPlane, small)
	s.AddNode(t, "c-2", nodespec.RoleWorker, small)
}

// The runtime is copied from another image, and that image is left in place.
func TestSwapToARuntimeThatNodesLack(t *testing.T) {
	s := newSwapping(t, nil)
	s.Fake.HostInfo.Arch = goruntime.GOARCH
	s.addSmall(t, nodespec.ComponentRecord{Name: "runc"})
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	dirs := map[string][]providertest.File{}
	for _, dir := range catalog.FoldersOf("cri-o") {
		dirs[dir] = []providertest.File{{Header: tar.Header{Name: dir[1:], Typeflag: tar.TypeReg}}}
	}
	donor := nodespec.Manifest{
		Kubernetes: "v1.36.3", Runtimes: []string{"containerd", "cri-o"}, Arch: goruntime.GOARCH, Components: []nodespec.ComponentRecord{{Name: "crio"}},
	}
	if err := s.Fake.LoadImage(t.Context(), nodespec.ImageRepository+":donor", clustertest.LayeredImage(t, donor, dirs), nil); err != nil {
		t.Fatal(err)
	}
	before := len(s.Fake.Calls())
	if done, err := s.swap(t.Context(), Options{Runtime: "cri-o"}); err != nil || len(done) != 2 {
		t.Fatalf("%+v, %v", done, err)
	}
	if calls := strings.Join(s.Fake.Calls()[before:], "\n"); strings.Contains(calls, "LoadImage") {
		t.Errorf("the engine was given an image:\n%s", calls)
	}
	now, err := List(t.Context(), s.Env, "c")
	if err != nil || now[0].Runtime != "cri-o" || !slices.Equal(now[0].Runtimes, []string{"containerd", "cri-o"}) || !slices.Equal(now[0].OCIRuntimes, []string{"runc"}) {
		t.Errorf("%+v, %v", now, err)
	}
	// A runtime that the nodes already have is not installed again.
	if err := s.Fake.RemoveImage(t.Context(), nodespec.ImageRepository+":donor"); err != nil {
		t.Fatal(err)
	}
	for _, runtime := range []string{"containerd", "cri-o"} {
		if _, err := s.swap(t.Context(), Options{Runtime: runtime}); err != nil {
			t.Errorf("to %s: %v", runtime, err)
		}
	}
}

func TestSwapOfANodeThatPodsComeBackTo(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes, clustertest.Pod("stubborn", "c-2", "ReplicaSet"))
	s.Returns = "stubborn"
	if _, err := s.swap(t.Context(), Options{Nodes: []string{"c-2"}, Runtime: "cri-o"}); err != nil || len(s.Evicted) != 1 {
		t.Errorf("%v; evicted %q", err, s.Evicted)
	}
}

func TestSwapLeavesACordonAlone(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes)
	n, err := s.Client.CoreV1().Nodes().Get(t.Context(), "c-1", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	n.Spec.Unschedulable = true
	if _, err := s.Client.CoreV1().Nodes().Update(t.Context(), n, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.swap(t.Context(), Options{Nodes: []string{"c-1"}, Runtime: "cri-o"}); err != nil {
		t.Fatal(err)
	}
	if state := s.state(t); !strings.Contains(state, "c-1 cri-o runc cri-o://1.0 unix:///var/run/crio/crio.sock truetrue cordoned:true") {
		t.Error(state)
	}
}

func TestSwapRollsBack(t *testing.T) {
	for _, broken := range []string{"stop kubelet", "StopRuntime", "UseRuntime", "StartRuntime", "start kubelet", "RecordRuntime cri-o"} {
		t.Run(broken, func(t *testing.T) {
			s := newSwapping(t, clustertest.ThreeControlPlanes)
			before := s.state(t)
			s.Broken = broken
			done, err := s.swap(t.Context(), Options{Runtime: "cri-o"})
			if err == nil || len(done) != 0 || !strings.Contains(err.Error(), "the node was rolled back to containerd with runc") || failure.Code(err) != failure.CodeFailed {
				t.Errorf("%v, %v", done, err)
			}
			after := strings.ReplaceAll(s.state(t), " truetrue ", "  ") // ignore the old runtime's labels
			if diff := cmp.Diff(before, after); diff != "" || s.Locked(t.Context(), t) {
				t.Errorf("locked %v: %s", s.Locked(t.Context(), t), diff)
			}
			if slices.ContainsFunc(s.Commands, func(c string) bool { return strings.HasPrefix(c, "c-2: ") || strings.HasPrefix(c, "c-3: ") }) {
				t.Errorf("other nodes were touched: %q", s.Commands)
			}
			if got := s.Backends(t); len(got) != 3 {
				t.Errorf("got backends %q, want all three", got)
			}
		})
	}
}

func TestInterruptedSwapRollsBack(t *testing.T) {
	for _, hung := range []string{"StopRuntime", "StartRuntime", "get --raw /readyz"} {
		t.Run(hung, func(t *testing.T) {
			s := newSwapping(t, clustertest.ThreeControlPlanes)
			s.Hung = hung
			ctx, cancel := context.WithCancelCause(t.Context())
			go func() {
				for !slices.ContainsFunc(s.Seen(), func(c string) bool { return strings.Contains(c, hung) }) {
					time.Sleep(time.Millisecond)
				}
				s.Unhang()
				cancel(failure.ErrInterrupted)
			}()
			_, err := s.swap(ctx, Options{Runtime: "cri-o"})
			if !errors.Is(err, failure.ErrInterrupted) || !strings.Contains(err.Error(), "was rolled back to") {
				t.Errorf("err = %v", err)
			}
			if state := s.state(t); strings.Contains(state, "cri-o") || strings.Contains(state, "cordoned:true") || s.Locked(t.Context(), t) {
				t.Error(state)
			}
		})
	}
}

func TestStartRepeatsAFailedRollback(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes)
	s.Broken = "Runtime" // both ways
	_, err := s.swap(t.Context(), Options{Runtime: "cri-o"})
	if hints := strings.Join(failure.Hints(err), "\n"); !strings.Contains(hints, "kluster start c") {
		t.Errorf("got the error %v with the hints %q, want a hint to run kluster start", err, hints)
	}

	s.Broken = ""
	if _, err := lifecycle.Run(t.Context(), s.Env, lifecycle.Options{Verb: lifecycle.Start, Cluster: "c"}); err != nil {
		t.Fatal(err)
	}
	if state := s.state(t); strings.Contains(state, "cordoned:true") {
		t.Errorf("after following the hint, got %s, want all nodes in service", state)
	}
}

func TestSwapsThatAreRefused(t *testing.T) {
	budget := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Name: "all-of-it", Namespace: "x"},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}},
		Status:     policyv1.PodDisruptionBudgetStatus{ExpectedPods: 1, DesiredHealthy: 1, CurrentHealthy: 1},
	}
	for name, tt := range map[string]struct {
		nodes   map[string]nodespec.Role
		objects []runtime.Object
		prepare func(t *testing.T, s *swapping)
		opt     Options
		code    int
		err     string
	}{
		"an unknown runtime":      {clustertest.ThreeControlPlanes, nil, nil, Options{Runtime: "rkt"}, failure.CodeUsage, `unknown container runtime "rkt"`},
		"an unknown OCI runtime":  {clustertest.ThreeControlPlanes, nil, nil, Options{Runtime: "cri-o", OCIRuntime: "youki"}, failure.CodeUsage, `unknown OCI runtime "youki"`},
		"a runtime of kubelets":   {clustertest.ThreeControlPlanes, nil, nil, Options{Runtime: "dockershim"}, failure.CodeUsage, "dockershim is built into the kubelet"},
		"no such node":            {clustertest.ThreeControlPlanes, nil, nil, Options{Runtime: "cri-o", Nodes: []string{"c-9"}}, failure.CodeUsage, `node "c-9" not found`},
		"the load balancer":       {clustertest.ThreeControlPlanes, nil, nil, Options{Runtime: "cri-o", Nodes: []string{"c-lb"}}, failure.CodeUsage, "c-lb is the load balancer"},
		"pods that would be lost": {clustertest.ThreeControlPlanes, []runtime.Object{clustertest.Pod("alone", "c-1", "")}, nil, Options{Runtime: "cri-o"}, failure.CodeHost, "would be lost: x/alone"},
		"an unavailable runtime": {nil, nil, func(t *testing.T, s *swapping) {
			t.Helper()
			t.Setenv("PATH", t.TempDir()) // no Go
			s.addSmall(t, nodespec.ComponentRecord{Name: "runc"})
		}, Options{Runtime: "cri-o"}, failure.CodeHost, "getting cri-o for c-1"},
		"custom binaries": {nil, nil, func(t *testing.T, s *swapping) {
			t.Helper()
			s.addSmall(t, nodespec.ComponentRecord{Name: "runc"}, nodespec.ComponentRecord{Name: "kube-apiserver", Source: "file"})
		}, Options{Runtime: "cri-o"}, failure.CodeUsage, "custom binaries (kube-apiserver)"},
		"a node that is down": {clustertest.ThreeControlPlanes, nil, func(t *testing.T, s *swapping) {
			t.Helper()
			if err := s.Fake.StopNode(t.Context(), "c-2", 0); err != nil {
				t.Fatal(err)
			}
		}, Options{Runtime: "cri-o", Nodes: []string{"c-2"}}, failure.CodeHost, "the node is stopped"},
		"a quorum that would be lost": {clustertest.ThreeControlPlanes, nil, func(t *testing.T, s *swapping) {
			t.Helper()
			if err := s.Fake.StopNode(t.Context(), "c-2", 0); err != nil {
				t.Fatal(err)
			}
		}, Options{Runtime: "cri-o", Nodes: []string{"c-1"}}, failure.CodeHost, "it leaves 1 of 3 control planes"},
		"a budget that never allows it": {clustertest.ThreeControlPlanes, []runtime.Object{clustertest.Pod("web", "c-3", "ReplicaSet"), budget}, func(_ *testing.T, s *swapping) {
			s.Budgets["web"] = true
		}, Options{Runtime: "cri-o"}, failure.CodeHost, "PodDisruptionBudget x/all-of-it"},
		"a budget that does not allow it in time": {clustertest.ThreeControlPlanes, []runtime.Object{clustertest.Pod("web", "c-1", "ReplicaSet")}, func(_ *testing.T, s *swapping) {
			s.Budgets["web"] = true
		}, Options{Runtime: "cri-o"}, failure.CodeHost, "x/web"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSwapping(t, tt.nodes, tt.objects...)
				if tt.prepare != nil {
					tt.prepare(t, s)
				}
				before := s.state(t)
				_, err := s.swap(t.Context(), tt.opt)
				if err == nil || failure.Code(err) != tt.code || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("code %d, err = %v", failure.Code(err), err)
				}
				if diff := cmp.Diff(before, s.state(t)); diff != "" || len(s.Commands) > 0 || len(s.Evicted) > 0 || s.Locked(t.Context(), t) {
					t.Errorf("changed: %s%q %q", diff, s.Commands, s.Evicted)
				}
			})
		})
	}
}

func TestSwapForced(t *testing.T) {
	s := newSwapping(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane}, clustertest.Pod("alone", "c-1", ""))
	if _, err := s.swap(t.Context(), Options{Runtime: "cri-o", Force: true}); err != nil {
		t.Fatal(err)
	}
	left, err := drain.PodsOn(t.Context(), s.Client, "c-1")
	if state := s.state(t); !strings.Contains(state, "c-1 cri-o") || len(left) != 0 || err != nil {
		t.Errorf("got %s with pods %v, %v; want CRI-O without pods", state, left, err)
	}
}

func TestWhatAnEarlierSwapBrokeIsNotCompared(t *testing.T) {
	ref := workload.Ref{Kind: "Deployment", Namespace: "x", Name: "web"}
	verdict := &workload.Verdict{Broken: []workload.Broken{{Ref: ref}}, All: []workload.Result{{Ref: ref, WasBroken: true}}}

	(&run{env: newSwapping(t, nil).Env}).explain(t.Context(), verdict)

	if diff := cmp.Diff([]string{"an earlier swap or upgrade broke it"}, verdict.Broken[0].Changes); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
}

// Undoing a canary leaves its pods on the other nodes, which have the requested runtime too.
func TestPodsOnOtherNodesWithTheNewRuntimeAreTested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pod := clustertest.Pod("web", "c-1", "")
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		s := newSwapping(t, clustertest.ThreeControlPlanes, pod, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}})

		for _, step := range []struct {
			to   string
			want workload.Status
		}{{to: "cri-o", want: workload.StatusNotTested}, {to: "containerd", want: workload.StatusWorking}} {
			done, err := s.swap(t.Context(), Options{Nodes: []string{"c-2"}, Runtime: step.to})
			if err != nil {
				t.Fatal(err)
			}
			if got := done[0].Verdict.All; len(got) != 1 || got[0].Status != step.want {
				t.Errorf("after a swap to %s, got %+v, want the status %q", step.to, got, step.want)
			}
		}
	})
}

func TestARuntimeThatStartsNoPodIsRolledBackUnlessTheOldOneFailedToo(t *testing.T) {
	for want, podless := range map[string][]string{
		"no pod starts; the node was rolled back to containerd with runc": {"cri-o"},
		"<nil>": {"containerd", "cri-o"},
	} {
		s := newSwapping(t, clustertest.ThreeControlPlanes)
		others := s.Fake.Handle
		s.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			answer := func(r agentapi.Request) agentapi.Reply {
				if clustertest.ArgsOf(r, agentapi.StepTryPod) != nil && slices.Contains(podless, s.Uses[n.Name]) {
					return agentapi.Reply{Health: agentapi.Health{Problem: "no pod starts"}}
				}
				return s.Answer(ctx, n, r)
			}
			if clustertest.AnswerAgent(cmd, answer) {
				return 0
			}
			return others(ctx, n, cmd)
		}

		if _, err := s.swap(t.Context(), Options{Nodes: []string{"c-2"}, Runtime: "cri-o"}); !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("without pods on %q: got %v, want %s", podless, err, want)
		}
	}
}
