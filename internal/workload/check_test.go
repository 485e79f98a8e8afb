package workload

import (
	"errors"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	k8sruntime "k8s.io/apimachinery/pkg/runtime"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

var (
	deployments = appsv1.SchemeGroupVersion.WithResource("deployments")
	web         = Ref{"Deployment", "x", "web"}
)

// fixture is a cluster whose Deployment "web" has one pod. Its clock is that of a synctest bubble.
type fixture struct {
	*clustertest.Cluster
	t *testing.T
}

func newFixture(t *testing.T) fixture {
	t.Helper()
	named := metav1.ObjectMeta{Namespace: "x", Name: "web"}
	set := &appsv1.ReplicaSet{ObjectMeta: named}
	set.OwnerReferences = []metav1.OwnerReference{{Kind: "Deployment", Name: "web", Controller: new(true)}}
	deployment := &appsv1.Deployment{ObjectMeta: named, Spec: appsv1.DeploymentSpec{Replicas: new(int32(1))}}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}}
	f := fixture{clustertest.NewCluster(t, clustertest.ThreeControlPlanes, namespace, deployment, set), t}
	f.setPod(runningFor(time.Hour))
	return f
}

func ago(d time.Duration) metav1.Time { return metav1.NewTime(time.Now().Add(-d)) }

func runningFor(d time.Duration) corev1.ContainerStatus {
	running := &corev1.ContainerStateRunning{StartedAt: ago(d)}
	return corev1.ContainerStatus{Name: "c", Ready: true, State: corev1.ContainerState{Running: running}}
}

// crashed returns a container whose last attempt began some time ago, and has just ended.
func crashed(began time.Duration) corev1.ContainerStatus {
	exit := &corev1.ContainerStateTerminated{ExitCode: 1, StartedAt: ago(began), FinishedAt: ago(time.Millisecond)}
	return corev1.ContainerStatus{
		Name: "c", RestartCount: 2, LastTerminationState: corev1.ContainerState{Terminated: exit},
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
	}
}

func (f fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Error(err)
	}
}

func (f fixture) deletePod() { _ = f.Client.Tracker().Delete(apicall.Pods, "x", "web") }

func (f fixture) setPod(c corev1.ContainerStatus) {
	pod := clustertest.Pod("web", "c-1", "ReplicaSet")
	pod.UID, pod.CreationTimestamp = "web", ago(time.Hour)
	pod.Status.PodIPs = []corev1.PodIP{{IP: "10.244.0.9"}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{c}
	if c.Ready {
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	f.deletePod()
	f.must(f.Client.Tracker().Add(pod))
}

func (f fixture) startAfter(d time.Duration) { time.AfterFunc(d, func() { f.setPod(runningFor(0)) }) }

func (f fixture) addEvent(kind, eventType, reason string) {
	about := corev1.ObjectReference{Kind: kind, Namespace: "x", Name: "web"}
	event := &corev1.Event{InvolvedObject: about, Type: eventType, Reason: reason, LastTimestamp: ago(0)}
	if kind == kindPod {
		event.InvolvedObject.UID, event.Source.Component = "web", "kubelet"
	}
	f.must(f.Client.Tracker().Add(event))
}

func TestVerdict(t *testing.T) {
	tests := []struct {
		name          string
		before, after func(fixture)
		wantCause     string
		wantWait      time.Duration
	}{
		{
			name:     "a new pod must stay ready",
			after:    func(f fixture) { f.setPod(runningFor(0)) },
			wantWait: minUptimeAfter,
		},
		{
			name:     "a status from before the restart does not count",
			after:    func(f fixture) { f.startAfter(30 * time.Second) },
			wantWait: 30*time.Second + minUptimeAfter,
		},
		{
			name: "a pod that is ready and then crashes",
			after: func(f fixture) {
				f.setPod(runningFor(0))
				time.AfterFunc(8*time.Second, func() { f.setPod(crashed(time.Second)) })
			},
			wantCause: "CrashLoopBackOff", wantWait: 8 * time.Second,
		},
		{
			name: "a client that crashed during the change gets another attempt",
			after: func(f fixture) {
				f.setPod(crashed(time.Second))
				f.startAfter(80 * time.Second)
			},
			wantWait: 80*time.Second + minUptimeAfter,
		},
		{
			name: "a crash loop that looked ready before is not blamed",
			before: func(f fixture) {
				c := runningFor(5 * time.Second)
				c.LastTerminationState = crashed(20 * time.Second).LastTerminationState
				f.setPod(c)
			},
			after: func(f fixture) { f.setPod(crashed(0)) },
		},
		{
			name: "a volume that cannot be mounted",
			after: func(f fixture) {
				f.setPod(corev1.ContainerStatus{})
				f.addEvent(kindPod, corev1.EventTypeWarning, "FailedMount")
			},
			wantCause: "FailedMount", wantWait: errorPatience,
		},
		{
			name: "a slow pull",
			after: func(f fixture) {
				f.setPod(corev1.ContainerStatus{})
				f.addEvent(kindPod, corev1.EventTypeNormal, "Pulling")
				f.startAfter(2 * time.Minute)
			},
			wantWait: 2*time.Minute + minUptimeAfter,
		},
		{
			name: "a controller that cannot create pods",
			after: func(f fixture) {
				f.deletePod()
				f.addEvent("ReplicaSet", corev1.EventTypeWarning, "FailedCreate")
			},
			wantCause: "FailedCreate", wantWait: silentPatience,
		},
		{
			name:  "a workload that the user deleted",
			after: func(f fixture) { f.must(f.Client.Tracker().Delete(deployments, "x", "web")) },
		},
		{
			name: "a Service whose endpoints are late",
			after: func(f fixture) {
				f.setPod(runningFor(0))
				named := metav1.ObjectMeta{Namespace: "x", Name: "web", Labels: map[string]string{discoveryv1.LabelServiceName: "web"}}
				spec := corev1.ServiceSpec{Selector: map[string]string{"app": "web"}}
				f.must(f.Client.Tracker().Add(&corev1.Service{ObjectMeta: named, Spec: spec}))
				slice := &discoveryv1.EndpointSlice{ObjectMeta: named, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.244.0.9"}}}}
				time.AfterFunc(30*time.Second, func() { f.must(f.Client.Tracker().Add(slice)) })
			},
			wantWait: 30 * time.Second,
		},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			if tt.before != nil {
				tt.before(f)
			}
			check := Begin(t.Context(), f.Env, Options{Cluster: "c", Client: f.Client})
			check.Restarting(t.Context(), "c-1")
			tt.after(f)
			began := time.Now()

			got, err := check.End(t.Context(), nil, 5*time.Minute)

			if err != nil || got.Ready != (tt.wantCause == "") {
				t.Fatalf("got %+v, %v; want the cause %q", got, err, tt.wantCause)
			}
			if !got.Ready && (got.Broken[0].Ref != web || !strings.Contains(got.Broken[0].Cause, tt.wantCause)) {
				t.Errorf("got %s: %s, want %s: %s", got.Broken[0].Ref, got.Broken[0].Cause, web, tt.wantCause)
			}
			if waited := time.Since(began).Truncate(time.Second); waited != tt.wantWait {
				t.Errorf("waited %s on the fake clock, want %s", waited, tt.wantWait)
			}
		})
	}
}

func TestVerdictHidesSecrets(t *testing.T) {
	const log = "fake logs" // what the fake client returns
	for _, tt := range []struct {
		name, value, wantLine string
		listErr               error
	}{
		{name: "another value", value: "opensesame", wantLine: log},
		{name: "a value in the log", value: log, wantLine: "(redacted)"},
		{name: "Secrets that cannot be read", value: log, listErr: errors.New("forbidden")},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			f.must(f.Client.Tracker().Add(&corev1.Secret{Data: map[string][]byte{"license": []byte(tt.value)}}))
			f.Client.PrependReactor("list", "secrets", func(ktesting.Action) (bool, k8sruntime.Object, error) {
				return tt.listErr != nil, nil, tt.listErr
			})
			check := Begin(t.Context(), f.Env, Options{Cluster: "c", Client: f.Client})
			f.setPod(crashed(0))

			got, err := check.End(t.Context(), nil, time.Second)

			if err != nil || len(got.Broken) != 1 || got.Broken[0].Line != tt.wantLine {
				t.Errorf("got %+v, %v; want a broken workload with the line %q", got, err, tt.wantLine)
			}
		})
	}
}

func TestUnreadableWorkloadsAreNotReady(t *testing.T) {
	f := newFixture(t)
	f.Client.PrependReactor("list", "pods", func(ktesting.Action) (bool, k8sruntime.Object, error) {
		return true, nil, errors.New("no quorum")
	})
	got, err := Begin(t.Context(), f.Env, Options{Cluster: "c", Client: f.Client}).End(t.Context(), nil, time.Minute)
	if err != nil || got.Ready || !strings.Contains(got.Error, "no quorum") {
		t.Errorf("got %+v, %v; want a verdict with the API's error", got, err)
	}
}
