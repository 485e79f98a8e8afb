package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	k8sruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/provider"
)

const timeout = 5 * time.Minute

var deployments = appsv1.SchemeGroupVersion.WithResource("deployments")

// fixture is a cluster whose Deployment "web" has one pod on c-1. A workload's pod, container and their IDs
// have its name. The clock is that of a synctest bubble.
type fixture struct {
	*clustertest.Cluster
	t *testing.T

	mu       sync.Mutex
	measured agentapi.Measured
	logs     map[string]string
	// left is what the last swap has left to confirm, as JSON.
	left  []byte
	watch time.Duration
	// measurements counts the requests to agents.
	measurements int
	// removedLogs is the number of requests for logs that find no container.
	removedLogs int
	// agentError and logError make measurements and requests for logs fail.
	agentError string
	logError   error
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}}
	f := &fixture{Cluster: clustertest.NewCluster(t, clustertest.ThreeControlPlanes, namespace), t: t}
	f.logs, f.measured.Listeners = map[string]string{}, map[types.UID][]agentapi.Listener{}

	others := f.Fake.Handle
	f.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if clustertest.AnswerAgent(cmd, f.answer) {
			return 0
		}
		return others(ctx, n, cmd)
	}
	f.Client.PrependReactor("get", "pods", f.serveLog)
	f.deploy("web", 1)
	f.setPod("web", runningFor(time.Hour))
	return f
}

func (f *fixture) answer(agentapi.Request) agentapi.Reply {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.measurements++
	measured := f.measured
	measured.Listeners = map[types.UID][]agentapi.Listener{}
	for pod, listeners := range f.measured.Listeners {
		measured.Listeners[pod] = listeners
	}
	return agentapi.Reply{Measured: measured, Error: f.agentError}
}

func (f *fixture) serveLog(a ktesting.Action) (bool, k8sruntime.Object, error) {
	if a.GetSubresource() != "log" {
		return false, nil, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.logError != nil {
		return true, nil, f.logError
	}
	if f.removedLogs > 0 {
		f.removedLogs--
		return true, &k8sruntime.Unknown{Raw: []byte("unable to retrieve container logs for containerd://1")}, nil
	}
	options := a.(ktesting.GenericAction).GetValue().(*corev1.PodLogOptions)
	return true, &k8sruntime.Unknown{Raw: []byte(f.logs[options.Container])}, nil
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Error(err)
	}
}

func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "x", Name: name, UID: types.UID(name), CreationTimestamp: ago(time.Hour)}
}

func controlledBy(kind, name string) []metav1.OwnerReference {
	return []metav1.OwnerReference{{Kind: kind, Name: name, Controller: new(true)}}
}

func (f *fixture) deploy(name string, replicas int32) {
	set := &appsv1.ReplicaSet{ObjectMeta: named(name)}
	set.OwnerReferences = controlledBy(kindDeployment, name)
	f.must(f.Client.Tracker().Add(set))
	f.must(f.Client.Tracker().Add(&appsv1.Deployment{ObjectMeta: named(name), Spec: appsv1.DeploymentSpec{Replicas: &replicas}}))
}

func (f *fixture) editWeb(edit func(*appsv1.Deployment)) {
	d, err := f.Client.AppsV1().Deployments("x").Get(f.t.Context(), "web", metav1.GetOptions{})
	f.must(err)
	edit(d)
	f.must(f.Client.Tracker().Update(deployments, d, "x"))
}

// setRun gives the CronJob "cron" one Job, which has ended with a condition, or is active if that is "".
func (f *fixture) setRun(condition batchv1.JobConditionType) {
	_ = f.Client.Tracker().Add(&batchv1.CronJob{ObjectMeta: named("cron")}) // it may exist
	job := &batchv1.Job{ObjectMeta: named("cron")}
	job.OwnerReferences = controlledBy(kindCronJob, "cron")
	if condition != "" {
		job.Status.Conditions = []batchv1.JobCondition{{Type: condition, Status: corev1.ConditionTrue, LastTransitionTime: ago(0)}}
	}
	_ = f.Client.Tracker().Delete(batchv1.SchemeGroupVersion.WithResource("jobs"), "x", "cron")
	f.must(f.Client.Tracker().Add(job))
}

// finishRun ends a run of the CronJob that has just begun.
func (f *fixture) finishRun(code int32) {
	phase, condition := corev1.PodSucceeded, batchv1.JobComplete
	if code != 0 {
		phase, condition = corev1.PodFailed, batchv1.JobFailed
	}
	exit := &corev1.ContainerStateTerminated{ExitCode: code, ContainerID: "cron", StartedAt: ago(0)}
	exit.FinishedAt = ago(time.Millisecond)
	f.setRun(condition)
	f.setPod("cron", corev1.ContainerStatus{State: corev1.ContainerState{Terminated: exit}}, ofJob(phase))
}

func ago(d time.Duration) metav1.Time { return metav1.NewTime(time.Now().Add(-d)) }

func runningFor(d time.Duration) corev1.ContainerStatus {
	running := &corev1.ContainerStateRunning{StartedAt: ago(d)}
	return corev1.ContainerStatus{Ready: true, State: corev1.ContainerState{Running: running}}
}

// crashed returns a container whose last attempt began some time ago, and has just ended.
func crashed(began time.Duration) corev1.ContainerStatus {
	exit := &corev1.ContainerStateTerminated{ExitCode: 1, StartedAt: ago(began), FinishedAt: ago(time.Millisecond)}
	return corev1.ContainerStatus{
		RestartCount: 2, LastTerminationState: corev1.ContainerState{Terminated: exit},
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
	}
}

// restartedAfter returns a container that has just started again after a run that ended in a crash.
func restartedAfter(run time.Duration) corev1.ContainerStatus {
	c := runningFor(0)
	c.RestartCount, c.LastTerminationState = 1, crashed(run).LastTerminationState
	return c
}

type podEdit func(*corev1.Pod)

func on(node string) podEdit { return func(pod *corev1.Pod) { pod.Spec.NodeName = node } }

func ofJob(phase corev1.PodPhase) podEdit {
	return func(pod *corev1.Pod) {
		pod.OwnerReferences, pod.CreationTimestamp = controlledBy(kindJob, pod.Name), ago(0)
		pod.Spec.RestartPolicy, pod.Status.Phase = corev1.RestartPolicyNever, phase
	}
}

func withReadinessProbe(pod *corev1.Pod) { pod.Spec.Containers[0].ReadinessProbe = &corev1.Probe{} }

func withLivenessProbe(pod *corev1.Pod) {
	pod.Spec.Containers[0].LivenessProbe = &corev1.Probe{}
	pod.Spec.Containers[0].LivenessProbe.Exec = &corev1.ExecAction{Command: []string{"check"}}
}

func declaring(port int32) podEdit {
	return func(pod *corev1.Pod) { pod.Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: port}} }
}

func mounting(hostPaths ...string) podEdit {
	return func(pod *corev1.Pod) {
		for _, hostPath := range hostPaths {
			source := corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: hostPath}}
			pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{VolumeSource: source})
		}
	}
}

// initializedIn gives a running pod an init container that has taken some time.
func initializedIn(d time.Duration) podEdit {
	return func(pod *corev1.Pod) {
		run := &corev1.ContainerStateTerminated{StartedAt: metav1.NewTime(lastStart(pod).Add(-d))}
		pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "wait", State: corev1.ContainerState{Terminated: run}}}
		pod.Spec.InitContainers = []corev1.Container{{Name: "wait"}}
	}
}

// initializing gives a pod an init container that has just started.
func initializing(pod *corev1.Pod) {
	pod.Status.Phase = corev1.PodPending
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "wait", State: runningFor(0).State}}
}

func pending(pod *corev1.Pod) { pod.Status.Phase = corev1.PodPending }

func unschedulable(pod *corev1.Pod) {
	pod.Spec.NodeName, pod.Status.Phase = "", corev1.PodPending
	pod.Status.Conditions = []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
		Message: "0/3 nodes are available: 3 Insufficient cpu. preemption: not helpful.",
	}}
}

func waiting(reason string) corev1.ContainerStatus {
	return corev1.ContainerStatus{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}
}

// failingProbe returns a container that has just started, and is not ready.
func failingProbe() corev1.ContainerStatus {
	c := runningFor(0)
	c.Ready = false
	return c
}

// readyAfter lets a container have needed some time to become ready.
func readyAfter(d time.Duration) podEdit {
	return func(pod *corev1.Pod) {
		pod.Status.Conditions = readinessOf(corev1.ConditionTrue, metav1.NewTime(lastStart(pod).Add(d)))
	}
}

func unreadyFor(d time.Duration) podEdit {
	return func(pod *corev1.Pod) { pod.Status.Conditions = readinessOf(corev1.ConditionFalse, ago(d)) }
}

func readinessOf(is corev1.ConditionStatus, since metav1.Time) []corev1.PodCondition {
	return []corev1.PodCondition{
		{Type: corev1.PodReady, Status: is, LastTransitionTime: since},
		{Type: corev1.ContainersReady, Status: is, LastTransitionTime: since},
	}
}

func podOf(name string, c corev1.ContainerStatus, edits ...podEdit) *corev1.Pod {
	pod := clustertest.Pod(name, "c-1", kindReplicaSet)
	pod.UID, pod.CreationTimestamp = types.UID(name), ago(time.Hour)
	pod.Spec.RestartPolicy, pod.Spec.Containers = corev1.RestartPolicyAlways, []corev1.Container{{Name: name}}
	c.Name, c.ContainerID = name, "fake://"+name
	pod.Status.PodIPs = []corev1.PodIP{{IP: "10.244.0.9"}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{c}
	pod.Status.Conditions = readinessOf(corev1.ConditionFalse, ago(0))
	if c.Ready {
		pod.Status.Conditions = readinessOf(corev1.ConditionTrue, c.State.Running.StartedAt)
	}
	for _, edit := range edits {
		edit(pod)
	}
	return pod
}

func (f *fixture) setPod(name string, c corev1.ContainerStatus, edits ...podEdit) {
	pod := podOf(name, c, edits...)
	if f.Client.Tracker().Update(apicall.Pods, pod, "x") != nil {
		f.must(f.Client.Tracker().Add(pod))
	}
}

func (f *fixture) deletePod(name string) { f.must(f.Client.Tracker().Delete(apicall.Pods, "x", name)) }

// after runs do between two looks.
func (f *fixture) after(d time.Duration, do func()) {
	timer := time.AfterFunc(d+time.Millisecond, do)
	f.t.Cleanup(func() { timer.Stop() })
}

func (f *fixture) startAfter(d time.Duration, name string, edits ...podEdit) {
	f.after(d, func() { f.setPod(name, runningFor(0), edits...) })
}

// crashLoop lets the pod "web" crash now, and again after a few seconds.
func (f *fixture) crashLoop() {
	f.setPod("web", crashed(0))
	f.crashesAt(4 * time.Second)
}

func (f *fixture) crashesAt(times ...time.Duration) {
	for _, d := range times {
		f.after(d, func() { f.setPod("web", crashed(time.Second)) })
	}
}

func (f *fixture) setListeners(pod string, all ...agentapi.Listener) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.measured.Listeners[types.UID(pod)] = all
}

func (f *fixture) listen(pod string, ports ...int) {
	f.setListeners(pod, xslices.Map(ports, func(port int) agentapi.Listener { return agentapi.Listener{Port: port} })...)
}

func (f *fixture) log(container, message string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.logs[container] += time.Now().Format(time.RFC3339Nano) + " " + message + "\n"
}

// logEverySecond logs a message some times.
func (f *fixture) logEverySecond(container, message string, times int) {
	for i := range times {
		f.after(time.Duration(i)*time.Second, func() { f.log(container, message) })
	}
}

func (f *fixture) addEvent(kind, name, eventType, reason string) {
	about := corev1.ObjectReference{Kind: kind, Namespace: "x", Name: name}
	event := &corev1.Event{InvolvedObject: about, Type: eventType, Reason: reason, LastTimestamp: ago(0)}
	event.Name = fmt.Sprint(reason, time.Now().UnixNano())
	if kind == kindPod {
		event.InvolvedObject.UID, event.Source.Component = types.UID(name), "kubelet"
	}
	f.must(f.Client.Tracker().Add(event))
}

// warn reports a lasting error about a pod.
func (f *fixture) warn(pod, reason string) {
	f.addEvent(kindPod, pod, corev1.EventTypeWarning, reason)
	f.after(15*time.Second, func() { f.addEvent(kindPod, pod, corev1.EventTypeWarning, reason) })
}

func (f *fixture) open() *cluster.Cluster { return clustertest.Open(f.t, f.Env) }

func (f *fixture) options(isTrial bool) Options {
	opt := Options{Trial: isTrial, Watch: f.watch}
	if f.left != nil {
		f.must(json.Unmarshal(f.left, &opt.Inherited))
	}
	return opt
}

// swap swaps c-1 while happen runs. It returns the verdict, and the whole seconds of its wait.
func (f *fixture) swap(happen func()) (*Verdict, time.Duration) {
	f.t.Helper()
	check := Begin(f.t.Context(), f.open(), f.options(true))
	check.RestartedAt("c-1", time.Now())
	check.Changed("c-1")
	happen()
	check.NoteProgress()
	return f.end(check)
}

func (f *fixture) end(check *Check) (*Verdict, time.Duration) {
	f.t.Helper()
	began := time.Now()
	verdict := check.Await(f.t.Context(), timeout, nil)
	f.left = encode.JSON(check.Unconfirmed(verdict))
	return verdict, time.Since(began).Truncate(time.Second)
}

// pass lets time pass on the bubble's clock, until a whole second.
func (f *fixture) pass(d time.Duration) {
	<-time.After(time.Until(time.Now().Add(d).Truncate(time.Second)))
}

type step = status.Step

// notes records what is printed.
type notes struct {
	step
	text   strings.Builder
	detail string
}

func newNotes() *notes { return &notes{step: status.Discard} }

func (n *notes) Note(format string, args ...any) { fmt.Fprintf(&n.text, format+"\n", args...) }

func (n *notes) Detail(text string) { n.detail = text }

func textOf(v *Verdict) string {
	printed := newNotes()
	v.Report(printed)
	return printed.text.String()
}

// expect checks the statuses, such as "web=working", and that the text has some parts.
func (f *fixture) expect(v *Verdict, statuses string, parts ...string) {
	f.t.Helper()
	text := textOf(v)
	got := strings.Join(xslices.Map(v.All, func(r Result) string { return r.Name + "=" + string(r.Status) }), ", ")
	if got != statuses {
		f.t.Errorf("got the statuses %q, want %q; the verdict is:\n%s", got, statuses, text)
	}
	for _, part := range parts {
		if !strings.Contains(text, part) {
			f.t.Errorf("got the verdict:\n%swant it to contain %q", text, part)
		}
	}
}

func (f *fixture) expectWait(got, want time.Duration) {
	f.t.Helper()
	if got != want {
		f.t.Errorf("waited %s on the fake clock, want %s", got, want)
	}
}

// isUnproven reports whether a verdict has anything that package outcome can turn into status 3.
func isUnproven(v *Verdict) bool { return !v.Ready || v.NothingTested || v.Strict && v.HasDoubts() }
