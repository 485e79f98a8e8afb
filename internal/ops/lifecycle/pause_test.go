package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// newPausable returns a cluster with one node, and a function that lists its calls of pause.sh.
func newPausable(t *testing.T) (*living, func() []string) {
	t.Helper()
	l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane})
	var calls []string
	handle := l.Fake.Handle
	l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if !slices.Contains(cmd.Args, pausedFile) {
			return handle(ctx, n, cmd)
		}
		calls = append(calls, cmd.Args[4])
		if cmd.Args[4] == "freeze" {
			now := time.Now().Format(time.RFC3339Nano)
			fmt.Fprintln(cmd.Stdout, now)
			if err := l.Fake.WriteFile(n.Name, pausedFile, []byte(now)); err != nil {
				t.Error(err)
			}
		}
		return 0
	}
	return l, func() []string { return calls }
}

func leaseOf(name string, acquired, renewed time.Time) *coordinationv1.Lease {
	return &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "x"},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity: new("leader"), LeaseDurationSeconds: new(int32(15)),
			AcquireTime: new(metav1.NewMicroTime(acquired)), RenewTime: new(metav1.NewMicroTime(renewed)),
		},
	}
}

func TestPauseRenewsLeasesBetweenTheRenewalsOfTheirLeaders(t *testing.T) {
	clustertest.InBubble(t, "pause", func(t *testing.T) {
		t.Helper()
		l, calls := newPausable(t)
		began := time.Now()
		renewed := map[string]time.Time{"renewing": began, "expired": began.Add(-time.Minute)}
		for name, at := range renewed {
			if err := l.Client.Tracker().Add(leaseOf(name, at, at)); err != nil {
				t.Fatal(err)
			}
		}
		before, _ := l.Client.CoreV1().Nodes().Get(t.Context(), "c-1", metav1.GetOptions{})
		if _, err := l.do(t, Options{Verb: Pause}); err != nil {
			t.Fatal(err)
		}
		if want := []string{"freeze", "thaw", "freeze"}; !slices.Equal(calls(), want) {
			t.Errorf("ran %q, want %q", calls(), want)
		}
		for name, want := range map[string]time.Duration{"renewing": time.Second, "expired": 0} {
			lease, _ := l.Client.CoordinationV1().Leases("x").Get(t.Context(), name, metav1.GetOptions{})
			if got := lease.Spec.RenewTime.Sub(renewed[name]); got != want {
				t.Errorf("Lease %s moved by %v, want %v", name, got, want)
			}
		}
		after, _ := l.Client.CoreV1().Nodes().Get(t.Context(), "c-1", metav1.GetOptions{})
		if !before.Status.Conditions[0].LastHeartbeatTime.Before(&after.Status.Conditions[0].LastHeartbeatTime) {
			t.Error("the node's heartbeat did not change")
		}
	})
}

func TestResumeWaitsUntilTheClusterHasRecovered(t *testing.T) {
	const never = 24 * time.Hour
	setNode := func(t *testing.T, l *living, healthy bool) error {
		t.Helper()
		n, _ := l.Client.CoreV1().Nodes().Get(t.Context(), "c-1", metav1.GetOptions{})
		n.Status.Conditions[0].Status, n.Status.Conditions[0].Message = conditionOf(healthy), "unknown"
		_, err := l.Client.CoreV1().Nodes().Update(t.Context(), n, metav1.UpdateOptions{})
		return err
	}
	setEndpoint := func(t *testing.T, l *living, healthy bool) error {
		t.Helper()
		slice := endpointsAt("10.0.0.1")
		slice.Endpoints[0].Conditions.Ready = &healthy
		_, err := l.Client.DiscoveryV1().EndpointSlices("x").Update(t.Context(), slice, metav1.UpdateOptions{})
		return err
	}
	setPod := func(t *testing.T, l *living, healthy bool) error {
		t.Helper()
		pod := runningPod(time.Now(), "10.0.0.1")
		pod.Status.Conditions[0].Status, pod.Status.Conditions[0].LastTransitionTime = conditionOf(healthy), metav1.Now()
		_, err := l.Client.CoreV1().Pods("x").Update(t.Context(), pod, metav1.UpdateOptions{})
		return errors.Join(err, setEndpoint(t, l, healthy))
	}
	takeOver := func(t *testing.T, l *living, _ bool) error {
		t.Helper()
		_, err := l.Client.CoordinationV1().Leases("x").Update(t.Context(), leaseOf("l", time.Now(), time.Now()), metav1.UpdateOptions{})
		return err
	}
	for name, test := range map[string]struct {
		// set breaks something just after the resume, and repairs it after the given time.
		set                    func(*testing.T, *living, bool) error
		repair, renewal, waits time.Duration
		wantErr                string
	}{
		"nothing happens":     {renewal: time.Millisecond, waits: noticeTime},
		"a leader is late":    {renewal: 7 * time.Second, waits: 7 * time.Second},
		"a leader changes":    {set: takeOver, repair: never, renewal: never, waits: 20 * time.Second},
		"a node fails":        {set: setNode, repair: 9 * time.Second, renewal: time.Millisecond, waits: 9 * time.Second},
		"an endpoint fails":   {set: setEndpoint, repair: 9 * time.Second, renewal: time.Millisecond, waits: 9 * time.Second},
		"a pod fails":         {set: setPod, repair: 9 * time.Second, renewal: time.Millisecond, waits: 9 * time.Second},
		"a pod stays unready": {set: setPod, repair: never, renewal: time.Millisecond, waits: time.Minute, wantErr: "x/web"},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			l, _ := newPausable(t)
			acquired := time.Now().Add(-time.Second)
			l.addWorkload(t, runningPod(acquired, "10.0.0.1"), endpointsAt("10.0.0.1"))
			if err := l.Client.Tracker().Add(leaseOf("l", acquired, acquired)); err != nil {
				t.Fatal(err)
			}
			if _, err := l.do(t, Options{Verb: Pause}); err != nil {
				t.Fatal(err)
			}
			defer time.AfterFunc(test.renewal, func() {
				_, _ = l.Client.CoordinationV1().Leases("x").Update(t.Context(), leaseOf("l", acquired, time.Now()), metav1.UpdateOptions{})
			}).Stop()
			for after, healthy := range map[time.Duration]bool{noticeTime / 2: false, test.repair: true} {
				defer time.AfterFunc(after, func() {
					if test.set != nil && test.set(t, l, healthy) != nil {
						t.Error("cannot change the cluster")
					}
				}).Stop()
			}
			began := time.Now()
			err := l.conclude(t, Options{Verb: Resume, Timeout: time.Hour})
			if took := time.Since(began); took < test.waits || took > test.waits+2*time.Second {
				t.Errorf("took %v, want %v", took, test.waits)
			}
			checkError(t, err, test.wantErr)
		})
	}
}

func conditionOf(healthy bool) corev1.ConditionStatus {
	if healthy {
		return corev1.ConditionTrue
	}
	return corev1.ConditionFalse
}
