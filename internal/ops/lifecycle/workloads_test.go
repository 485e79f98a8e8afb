package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// runningPod returns a Ready pod on c-1 whose container started at the given time.
func runningPod(started time.Time, ip string) *corev1.Pod {
	p := clustertest.Pod("web", "c-1", "ReplicaSet")
	p.UID = "web"
	p.Status.StartTime, p.Status.PodIPs = new(metav1.NewTime(time.Now().Add(-time.Hour))), []corev1.PodIP{{IP: ip}}
	p.Spec.Containers = []corev1.Container{{ReadinessProbe: &corev1.Probe{}}}
	p.Status.Conditions = []corev1.PodCondition{
		{Type: corev1.PodReady, Status: corev1.ConditionTrue}, {Type: corev1.ContainersReady, Status: corev1.ConditionTrue},
	}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(started)}}}}
	return p
}

// addWorkload adds the objects of the pod's workload and Service.
func (l *living) addWorkload(t *testing.T, pod *corev1.Pod, endpoints *discoveryv1.EndpointSlice) {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}}
	owner := &appsv1.ReplicaSet{ObjectMeta: pod.ObjectMeta, Spec: appsv1.ReplicaSetSpec{Replicas: new(int32(1))}}
	owner.OwnerReferences = nil
	service := &corev1.Service{ObjectMeta: endpoints.ObjectMeta, Spec: corev1.ServiceSpec{Selector: pod.Labels}}

	add := l.Client.Tracker().Add
	if err := errors.Join(add(namespace), add(owner), add(pod), add(endpoints), add(service)); err != nil {
		t.Fatal(err)
	}
}

func endpointsAt(ip string) *discoveryv1.EndpointSlice {
	return &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Name: "web", Namespace: "x", Labels: map[string]string{discoveryv1.LabelServiceName: "web"}},
		Endpoints:  []discoveryv1.Endpoint{{Addresses: []string{ip}, TargetRef: &corev1.ObjectReference{Kind: "Pod", UID: "web"}}},
	}
}

// conclude runs a command, and returns the error that decides its exit status.
func (l *living) conclude(t *testing.T, opt Options) error {
	t.Helper()
	opt.Cluster = "c"
	result, err := Run(t.Context(), l.Env, opt)
	if result == nil {
		return err
	}
	return result.Err("done", err)
}

// checkError expects no error if want is empty.
func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestStartWaitsForPods(t *testing.T) {
	const never = 24 * time.Hour
	for name, test := range map[string]struct {
		opt           Options
		neverRan      bool
		uptime        string        // of a node that already runs, in seconds
		pod, endpoint time.Duration // delays until the pod and its endpoint are updated
		waits         time.Duration
		wantErr       string
	}{
		"pod and endpoint recover": {pod: 10 * time.Second, endpoint: 20 * time.Second, waits: 20 * time.Second},
		"pod does not recover":     {opt: Options{Timeout: 5 * time.Minute}, pod: never, endpoint: never, waits: 5 * time.Minute, wantErr: "ReplicaSet x/web is broken"},
		"endpoint stays stale":     {opt: Options{Timeout: 2 * time.Minute}, pod: 10 * time.Second, endpoint: never, waits: 2 * time.Minute, wantErr: "not yet an endpoint of Service x/web"},
		"short timeout":            {opt: Options{Timeout: 30 * time.Second}, pod: never, endpoint: never, waits: 30 * time.Second, wantErr: "x/web"},
		"pod never ran":            {neverRan: true, pod: never, endpoint: never},
		"single node":              {opt: Options{Nodes: []string{"c-1"}}, pod: 10 * time.Second, endpoint: 20 * time.Second, waits: 20 * time.Second},
		"started by Docker":        {opt: Options{Verb: Start}, uptime: "2", pod: 10 * time.Second, endpoint: 20 * time.Second, waits: 20 * time.Second},
		"started long ago":         {opt: Options{Verb: Start}, uptime: "600", pod: never, endpoint: never},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane})
			handle := l.Fake.Handle
			l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
				if cmd.Args[0] == "ps" {
					fmt.Fprintln(cmd.Stdout, "  ", test.uptime)
					return 0
				}
				return handle(ctx, n, cmd)
			}
			pod := runningPod(time.Now().Add(-time.Hour), "10.0.0.1")
			endpoints := endpointsAt("10.0.0.1")
			if test.neverRan {
				endpoints.Endpoints = nil
				pod.Status.Conditions = nil
				pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}}
			}
			l.addWorkload(t, pod, endpoints)
			defer time.AfterFunc(test.pod, func() {
				_, _ = l.Client.CoreV1().Pods("x").Update(t.Context(), runningPod(time.Now(), "10.0.0.2"), metav1.UpdateOptions{})
			}).Stop()
			defer time.AfterFunc(test.endpoint, func() {
				_, _ = l.Client.DiscoveryV1().EndpointSlices("x").Update(t.Context(), endpointsAt("10.0.0.2"), metav1.UpdateOptions{})
			}).Stop()
			opt, began := test.opt, time.Now()
			opt.Verb, opt.Timeout = cmp.Or(opt.Verb, Restart), cmp.Or(opt.Timeout, time.Hour)
			err := l.conclude(t, opt)
			if took := time.Since(began); took < test.waits || took > test.waits+5*time.Second {
				t.Errorf("took %v, want %v", took, test.waits)
			}
			checkError(t, err, test.wantErr)
		})
	}
}

// After a start, the statuses of pods no longer show which of them worked.
func TestStartUsesTheBaselineOfStop(t *testing.T) {
	for _, tt := range []struct {
		name            string
		before, atStart corev1.ConditionStatus
		wantErr         string
	}{
		{name: "a pod that worked", before: corev1.ConditionTrue, atStart: corev1.ConditionFalse, wantErr: "ReplicaSet x/web is broken"},
		{name: "a pod that was never ready", before: corev1.ConditionFalse, atStart: corev1.ConditionTrue},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane})
			pod := runningPod(time.Now().Add(-time.Hour), "10.0.0.1")
			pod.Status.Conditions[0].Status = tt.before
			l.addWorkload(t, pod, endpointsAt("10.0.0.1"))
			works := clustertest.Pod("other", "c-9", "")
			works.UID, works.Status.Conditions = "other", runningPod(time.Now(), "").Status.Conditions
			if err := errors.Join(l.Client.Tracker().Add(works), life(l.Env, Stop)(t.Context())); err != nil {
				t.Fatal(err)
			}

			pod.Status.Conditions[0].Status = corev1.ConditionFalse
			pod.Status.Conditions[1].Status = tt.atStart
			if err := l.Client.Tracker().Update(apicall.Pods, pod, "x"); err != nil {
				t.Fatal(err)
			}

			checkError(t, l.conclude(t, Options{Verb: Start, Timeout: time.Minute}), tt.wantErr)
			if hasRecord, err := change.HasRecord(t.Context(), l.Env, "c"); err != nil || hasRecord {
				t.Errorf("after the verdict, got a record: %t, and the error %v; want neither", hasRecord, err)
			}
		})
	}
}
