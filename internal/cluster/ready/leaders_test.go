package ready_test

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const scheduler = "kube-scheduler"

// schedulerWith returns the files of a scheduler with the given command line.
func schedulerWith(command string) map[string]string {
	return map[string]string{
		nodespec.ManifestsDir + "/any.yaml": `{metadata: {labels: {component: kube-scheduler}}, spec: {
			containers: [{command: [` + command + `], volumeMounts: [{name: config, mountPath: /config}]}],
			volumes: [{name: config, hostPath: {path: /etc/own}}]}}`,
		"/etc/own/scheduler.yaml": "leaderElection: {resourceName: from-file}",
	}
}

func leaseOf(name, holder string, acquired, renewed time.Time) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: inSystem(name), Spec: coordinationv1.LeaseSpec{
		HolderIdentity: new(holder + "_uuid"), LeaseDurationSeconds: new(int32(15)),
		AcquireTime: &metav1.MicroTime{Time: acquired}, RenewTime: &metav1.MicroTime{Time: renewed},
	}}
}

func TestLeaders(t *testing.T) {
	const noLeader = "kube-scheduler has no leader"
	tests := []struct {
		name, command, lease string
		// renewed and since are before the wait.
		renewed, since time.Duration
		wantErr        string
	}{
		{name: "a leader", command: "kube-scheduler", lease: scheduler, since: time.Second},
		{name: "another binary", command: "my-scheduler, --leader-elect=true", lease: scheduler, since: time.Second},
		{name: "an expired Lease", command: "kube-scheduler", lease: scheduler, renewed: time.Minute, since: time.Hour, wantErr: noLeader},
		{name: "no renewal since the change", command: "kube-scheduler", lease: scheduler, renewed: time.Second, wantErr: noLeader},
		{name: "another Lease", command: "kube-scheduler, --leader-elect-resource-name, own", lease: "own", since: time.Second},
		{name: "another Lease without a leader", command: "x, --leader-elect-resource-name=own", lease: scheduler, wantErr: noLeader},
		{name: "a configuration file", command: "kube-scheduler, --config=/config/scheduler.yaml", lease: "from-file", since: time.Second},
		{name: "a flag beside a file", command: "x, --leader-elect-resource-name=own, --config=/config/scheduler.yaml", lease: "own", since: time.Second},
		{name: "elections are off", command: "kube-scheduler, --leader-elect=false", lease: "other"},
		{name: "no scheduler", lease: scheduler, renewed: time.Hour},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t, leaseOf(tt.lease, first, time.Time{}, time.Now().Add(-tt.renewed)))
			if tt.command != "" {
				f.write(schedulerWith(tt.command))
			}
			checkError(t, f.await(ready.ControlPlane(f.Cluster, nil, time.Now().Add(-tt.since))...), tt.wantErr)
		})
	}
}

func TestOnlyAStoppedHolderLosesItsLease(t *testing.T) {
	tests := []struct {
		name, holder, stopped string
		acquired              time.Duration // after the stop began
		wantReleased          bool
	}{
		{name: "the stopped process", holder: first, stopped: scheduler, acquired: -time.Hour, wantReleased: true},
		{name: "its successor on the node", holder: first, stopped: scheduler, acquired: time.Second},
		{name: "another component was stopped", holder: first, stopped: "kube-controller-manager", acquired: -time.Hour},
		{name: "another node", holder: second, stopped: scheduler, acquired: -time.Hour},
		{name: "a debugger", holder: "laptop", stopped: scheduler, acquired: -time.Hour},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			began := time.Now()
			f := newFixture(t, leaseOf(scheduler, tt.holder, began.Add(tt.acquired), began))
			f.write(schedulerWith(scheduler))

			ready.ReleaseLeases(t.Context(), f.Cluster, f.Machines[0], began, tt.stopped)

			lease, err := f.Client.CoordinationV1().Leases(metav1.NamespaceSystem).Get(t.Context(), scheduler, metav1.GetOptions{})
			f.must(err)
			if isReleased := *lease.Spec.HolderIdentity == ""; isReleased != tt.wantReleased {
				t.Errorf("got the holder %q, want released to be %v", *lease.Spec.HolderIdentity, tt.wantReleased)
			}
		})
	}
}
