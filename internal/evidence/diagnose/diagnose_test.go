package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// at returns the time a number of seconds after the test began.
func at(seconds int) time.Time { return time.Date(2026, 1, 2, 3, 0, seconds, 0, time.UTC) }

// run builds the facts of a test that took ten minutes. The operator "system/operator-1" existed before
// it, and so did CoreDNS.
type run struct{ Facts }

func newRun() *run {
	r := &run{Facts{Since: at(0), Now: at(600)}}
	r.object("Deployment", "system/operator", -60)
	r.pod("system/operator-1", -60).Spec.ServiceAccountName = "operator"
	r.object("Deployment", "kube-system/coredns", -60).isSystem = true
	return r
}

func metaOf(name string, created int) metav1.ObjectMeta {
	namespace, own, _ := strings.Cut(name, "/")
	return metav1.ObjectMeta{Namespace: namespace, Name: own, UID: types.UID(name), CreationTimestamp: metav1.NewTime(at(created))}
}

func (r *run) object(kind, name string, created int) *Object {
	meta := metaOf(name, created)
	r.Objects = append(r.Objects, Object{Kind: kind, Namespace: meta.Namespace, Name: meta.Name, UID: meta.UID, Created: at(created)})
	return &r.Objects[len(r.Objects)-1]
}

// deleted adds an object whose deletion took five seconds.
func (r *run) deleted(kind, name string, created, deleted int) {
	o := r.object(kind, name, created)
	o.Deleted, o.Gone = at(deleted), at(deleted+5)
}

// pod adds a pod that is Ready.
func (r *run) pod(name string, created int) *corev1.Pod {
	pod := corev1.Pod{ObjectMeta: metaOf(name, created)}
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	r.Pods = append(r.Pods, pod)
	return &r.Pods[len(r.Pods)-1]
}

// pendingPod adds a pod that was deleted before it started.
func (r *run) pendingPod(name string, created, deleted int) *corev1.Pod {
	r.deleted("Pod", name, created, deleted)
	pod := r.pod(name, created)
	pod.DeletionTimestamp, pod.Status = new(metav1.NewTime(at(deleted))), corev1.PodStatus{Phase: corev1.PodPending}
	return pod
}

func (r *run) warn(source, kind, name string, first, last int, message string) *corev1.Event {
	about := metaOf(name, 0)
	r.Events = append(r.Events, corev1.Event{
		Type: corev1.EventTypeWarning, Reason: "Bad", Message: message, Source: corev1.EventSource{Component: source},
		InvolvedObject: corev1.ObjectReference{Kind: kind, Namespace: about.Namespace, Name: about.Name, UID: about.UID},
		FirstTimestamp: metav1.NewTime(at(first)), LastTimestamp: metav1.NewTime(at(last)),
	})
	return &r.Events[len(r.Events)-1]
}

// log adds a log of a pod's container "c", with all lines at one time.
func (r *run) log(pod string, attempt, second int, lines ...string) {
	who := metaOf(pod, 0)
	l := &Log{LogName: LogName{Namespace: who.Namespace, Pod: who.Name, PodUID: who.UID, Container: "c", Attempt: attempt}}
	l.File = fmt.Sprint(pod, attempt, second)
	prefix := at(second).Format(time.RFC3339) + " stderr F "
	l.Scan([]byte(prefix + strings.Join(lines, "\n"+prefix)))
	r.Logs = append(r.Logs, l)
}

// exit adds the exit of a pod's container "c", which its node reports a second later.
func (r *run) exit(pod string, attempt, second, code int) *history.Entry {
	who := metaOf(pod, 0)
	r.Journal = append(r.Journal, history.Entry{Time: history.SecondsOf(at(second + 1)), Exit: &history.Exit{
		ID: fmt.Sprint(pod, attempt), Namespace: who.Namespace, Pod: who.Name, PodUID: who.UID, PodCreated: at(-60),
		Container: "c", Attempt: attempt, Code: code, Finished: at(second),
	}})
	return &r.Journal[len(r.Journal)-1]
}

func (r *run) note(second int, d history.Disruption) {
	r.Journal = append(r.Journal, history.Entry{Time: history.SecondsOf(at(second)), Disruption: &d})
}

const operator = "system:serviceaccount:system:operator"

// request adds a request to create a Service. The message "rbac" stands for RBAC's denial.
func (r *run) request(user, namespace string, second, code int, message string) *Request {
	line := fmt.Sprintf(`{"verb":"create","requestURI":"/api/v1/namespaces/%s/services?x=%d","user":{"username":%q},`+
		`"objectRef":{"resource":"services","namespace":%[1]q},"responseStatus":{"code":%[4]d,"message":%[5]q},"stageTimestamp":%[6]q}`,
		namespace, second, user, code, message, at(second).Format(time.RFC3339))
	request := ParseRequests("", []byte(line))[0]
	if message == "rbac" {
		request.Annotations = map[string]string{"authorization.k8s.io/decision": "forbid"}
	}
	r.Requests = append(r.Requests, request)
	return &r.Requests[len(r.Requests)-1]
}

func reconcilerErrors(n int, namespace, text string) []string {
	var lines []string
	for i := range n {
		lines = append(lines, fmt.Sprintf("2026-01-02T03:00:0%dZ\tERROR\tReconciler error\t"+
			`{"namespace": %q, "reconcileID": "0000000%[1]d-aaaa-bbbb-cccc-dddddddddddd", "error": %[3]q}`, i%10, namespace, text))
	}
	return lines
}

var goPanic = []string{"panic: nil map", "", "goroutine 1 [running]:", "runtime.mapassign(0x1)", "\t/go/map.go:1", "main.(*R).Reconcile(0x0, {0x1})", "\t/main.go:9"}

func causesOf(r *run) []string {
	return xslices.Map(Causes(r.Facts, nil), func(c Cause) string { return string(c.Kind) + ": " + c.Said() })
}

func TestCauses(t *testing.T) {
	for name, test := range map[string]struct {
		happen func(*run)
		want   []string
	}{
		"a pod that waited, in two specs": {
			func(r *run) {
				for i, pod := range []string{"spec-a/web-5d8f-xkcdq", "spec-b/web-77c9-z2b4x"} {
					r.pendingPod(pod, 10, 30+i)
					r.warn("kubelet", "Pod", pod, 11, 12, "an older one")
					r.warn("kubelet", "Pod", pod, 11, 25, `secret "s" not found`)
				}
			},
			[]string{`waiting: before its deletion, pod spec-a/web-5d8f-xkcdq was not Ready for 20s: Bad: secret "s" not found (and 1 similar)`},
		},
		"a pod that waited without a warning": {
			func(r *run) { r.pendingPod("spec/p", 10, 70) },
			[]string{"waiting: before its deletion, pod spec/p was not Ready for 60s: it is Pending"},
		},
		"a pod whose init container does not finish": {
			func(r *run) {
				running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
				r.pendingPod("spec/p", 10, 70).Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "c", State: running}}
				r.log("spec/p", 0, 60, "ping: Operation not permitted")
			},
			[]string{"waiting: before its deletion, pod spec/p was not Ready for 60s: init container c has not finished"},
		},
		"a pod that recovered late": {
			func(r *run) { r.pod("spec/p", 1); r.warn("kubelet", "Pod", "spec/p", 2, 62, "no volume").Count = 7 },
			[]string{"warning: Pod spec/p: Bad: no volume (7 times)"},
		},
		"a controller's warning just before the deletion": {
			func(r *run) {
				r.deleted("Widget", "spec/w", 1, 20)
				r.deleted("Namespace", "/spec", 1, 20)
				r.warn("operator", "Widget", "spec/w", 20, 20, "invalid Service in spec")
			},
			[]string{"warning: Widget spec/w: Bad: invalid Service in spec"},
		},
		"a missing RBAC rule": {
			func(r *run) {
				r.request(operator, "spec-a", 5, 403, "rbac")
				r.request(operator, "spec-b", 9, 403, "rbac")
				r.request("admin", "spec-b", 10, 201, "")
			},
			[]string{"denied: RBAC has forbidden " + operator + " to create services in namespaces spec-a, spec-b (2 times)"},
		},
		"a webhook that denies one of two objects": {
			func(r *run) {
				r.request("system:kube-controller-manager", "spec", 5, 400, `admission webhook "w" denied the request`).ObjectRef.Name = "bad"
				r.request("system:kube-controller-manager", "spec", 6, 201, "").ObjectRef.Name = "good"
			},
			[]string{`denied: system:kube-controller-manager could not create services in namespace spec: admission webhook "w" denied the request`},
		},
		"repeated errors": {
			func(r *run) {
				r.log("system/operator-1", 0, 5, slices.Concat(reconcilerErrors(3, "a", "third"), reconcilerErrors(4, "a", `no "x"`), reconcilerErrors(5, "a", "first"))...)
			},
			[]string{
				"log-errors: container system/operator-1/c logged an error: Reconciler error: first (5 times)",
				`log-errors: container system/operator-1/c logged an error: Reconciler error: no "x" (4 times)`,
			},
		},
		"a race that does not end": {
			func(r *run) { r.log("system/operator-1", 0, 5, reconcilerErrors(10, "a", "x already exists")...) },
			[]string{"log-errors: container system/operator-1/c logged an error: Reconciler error: x already exists (10 times)"},
		},
		"a prepared Secret that the test deleted": {
			func(r *run) {
				r.deleted("Secret", "system/key", -60, 5)
				r.log("system/operator-1", 0, 6, reconcilerErrors(3, "a", `Secret "key" not found`)...)
			},
			[]string{`log-errors: container system/operator-1/c logged an error: Reconciler error: Secret "key" not found (3 times)`},
		},
		"a test's controller in kube-system": {
			func(r *run) {
				r.object("DaemonSet", "kube-system/csi", 1)
				r.log("kube-system/csi-x", 0, 5, reconcilerErrors(3, "a", "no disk")...)
			},
			[]string{"log-errors: container kube-system/csi-x/c logged an error: Reconciler error: no disk (3 times)"},
		},
		"a user's controller in kube-system": {
			func(r *run) {
				r.object("DaemonSet", "kube-system/csi", -60)
				r.log("kube-system/csi-x", 0, 5, reconcilerErrors(3, "a", "no disk")...)
			},
			[]string{"log-errors: container kube-system/csi-x/c logged an error: Reconciler error: no disk (3 times)"},
		},
		"a panic that ended the container twice": {
			func(r *run) {
				for attempt := range 2 {
					r.log("system/operator-1", attempt, 5+attempt, goPanic...)
					r.exit("system/operator-1", attempt, 5+attempt, 2)
				}
			},
			[]string{"panic: container system/operator-1/c logged a panic in main.(*R).Reconcile: nil map (2 times)"},
		},
		"a crash loop": {
			func(r *run) {
				r.log("system/operator-1", 3, 5, goPanic...)
				r.exit("system/operator-1", 3, 5, 2)
				waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
				r.Pods[0].Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", RestartCount: 3, State: waiting}}
			},
			[]string{"crash-loop: container system/operator-1/c is in CrashLoopBackOff (restart count 3) after a panic in main.(*R).Reconcile: nil map"},
		},
		"a liveness probe": {
			func(r *run) {
				r.warn("kubelet", "Pod", "system/operator-1", 1, 4, "Liveness probe failed: 404")
				r.exit("system/operator-1", 0, 5, 137)
			},
			[]string{"exit: container system/operator-1/c exited with code 137 after a warning: Liveness probe failed: 404"},
		},
		"a finalizer": {
			func(r *run) {
				o := r.object("Widget", "spec/w", 1)
				o.Deleted, o.Finalizers = at(500), []string{"kubernetes.io/pvc-protection", "example.com/x"}
			},
			[]string{"waiting: the deletion of Widget spec/w has waited 100s for finalizer example.com/x"},
		},
		"prepared workloads first, and the test's last": {
			func(r *run) {
				r.exit("spec/p", 0, 5, 137).Exit.Reason = ReasonOOM
				r.exit("kube-system/coredns-1", 0, 5, 1)
				r.warn("controller", "Deployment", "system/operator", 5, 5, "no quota")
			},
			[]string{
				"warning: Deployment system/operator: Bad: no quota", "exit: container kube-system/coredns-1/c exited with code 1",
				"oom: container spec/p/c was OOMKilled (exit code 137)",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRun()
			test.happen(r)
			if diff := cmp.Diff(test.want, causesOf(r)); diff != "" {
				t.Errorf("causes (-want +got):\n%s", diff)
			}
		})
	}
}

func TestHealthyClusterHasNoCause(t *testing.T) {
	for name, happen := range map[string]func(*run){
		"what happened before the test": func(r *run) {
			r.warn("controller", "Widget", "a/w", -9, -1, "bad")
			r.request(operator, "a", -1, 403, "rbac")
			r.log("system/operator-1", 0, -1, append(reconcilerErrors(9, "a", "bad"), goPanic...)...)
			r.exit("system/operator-1", 0, -2, 2)
			r.pendingPod("a/p", -500, -1)
		},
		"a probe that failed at the start": func(r *run) { r.pod("spec/p", 1); r.warn("kubelet", "Pod", "spec/p", 2, 9, "Readiness probe failed") },
		"a pod that was deleted at once":   func(r *run) { r.pendingPod("spec/p", 1, 4); r.warn("kubelet", "Pod", "spec/p", 2, 2, "no volume yet") },
		"a node's start":                   func(r *run) { r.warn("kubelet", "Node", "/n", 2, 2, "invalid capacity") },
		"a warning about a deleted object": func(r *run) { r.deleted("Service", "a/s", 1, 5); r.warn("controller", "Service", "a/s", 7, 7, "bad") },
		"a conflict": func(r *run) {
			r.warn("controller", "Service", "a/s", 7, 7, "the object has been modified")
			r.log("system/operator-1", 0, 5, reconcilerErrors(9, "a", "the object has been modified")...)
		},
		"one error in each spec": func(r *run) {
			for i := range 5 {
				r.log("system/operator-1", 0, 5+i, reconcilerErrors(1, fmt.Sprint("spec-", i), "not yet")...)
			}
		},
		"a terminating namespace": func(r *run) {
			r.deleted("Namespace", "/spec", 1, 10)
			r.request(operator, "spec", 10, 403, "unable to create new content in namespace spec because it is being terminated")
			r.request("system:serviceaccount:spec:app", "default", 12, 403, "rbac")
			r.log("system/operator-1", 0, 12, reconcilerErrors(9, "spec", "anything")...)
		},
		"an object that was just deleted": func(r *run) {
			r.deleted("Widget", "default/w", 1, 10)
			r.log("system/operator-1", 0, 10, reconcilerErrors(9, "default", `Widget "w" not found`)...)
		},
		"errors of a pod that shuts down": func(r *run) {
			r.pendingPod("a/p", 1, 3)
			r.log("a/p", 0, 3, reconcilerErrors(9, "b", "context canceled")...)
		},
		"a role that took a moment": func(r *run) { r.request(operator, "a", 5, 403, "rbac"); r.request(operator, "a", 6, 201, "") },
		"Kubernetes' own noise": func(r *run) {
			r.request("system:node:n", "a", 5, 403, "rbac")
			r.request("system:serviceaccount:kube-system:replicaset-controller", "a", 5, 422, "invalid")
			r.log("kube-system/coredns-1", 0, 5, reconcilerErrors(20, "a", "timeout")...)
		},
		"a restart": func(r *run) {
			r.note(100, history.Disruption{Text: "kluster start", Before: 10 * time.Second})
			r.exit("system/operator-1", 0, 5, 255).Time = history.SecondsOf(at(95))
			r.log("system/operator-1", 1, 95, reconcilerErrors(9, "a", "connection refused")...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRun()
			happen(r)
			if got := causesOf(r); len(got) > 0 {
				t.Errorf("causes = %q", got)
			}
			if got := Crashes(r.Facts); len(got) > 0 {
				t.Errorf("crashes = %+v", got)
			}
		})
	}
}

func TestCrashesAroundAFault(t *testing.T) {
	r := newRun()
	fault := history.Disruption{Text: "partition", Fault: "id", After: time.Hour}
	r.note(100, fault)
	fault.After = 0
	r.note(120, fault) // cleared early
	r.exit("system/operator-1", 0, 98, 1)
	r.exit("system/operator-1", 0, 98, 1).Time = history.SecondsOf(at(105)) // reported again
	r.exit("system/operator-1", 1, 110, 2)
	r.exit("system/operator-1", 2, 149, 3)
	r.exit("system/operator-1", 3, 150, 4)
	r.exit("spec/new", 0, 130, 5).Exit.PodCreated = at(125)
	r.log("system/operator-1", 9, 111, "WARNING: DATA RACE", "Write at 0x1 by goroutine 7:", "  main.count()")
	r.log("system/operator-1", 3, 150, "starting", `level=error msg="no config"`, "bye")

	got := xslices.Map(Crashes(r.Facts), func(c Crash) string { return c.Text + "|" + c.Line })
	want := []string{
		"container system/operator-1/c exited with code 1|",
		"container system/operator-1/c logged a data race in main.count|WARNING: DATA RACE",
		"container spec/new/c exited with code 5|",
		`container system/operator-1/c exited with code 4|level=error msg="no config"`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("crashes (-want +got):\n%s", diff)
	}
}

func TestTimeline(t *testing.T) {
	r := newRun()
	r.warn("kubelet", "Pod", "a/old", -9, -1, "earlier")
	r.warn("kubelet", "Pod", "a/p", 1, 9, "warned").Count = 2
	r.warn("kubelet", "Pod", "a/p", 2, 2, "started").Type = corev1.EventTypeNormal
	r.request(operator, "b", 3, 403, "rbac")
	r.request(operator, "b", 4, 403, "rbac")
	r.note(5, history.Disruption{Text: "kill of n", Fault: "id", After: 2 * time.Second})
	r.exit("a/p", 0, 6, 137)
	want := []string{
		"1 warning a Pod p: Bad: warned (2 times)",
		"2 event a Pod p: Bad: started",
		"3 denied b RBAC has forbidden " + operator + " to create services in namespace b (2 times)",
		"5 fault  kill of n",
		"6 exit a container a/p/c exited with code 137, during kill of n",
		"7 fault  end of kill of n",
	}
	for limit, want := range map[int][]string{6: want, 5: slices.Concat(want[:1], want[2:]), 4: want[2:]} {
		moments, omitted := Timeline(r.Facts, limit)
		got := xslices.Map(moments, func(m Moment) string { return fmt.Sprint(m.Time.Second(), " ", m.Kind, " ", m.Namespace, " ", m.Text) })
		if diff := cmp.Diff(want, got); diff != "" || omitted != 6-limit {
			t.Errorf("limit %d: omitted %d; (-want +got):\n%s", limit, omitted, diff)
		}
	}
}

func TestLogFormats(t *testing.T) {
	for message, want := range map[string]string{ // "" if the message is not an error
		`E0102 03:04:05.000006       1 controller.go:1] "Reconciler error" err="no \"x\"" name="a"`: `Reconciler error: no "x"`,
		`E0102 03:04:05.000006       1 reflector.go:1] failed to list pods`:                         "failed to list pods",
		`{"level":"error","ts":1.5,"msg":"Reconciler error","name":"a","error":"no x"}`:             "Reconciler error: no x",
		`{"error":"no x","level":"error","msg":"sync failed"}`:                                      "sync failed: no x",
		`time=2026-01-02T03:04:05Z level=ERROR msg="sync failed" err="no x"`:                        "sync failed: no x",
		`2026-01-02 03:04:05,123 ERROR [main] no x`:                                                 "ERROR [main] no x",
		`2026/01/02 03:04:05 [error] 7#7: no x`:                                                     "[error] 7#7: no x",
		`Error: no x`:                                                                               "Error: no x",
		`{"level":"info","msg":"will retry","error":"no x"}`:                                        "",
		`I0102 03:04:05.000006       1 main.go:1] "Counted" errors=0`:                               "",
		`Every error is counted`:                                                                    "",
	} {
		got := ""
		if isError(message) {
			got = gist(message)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", message, got, want)
		}
	}
}

func TestSplitLine(t *testing.T) {
	for _, line := range []string{
		"2026-01-02T03:00:05Z stderr F a b\n", "2026-01-02T03:00:05.000000000+00:00 stdout P a b", "2026-01-02T03:00:05Z a b\n",
		`{"log":"a b\n","stream":"stdout","time":"2026-01-02T03:00:05Z"}`,
	} {
		if when, message := SplitLine([]byte(line)); !when.Equal(at(5)) || message != "a b" {
			t.Errorf("%q: %v, %q", line, when, message)
		}
	}
}

func TestPartialLinesAreJoined(t *testing.T) {
	var text strings.Builder
	for _, line := range []string{"stderr P pan", "stdout F other", "stderr P ic: ", "stderr F no x", "stdout P no newline"} {
		text.WriteString("2026-01-02T03:00:05Z " + line + "\n")
	}
	var l Log
	l.Scan([]byte(text.String()))
	if len(l.crashes) != 1 || l.crashes[0].message != "panic: no x" || !strings.HasSuffix(l.crashes[0].place.Find, "P pan\n") {
		t.Errorf("crashes: %+v", l.crashes)
	}
	if l.last.message != "no newline" {
		t.Errorf("last line: %+v", l.last)
	}
}

func FuzzScan(f *testing.F) {
	f.Add("2026-01-02T03:00:05Z stderr F panic: x\nmain.f()\n{\"log\":1}\n2026-01-02T03:00:05Z stdout ")
	f.Fuzz(func(t *testing.T, text string) {
		r := newRun()
		r.Since, r.Logs = time.Time{}, []*Log{{}}
		r.Logs[0].Scan([]byte(text))
		for _, c := range Causes(r.Facts, nil) {
			if strings.Contains(c.Said(), "\n") || !strings.Contains(text, c.Find) {
				t.Errorf("cause %+v", c)
			}
		}
	})
}

func TestEveryKindIsOrdered(t *testing.T) {
	for _, k := range waits {
		if !slices.Contains(Kinds, k) {
			t.Error(k)
		}
	}
}

func TestCountsOfACause(t *testing.T) {
	for _, tc := range []struct {
		name           string
		times, similar int
		want           string
	}{
		{name: "once", times: 1, want: "failed"},
		{name: "repeated", times: 7, want: "failed (7 times)"},
		{name: "several objects", times: 1, similar: 6, want: "failed (and 6 similar)"},
		{name: "both", times: 7, similar: 6, want: "failed (7 times for this object, and also for 6 more)"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := (Cause{Text: "failed", Times: tc.times, Similar: tc.similar}).Said(); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
