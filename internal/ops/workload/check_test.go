package workload

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	k8sruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// swapCase is one swap of c-1.
type swapCase struct {
	name          string
	before, after func(*fixture)
	want          string
	// wantText holds parts of the printed verdict.
	wantText     []string
	wantWarnings int
	wantWait     time.Duration
}

func runSwaps(t *testing.T, tests []swapCase) {
	t.Helper()
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			if tt.before != nil {
				tt.before(f)
			}

			got, waited := f.swap(func() { tt.after(f) })

			f.expect(got, tt.want, tt.wantText...)
			f.expectWait(waited, tt.wantWait)
			if len(got.Warnings) != tt.wantWarnings {
				t.Errorf("got the warnings %+v, want %d", got.Warnings, tt.wantWarnings)
			}
			isUntested := tt.want != "" && !strings.Contains(tt.want, "working")
			if want := isUntested || strings.Contains(tt.want, "broken"); isUnproven(got) != want {
				t.Errorf("got isUnproven() = %t, want %t", isUnproven(got), want)
			}
		})
	}
}

func restartWeb(f *fixture) { f.setPod("web", runningFor(0)) }

func TestReadiness(t *testing.T) {
	runSwaps(t, []swapCase{
		{
			name: "a new pod without a probe must stay ready", after: restartWeb,
			want: "web=working", wantWait: DefaultWatch,
			wantText: []string{"1 of 1 workloads are ready again", "stayed Ready for 10 seconds", "cannot see wrong answers", "--check"},
		},
		{
			name:  "so must one with a readiness probe",
			after: func(f *fixture) { f.setPod("web", runningFor(0), withReadinessProbe) },
			want:  "web=working", wantWait: DefaultWatch,
		},
		{
			name: "a longer watch", before: func(f *fixture) { f.watch = 10 * time.Minute }, after: restartWeb,
			want: "web=working", wantWait: 10 * time.Minute,
		},
		{
			name: "a probe that fails now and then",
			after: func(f *fixture) {
				f.setPod("web", runningFor(0), withReadinessProbe)
				f.after(8*time.Second, func() {
					running := runningFor(8*time.Second + time.Millisecond) // the same start
					f.setPod("web", running, withReadinessProbe, readyAfter(8*time.Second))
				})
			},
			want: "web=working", wantWait: DefaultWatch,
		},
		{
			name: "a probe gets time in proportion to what it needed before",
			before: func(f *fixture) {
				f.setPod("web", runningFor(time.Hour), withReadinessProbe, readyAfter(40*time.Second))
			},
			after: func(f *fixture) { f.setPod("web", failingProbe(), withReadinessProbe) },
			want:  "web=broken", wantWait: startPatience + 80*time.Second,
		},
		{
			name:   "that time counts from the container's own start",
			before: func(f *fixture) { f.setPod("web", runningFor(time.Hour), withReadinessProbe) },
			after: func(f *fixture) {
				f.setPod("web", waiting("PodInitializing"))
				f.after(90*time.Second, func() { f.setPod("web", failingProbe(), withReadinessProbe) })
			},
			want: "web=broken", wantWait: 90*time.Second + startPatience,
		},
		{
			name: "a warning about a container that runs",
			after: func(f *fixture) {
				f.setPod("web", failingProbe(), withReadinessProbe)
				f.warn("web", "FailedToRetrieveImagePullSecret")
				f.startAfter(50*time.Second, "web")
			},
			want: "web=working", wantWait: 50*time.Second + DefaultWatch,
		},
		{
			name: "one early warning",
			after: func(f *fixture) {
				f.setPod("web", waiting("ContainerCreating"))
				f.addEvent(kindPod, "web", corev1.EventTypeWarning, "FailedMount")
				f.startAfter(2*time.Minute, "web")
			},
			want: "web=working", wantWait: 2*time.Minute + DefaultWatch,
		},
		{
			name: "an image that cannot be pulled", after: func(f *fixture) { f.setPod("web", waiting("ImagePullBackOff")) },
			want: "web=broken", wantWait: errorPatience,
		},
		{
			name: "a node that is lost meanwhile",
			after: func(f *fixture) {
				lost := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "lost"}}
				lost.Status.Conditions = []corev1.NodeCondition{
					{Type: corev1.NodeReady, Status: corev1.ConditionUnknown, LastTransitionTime: ago(0)},
				}
				f.must(f.Client.Tracker().Add(lost))
				f.setPod("web", runningFor(time.Hour), on("lost"), unreadyFor(0))
			},
			want: "web=broken", wantText: []string{"is on lost, which does not respond"}, wantWait: errorPatience,
		},
		{
			name: "a pod that has waited for a slow node",
			after: func(f *fixture) {
				f.setPod("web", corev1.ContainerStatus{}, unschedulable)
				f.pass(90 * time.Second)
				f.startAfter(45*time.Second, "web")
			},
			want: "web=working", wantWait: 45*time.Second + DefaultWatch,
		},
		{
			name:  "a pod that is ready only just before the timeout",
			after: func(f *fixture) { f.startAfter(timeout+5*time.Second, "web") },
			want:  "web=not tested", wantText: []string{"only just become ready"}, wantWait: timeout + DefaultWatch,
		},
		{
			name:  "a status from before the restart does not count",
			after: func(f *fixture) { f.startAfter(30*time.Second, "web") },
			want:  "web=working", wantWait: 30*time.Second + DefaultWatch,
		},
		{
			name: "a volume that cannot be mounted",
			after: func(f *fixture) {
				f.setPod("web", corev1.ContainerStatus{})
				f.warn("web", "FailedMount")
			},
			want: "web=broken", wantText: []string{"FailedMount"}, wantWait: errorPatience,
		},
		{
			name: "a slow pull",
			after: func(f *fixture) {
				f.setPod("web", corev1.ContainerStatus{})
				f.addEvent(kindPod, "web", corev1.EventTypeNormal, "Pulling")
				f.startAfter(2*time.Minute, "web")
			},
			want: "web=working", wantWait: 2*time.Minute + DefaultWatch,
		},
		{
			name:   "an init container that loops",
			before: func(f *fixture) { f.setPod("web", runningFor(time.Hour), initializedIn(4*time.Second)) },
			after: func(f *fixture) {
				f.setPod("web", waiting("PodInitializing"), initializing)
				f.log("wait", "ping: Operation not permitted")
			},
			want: "web=broken", wantText: []string{"init container wait", "log: ping: Operation"}, wantWait: startPatience + 10*time.Second,
		},
		{
			name:   "an init container that was slow before",
			before: func(f *fixture) { f.setPod("web", runningFor(time.Hour), initializedIn(100*time.Second)) },
			after: func(f *fixture) {
				f.setPod("web", waiting("PodInitializing"), initializing)
				f.startAfter(4*time.Minute, "web")
			},
			want: "web=working", wantWait: 4*time.Minute + DefaultWatch,
		},
		{
			name:  "containers that are never created",
			after: func(f *fixture) { f.setPod("web", waiting("ContainerCreating"), pending) },
			want:  "web=broken", wantWait: startPatience + longestRun + 2*time.Second,
		},
		{
			name: "a pull that takes longer than that",
			after: func(f *fixture) {
				f.setPod("web", waiting("ContainerCreating"), pending)
				f.addEvent(kindPod, "web", corev1.EventTypeNormal, reasonPulling)
				f.startAfter(4*time.Minute, "web")
			},
			want: "web=working", wantWait: 4*time.Minute + DefaultWatch,
		},
		{
			name: "a controller that cannot create pods",
			after: func(f *fixture) {
				f.deletePod("web")
				f.addEvent(kindReplicaSet, "web", corev1.EventTypeWarning, "FailedCreate")
			},
			want: "web=broken", wantText: []string{"FailedCreate"}, wantWait: errorPatience,
		},
		{
			name: "pods that the kubelet rejects",
			after: func(f *fixture) {
				f.pass(time.Second)
				f.setPod("web", corev1.ContainerStatus{}, func(pod *corev1.Pod) {
					pod.CreationTimestamp, pod.Status.Phase = ago(0), corev1.PodFailed
				})
			},
			want: "web=broken", wantWait: errorPatience,
		},
		{
			name: "a pod that failed long ago is not evidence",
			after: func(f *fixture) {
				f.setPod("web", corev1.ContainerStatus{}, func(pod *corev1.Pod) { pod.Status.Phase = corev1.PodFailed })
				f.startAfter(time.Minute, "web")
			},
			want: "web=working", wantWait: time.Minute + DefaultWatch,
		},
		{
			name: "a workload that the user deleted",
			after: func(f *fixture) {
				f.deletePod("web")
				f.must(f.Client.Tracker().Delete(deployments, "x", "web"))
			},
		},
		{
			name: "a Service whose endpoints are late",
			after: func(f *fixture) {
				restartWeb(f)
				service := &corev1.Service{ObjectMeta: named("web"), Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "web"}}}
				f.must(f.Client.Tracker().Add(service))
				slice := &discoveryv1.EndpointSlice{ObjectMeta: named("web")}
				slice.Labels = map[string]string{discoveryv1.LabelServiceName: "web"}
				slice.Endpoints = []discoveryv1.Endpoint{{Addresses: []string{"10.244.0.9"}}}
				f.after(30*time.Second, func() { f.must(f.Client.Tracker().Add(slice)) })
			},
			want: "web=working", wantWait: 30 * time.Second,
		},
	})
}

func TestUntestedWorkloads(t *testing.T) {
	runSwaps(t, []swapCase{
		{
			name:  "a pod that the drain moved to an unchanged node",
			after: func(f *fixture) { f.setPod("web", runningFor(0), on("c-2"), withReadinessProbe) },
			want:  "web=not tested", wantWait: DefaultWatch,
			wantText: []string{
				"warning: 0 of 1 workloads are ready again; 1 not tested",
				"(no pod runs on a changed node): Deployment x/web",
				"  kluster kubectl --cluster c -- cordon c-2 c-3\n" +
					"  kluster kubectl --cluster c -- delete pod --namespace x web\n" +
					"  kluster kubectl --cluster c -- uncordon c-2 c-3\n",
			},
		},
		{
			name: "workloads that were never ready, have no replicas or do not run",
			before: func(f *fixture) {
				f.deploy("idle", 0)
				f.deploy("standby", 1)
				f.setPod("standby", corev1.ContainerStatus{}, unschedulable)
				f.setRun(batchv1.JobComplete)
			},
			after: func(f *fixture) { f.setPod("web", runningFor(0), withReadinessProbe) },
			want:  "cron=not tested, idle=not tested, standby=not tested, web=working", wantWait: DefaultWatch,
			wantText: []string{
				"1 of 3 workloads are ready again; 2 not tested",
				"not tested (it was not ready before the change: 0/3 nodes are available: 3 Insufficient cpu): Deployment x/standby",
				"nothing to test (it is scaled to zero): Deployment x/idle",
				"not tested (it has not run on a changed node): CronJob x/cron",
			},
		},
	})
}

func TestIdleWorkloadsDoNotFailTheVerdict(t *testing.T) {
	for _, tt := range []struct {
		name string
		add  func(*fixture)
	}{
		{name: "no replicas", add: func(f *fixture) { f.deploy("idle", 0) }},
		{name: "a finished Job", add: func(f *fixture) {
			job := &batchv1.Job{ObjectMeta: named("smoke")}
			job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}
			f.must(f.Client.Tracker().Add(job))
		}},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			f.deletePod("web")
			f.must(f.Client.Tracker().Delete(deployments, "x", "web"))
			tt.add(f)

			got, _ := f.swap(func() {})

			got.Strict = true
			if text := textOf(got); isUnproven(got) || !strings.Contains(text, "nothing to test") {
				t.Errorf("got isUnproven() = %t and %q, want false and a line that names the workload", isUnproven(got), text)
			}
		})
	}
}

func TestTheProgressLineNamesWhatIsStarting(t *testing.T) {
	clustertest.InBubble(t, "swap", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		withDatabase(f)
		check := Begin(t.Context(), f.open(), f.options(true))
		f.setPod("db", runningFor(0))
		f.setPod("web", waiting("PodInitializing"))
		printed := newNotes()

		(&waiter{Check: check, step: printed, isFinal: check.judge.isFinal}).conclude(t.Context(), time.Second)

		if want := "2 left; Deployment x/web is still starting"; printed.detail != want {
			t.Errorf("got the progress %q, want %q", printed.detail, want)
		}
	})
}

// withDatabase adds a Deployment "db" that has no probe.
func withDatabase(f *fixture) {
	f.deploy("db", 1)
	f.setPod("db", runningFor(time.Hour))
	f.listen("db", 5432)
}

func startDatabaseSlowly(f *fixture) {
	f.setPod("db", runningFor(0))
	f.listen("db")
	f.after(25*time.Second, func() { f.listen("db", 5432) })
}

func TestCrashes(t *testing.T) {
	runSwaps(t, []swapCase{
		{
			name: "a pod that is ready and then crashes",
			after: func(f *fixture) {
				restartWeb(f)
				f.after(8*time.Second, func() { f.setPod("web", crashed(time.Second)) })
			},
			want: "web=broken", wantText: []string{"CrashLoopBackOff"}, wantWait: 8 * time.Second,
		},
		{
			name: "a pod that passes its probe late, and then crashes",
			after: func(f *fixture) {
				f.setPod("web", failingProbe(), withReadinessProbe)
				f.after(30*time.Second, func() {
					f.setPod("web", runningFor(30*time.Second), withReadinessProbe, readyAfter(30*time.Second))
				})
				f.after(38*time.Second, func() { f.setPod("web", crashed(time.Second), withReadinessProbe) })
			},
			want: "web=broken", wantWait: 38 * time.Second,
		},
		{
			name: "a pod with a probe that is between two crashes",
			after: func(f *fixture) {
				f.pass(25 * time.Second)
				f.setPod("web", restartedAfter(20*time.Second), withReadinessProbe)
				f.after(20*time.Second, func() { f.setPod("web", crashed(time.Second), withReadinessProbe) })
			},
			want: "web=broken", wantWait: 20 * time.Second,
		},
		{
			name: "a crash whose container the kubelet has just removed",
			after: func(f *fixture) {
				restartWeb(f)
				f.after(8*time.Second, func() {
					f.log("web", "too many open files")
					f.mu.Lock()
					f.removedLogs = 2
					f.mu.Unlock()
					f.setPod("web", crashed(time.Second))
				})
			},
			want: "web=broken", wantText: []string{"log: too many open files"}, wantWait: 9 * time.Second,
		},
		{
			name: "a client that crashed during the change gets another attempt",
			after: func(f *fixture) {
				f.setPod("web", crashed(0))
				f.startAfter(80*time.Second, "web")
			},
			want: "web=working", wantWait: 80*time.Second + DefaultWatch,
		},
		{
			name: "a client crashes until its database listens", before: withDatabase,
			after: func(f *fixture) {
				startDatabaseSlowly(f)
				f.crashLoop()
				f.startAfter(40*time.Second, "web", withReadinessProbe)
			},
			want: "db=working, web=working", wantWait: 40*time.Second + DefaultWatch,
		},
		{
			name: "a long run that ends during the wait", before: withDatabase,
			after: func(f *fixture) {
				restartWeb(f)
				f.pass(55 * time.Second)
				f.setPod("db", runningFor(0))
				f.after(8*time.Second, func() { f.setPod("web", restartedAfter(63*time.Second)) })
				f.after(71*time.Second, func() { f.setPod("web", crashed(63*time.Second)) })
			},
			want: "db=working, web=broken", wantText: []string{"CrashLoopBackOff"}, wantWait: 71 * time.Second,
		},
		{
			name: "a long run that ended while the database moved",
			after: func(f *fixture) {
				f.pass(90 * time.Second)
				f.setPod("web", restartedAfter(80*time.Second))
			},
			want: "web=working", wantWait: 80*time.Second + DefaultWatch,
		},
		{
			name: "a pod that crashed now and then before",
			before: func(f *fixture) {
				c := restartedAfter(80 * time.Second)
				c.RestartCount, c.State = 7, runningFor(time.Minute).State
				f.setPod("web", c)
			},
			after: func(f *fixture) {
				f.pass(90 * time.Second)
				f.setPod("web", restartedAfter(80*time.Second))
			},
			want: "web=working", wantWait: DefaultWatch,
		},
		{
			name: "a crash loop that looked ready before is not blamed",
			before: func(f *fixture) {
				c := restartedAfter(20 * time.Second)
				c.State = runningFor(5 * time.Second).State
				f.setPod("web", c)
				f.after(15*time.Second, func() { f.setPod("web", restartedAfter(20*time.Second)) })
			},
			after: func(f *fixture) { f.crashLoop() },
			want:  "web=not tested",
		},
		{
			name:   "a pod that has crashed once, and has just become ready",
			before: func(f *fixture) { f.setPod("web", restartedAfter(50*time.Second), withReadinessProbe) },
			after: func(f *fixture) {
				f.after(4*time.Second, func() {
					c := crashed(time.Second)
					c.RestartCount++
					f.setPod("web", c)
				})
			},
			want: "web=broken", wantWait: 4 * time.Second,
		},
	})
}

func TestPortsAndProbes(t *testing.T) {
	listening := func(ports ...int) func(*fixture) {
		return func(f *fixture) { f.listen("web", ports...) }
	}
	restarted := func(ports ...int) func(*fixture) {
		return func(f *fixture) {
			restartWeb(f)
			f.listen("web", ports...)
		}
	}
	runSwaps(t, []swapCase{
		{name: "the same port", before: listening(80), after: restarted(80), want: "web=working", wantWait: DefaultWatch},
		{
			name: "a port that opens after two minutes", before: listening(80),
			after: func(f *fixture) {
				restarted()(f)
				f.after(2*time.Minute, func() { f.listen("web", 80) })
			},
			want: "web=working", wantWait: 2*time.Minute + DefaultWatch,
		},
		{
			name: "no port", before: listening(80), after: restarted(),
			want: "web=broken", wantText: []string{"no longer listens on port 80"}, wantWait: 3 * startPatience,
		},
		{
			name: "a port on the loopback interface", before: listening(80),
			after: func(f *fixture) {
				restartWeb(f)
				f.setListeners("web", agentapi.Listener{Port: 80, Loopback: true})
			},
			want: "web=broken", wantText: []string{"port 80 only on the loopback interface"}, wantWait: 3 * startPatience,
		},
		{
			name: "a declared port beside another",
			before: func(f *fixture) {
				f.setPod("web", runningFor(time.Hour), declaring(80))
				f.listen("web", 80, 9090)
			},
			after: restarted(9090),
			want:  "web=broken", wantText: []string{"port 80"}, wantWait: 3 * startPatience,
		},
		{
			name: "a further port that may be opened on demand", before: listening(80, 9090), after: restarted(80),
			want: "web=working", wantText: []string{"port 9090"}, wantWarnings: 1, wantWait: DefaultWatch,
		},
		{name: "an ephemeral port", before: listening(40000), after: restarted(), want: "web=working", wantWait: DefaultWatch},
		{
			name:   "a liveness probe that begins to fail",
			before: func(f *fixture) { f.setPod("web", runningFor(time.Hour), withLivenessProbe) },
			after: func(f *fixture) {
				f.setPod("web", runningFor(0), withLivenessProbe)
				f.measured.Failing = []string{"web"}
			},
			want: "web=broken", wantText: []string{"fails the liveness probe of container web"}, wantWait: 3 * startPatience,
		},
		{
			name:   "the same behind a readiness probe",
			before: func(f *fixture) { f.setPod("web", runningFor(time.Hour), withLivenessProbe, withReadinessProbe) },
			after: func(f *fixture) {
				f.setPod("web", runningFor(0), withLivenessProbe, withReadinessProbe)
				f.measured.Failing = []string{"web"}
			},
			want: "web=broken", wantText: []string{"fails the liveness probe of container web"}, wantWait: startPatience,
		},
	})
}

func TestSockets(t *testing.T) {
	const docker, containerd = "/var/run/docker.sock", "/run/containerd/containerd.sock"
	leavingDocker := func(name, want string, wait time.Duration, hostPaths ...string) swapCase {
		return swapCase{
			name: name, want: want, wantWait: wait,
			before: func(f *fixture) {
				f.setPod("web", runningFor(time.Hour), mounting(hostPaths...))
				f.measured.Sockets = []string{Resolved(docker)}
			},
			after: func(f *fixture) {
				f.setPod("web", runningFor(0), mounting(hostPaths...))
				f.measured.Sockets = []string{containerd}
			},
		}
	}
	runSwaps(t, []swapCase{
		leavingDocker("only the old socket", "web=broken", 0, docker),
		leavingDocker("both sockets", "web=working", DefaultWatch, docker, containerd),
		leavingDocker("the directory of both", "web=working", DefaultWatch, "/var/run"),
		leavingDocker("a socket that it never had", "web=working", DefaultWatch, "/run/crio/crio.sock"),
	})
}

func TestAFailedMeasurementIsNoPass(t *testing.T) {
	failAgent := func(f *fixture) { f.agentError = "no answer" }
	failLogs := func(f *fixture) { f.logError = errors.New("no answer") }
	repair := func(f *fixture) { f.agentError, f.logError = "", nil }
	for _, tt := range []struct {
		name          string
		before, after func(*fixture)
		want          string
	}{
		{name: "ports before", before: failAgent, after: repair, want: "its ports and probes before the change: "},
		{name: "ports after", before: repair, after: failAgent, want: "its ports and probes: "},
		{name: "logs before", before: failLogs, after: repair, want: "its log before the change: "},
		{name: "logs after", before: repair, after: failLogs, want: "its log: "},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			f.listen("web", 80)
			tt.before(f)

			got, _ := f.swap(func() {
				tt.after(f)
				restartWeb(f)
			})

			got.Strict = true
			f.expect(got, "web=working", "not checked: Deployment x/web: "+tt.want, "no answer")
			if !isUnproven(got) {
				t.Error("got a pass, want a strict verdict to fail")
			}
		})
	}
}

func TestRuns(t *testing.T) {
	succeeded := func(f *fixture) { f.setRun(batchv1.JobComplete) }
	endingAfter := func(d time.Duration, code int32) func(*fixture) {
		return func(f *fixture) {
			restartWeb(f)
			f.after(d, func() { f.finishRun(code) })
		}
	}
	runSwaps(t, []swapCase{
		{
			name: "a run that completes", before: succeeded, after: endingAfter(5*time.Second, 0),
			want: "cron=working, web=working", wantWait: DefaultWatch,
		},
		{
			name: "a run that fails", before: succeeded, after: endingAfter(5*time.Second, 1),
			want: "cron=broken, web=working", wantText: []string{"CronJob x/cron: ", "exited with code 1"}, wantWait: DefaultWatch,
		},
		{
			name: "a run that fails while the others start", before: succeeded, after: endingAfter(time.Second, 1),
			want: "cron=not tested, web=working", wantText: []string{"a run failed on c-1"}, wantWarnings: 1, wantWait: DefaultWatch,
		},
		{
			name: "runs that failed before", before: func(f *fixture) { f.finishRun(1) }, after: endingAfter(5*time.Second, 1),
			want: "cron=not tested, web=working", wantText: []string{"failing before"}, wantWait: DefaultWatch,
		},
		{
			name: "a run that cannot start", before: succeeded,
			after: func(f *fixture) {
				restartWeb(f)
				f.setRun("")
				f.setPod("cron", corev1.ContainerStatus{}, ofJob(corev1.PodPending))
				f.warn("cron", "FailedMount")
			},
			want: "cron=broken, web=working", wantText: []string{"FailedMount"}, wantWait: errorPatience,
		},
	})
}

func TestRepeatedErrors(t *testing.T) {
	const complaint = `[warn]: pattern not matched: "a line"`
	complain := func(f *fixture) {
		restartWeb(f)
		f.logEverySecond("web", complaint, 60)
	}
	runSwaps(t, []swapCase{
		{
			name: "a new one", after: complain,
			want: "web=working", wantText: []string{"log: " + complaint}, wantWarnings: 1, wantWait: DefaultWatch,
		},
		{
			name: "a new one behind a readiness probe",
			after: func(f *fixture) {
				f.setPod("web", runningFor(0), withReadinessProbe)
				f.log("web", complaint)
				f.logEverySecond("web", complaint, 60)
			},
			want: "web=working", wantWarnings: 1, wantWait: DefaultWatch,
		},
		{
			name: "a new one beside a pod that hangs until the timeout", before: withDatabase,
			after: func(f *fixture) {
				restartWeb(f)
				f.logEverySecond("web", complaint, 400)
				f.setPod("db", waiting("PodInitializing"))
			},
			want: "db=broken, web=working", wantWarnings: 1, wantWait: timeout + DefaultWatch + reconnection + slowInterval,
		},
		{
			name: "a rare one beside a pod that fails late", before: withDatabase,
			after: func(f *fixture) {
				restartWeb(f)
				for i := range 20 {
					f.after(time.Duration(i)*40*time.Second, func() { f.log("web", complaint) })
				}
				f.after(4*time.Minute+50*time.Second, func() { f.setPod("db", crashed(time.Second)) })
				f.setPod("db", waiting("PodInitializing"))
			},
			want: "db=broken, web=working", wantWarnings: 1, wantWait: 4*time.Minute + 50*time.Second + reconnection + complaintPatience,
		},
		{
			name: "one that was logged before", before: func(f *fixture) { f.log("web", complaint) }, after: complain,
			want: "web=working", wantWait: DefaultWatch,
		},
		{
			name: "one that ends when the database is back", before: withDatabase,
			after: func(f *fixture) {
				restartWeb(f)
				startDatabaseSlowly(f)
				f.logEverySecond("web", "ERROR connection refused", 27)
			},
			want: "db=working, web=working", wantWait: 25*time.Second + DefaultWatch,
		},
	})
}

func TestOtherCommands(t *testing.T) {
	clustertest.InBubble(t, "containers that keep running are not waited for", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		f.setPod("web", runningFor(time.Second))
		began := time.Now()

		got, _ := f.end(Begin(t.Context(), f.open(), f.options(false)))

		f.expect(got, "web=working")
		f.expectWait(time.Since(began), 0)
	})
	clustertest.InBubble(t, "an untested workload is no failure, and needs no second line", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		f.setPod("web", runningFor(time.Hour), unreadyFor(time.Hour))

		got, _ := f.end(Begin(t.Context(), f.open(), f.options(false)))

		if text := textOf(got); isUnproven(got) || strings.Count(text, "\n") != 1 || f.measurements > 0 {
			t.Errorf("got isUnproven() = %t, %d measurements and %q; want false, none and one line", isUnproven(got), f.measurements, text)
		}
	})
	clustertest.InBubble(t, "the exit in a node's restart is not a cause", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		check := Begin(t.Context(), f.open(), f.options(false))
		check.RestartedAt("c-1", time.Now())
		f.pass(time.Second)
		lost := &corev1.ContainerStateTerminated{ContainerID: "web", ExitCode: 255, StartedAt: ago(time.Hour), FinishedAt: ago(0)}
		f.setPod("web", corev1.ContainerStatus{State: corev1.ContainerState{Terminated: lost}})

		got, _ := f.end(check)

		f.expect(got, "web=broken", "pod web is not ready")
	})
	clustertest.InBubble(t, "a timeout of the command gives the last look", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		check := Begin(t.Context(), f.open(), f.options(false))
		f.setPod("web", corev1.ContainerStatus{})
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, &steps.TimeoutError{})
		defer cancel()

		got := check.Await(ctx, time.Hour, nil)

		f.expect(got, "web=broken")
	})
}

func TestStart(t *testing.T) {
	for _, tt := range []struct {
		name string
		// found is the status when the API is back, and then what follows.
		found, then func(*fixture)
		want        string
		wantWait    time.Duration
	}{
		{
			name: "an outdated status", then: func(f *fixture) { f.startAfter(2*time.Second, "web") },
			want: "web=working", wantWait: 2*time.Second + restartWatch,
		},
		{
			name: "a pod that is younger than the boot",
			found: func(f *fixture) {
				f.pass(30 * time.Second)
				f.setPod("web", failingProbe(), func(pod *corev1.Pod) { pod.CreationTimestamp = ago(0) })
			},
			then: func(*fixture) {},
			want: "web=not tested",
		},
		{
			name:  "a pod that lost its readiness in the boot",
			found: func(f *fixture) { f.setPod("web", corev1.ContainerStatus{}) },
			then:  func(f *fixture) { f.startAfter(2*time.Second, "web", withReadinessProbe) },
			want:  "web=working", wantWait: 2 * time.Second,
		},
		{
			name:  "a pod that was never ready",
			found: func(f *fixture) { f.setPod("web", runningFor(0), unreadyFor(time.Hour)) },
			then:  func(*fixture) {},
			want:  "web=not tested",
		},
		{
			name: "a container without a probe that crashes", found: restartWeb,
			then: func(f *fixture) { f.crashesAt(4*time.Second, 70*time.Second) },
			want: "web=broken", wantWait: 70 * time.Second,
		},
		{
			name: "a pod that is deleted and not replaced", then: func(f *fixture) { f.deletePod("web") },
			want: "web=broken", wantWait: timeout,
		},
		{
			name: "a client of a database that is Ready before it listens", found: withDatabase,
			then: func(f *fixture) {
				startDatabaseSlowly(f)
				f.crashLoop()
				f.startAfter(40*time.Second, "web", withReadinessProbe)
			},
			want: "db=working, web=working", wantWait: 40 * time.Second,
		},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			booted := time.Now()
			if tt.found != nil {
				tt.found(f)
			}
			check := BeginAfter(t.Context(), f.open(), f.options(false), map[string]time.Time{"c-1": booted})
			check.RestartedAt("c-1", booted)
			tt.then(f)

			got, waited := f.end(check)

			f.expect(got, tt.want)
			f.expectWait(waited, tt.wantWait)
		})
	}
}

func TestRestore(t *testing.T) {
	for _, tt := range []struct {
		name   string
		happen func(*fixture)
		want   string
	}{
		{name: "a pod that needs minutes", happen: func(f *fixture) { f.startAfter(4*time.Minute, "web") }},
		{
			name: "a container without a probe that crashes",
			happen: func(f *fixture) {
				restartWeb(f)
				f.after(4*time.Second, func() { f.setPod("web", crashed(time.Second)) })
			},
			want: "container x/web/web is in CrashLoopBackOff",
		},
		{
			name:   "a pod that cannot be scheduled",
			happen: func(f *fixture) { f.setPod("web", corev1.ContainerStatus{}, unschedulable) },
			want:   "Unschedulable",
		},
		{name: "a deleted pod", happen: func(f *fixture) { f.deletePod("web") }, want: "has not replaced"},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			saved := Saved{Pods: []corev1.Pod{*podOf("web", runningFor(time.Hour))}, At: time.Now()}
			f.setPod("web", corev1.ContainerStatus{})
			tt.happen(f)
			ctx, cancel := context.WithTimeoutCause(t.Context(), 5*time.Minute, &steps.TimeoutError{})
			defer cancel()

			verdict := AwaitRestored(ctx, f.open(), saved, status.Discard)

			if got := textOf(verdict); verdict.Ready != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("got the verdict %q, want %q", got, tt.want)
			}
		})
	}
}

func TestVerdictHidesSecrets(t *testing.T) {
	for _, tt := range []struct {
		name, value, wantLine string
		listErr               error
	}{
		{name: "another value", value: "something else", wantLine: "ERROR opensesame"},
		{name: "a value in the log", value: "opensesame", wantLine: "ERROR (redacted)"},
		{name: "Secrets that cannot be read", value: "opensesame", listErr: errors.New("forbidden")},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			withDatabase(f)
			f.must(f.Client.Tracker().Add(&corev1.Secret{Data: map[string][]byte{"license": []byte(tt.value)}}))
			f.Client.PrependReactor("list", "secrets", func(ktesting.Action) (bool, k8sruntime.Object, error) {
				return tt.listErr != nil, nil, tt.listErr
			})

			got, _ := f.swap(func() {
				f.crashLoop()
				f.log("web", "ERROR opensesame")
				f.setPod("db", runningFor(0))
				f.logEverySecond("db", "ERROR opensesame", 60)
			})

			if len(got.Broken) != 1 || len(got.Warnings) != 1 ||
				got.Broken[0].Line != tt.wantLine || got.Warnings[0].Line != tt.wantLine {
				t.Errorf("got %+v, want a broken workload and a warning with the line %q", got, tt.wantLine)
			}
		})
	}
}

func TestUnreadableWorkloads(t *testing.T) {
	clustertest.InBubble(t, "the API is down", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		f.Client.PrependReactor("list", "pods", func(ktesting.Action) (bool, k8sruntime.Object, error) {
			return true, nil, context.DeadlineExceeded
		})
		began := time.Now()

		got, _ := f.end(Begin(t.Context(), f.open(), f.options(false)))

		if !isUnproven(got) || !strings.Contains(got.Error, "listing workloads") || time.Since(began) > baselineTimeout {
			t.Errorf("got %+v after %s, want the API's error within %s", got, time.Since(began), baselineTimeout)
		}
	})
	clustertest.InBubble(t, "there is no client", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		f.Env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
			return nil, nil, errors.New("no kubeconfig")
		}

		got, _ := f.end(BeginAfter(t.Context(), f.open(), Options{}, nil))

		if !isUnproven(got) || got.Error != "no kubeconfig" {
			t.Errorf("got %+v, want the client's error", got)
		}
	})
}

func TestACronJobThatHasNotRunIsNotTested(t *testing.T) {
	clustertest.InBubble(t, "swap", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		f.finishRun(0)

		got, _ := f.swap(func() { restartWeb(f) })

		if text := textOf(got); !got.HasDoubts() || !strings.Contains(text, "not tested (it has not run on a changed node): CronJob") {
			t.Errorf("got doubts: %t and %q, want an untested CronJob", got.HasDoubts(), text)
		}
	})
}

func TestADiscardedPodIsNotExpectedBack(t *testing.T) {
	clustertest.InBubble(t, "remove", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		check := Begin(t.Context(), f.open(), f.options(false))

		check.Discard(func(pod *corev1.Pod) bool { return pod.Name == "web" })
		f.setPod("web", corev1.ContainerStatus{}, unschedulable)
		got, waited := f.end(check)

		if !got.Ready || waited > 0 || len(got.AlreadyBroken()) > 0 {
			t.Errorf("got %q after %v, want a pass at once", textOf(got), waited)
		}
	})
}
