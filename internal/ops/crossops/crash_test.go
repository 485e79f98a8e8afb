package crossops

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	k8stesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/lifecycle/certs"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// world is a Lab whose cluster can be saved as a snapshot: each node has a volume, and etcd holds a
// Node object.
type world struct {
	*clustertest.Lab
	*cluster.Env
	create create.Options
	file   string
	// silentUntil is when the kubelets start to renew their Leases.
	silentUntil time.Time
}

// noVolumes is a provider that supports shared volumes but has none.
type noVolumes struct{ provider.Provider }

func (p noVolumes) Abilities() provider.Abilities {
	can := p.Provider.Abilities()
	can.Volumes = p
	return can
}

func (noVolumes) Volumes(context.Context, provider.Selector) ([]provider.Volume, error) {
	return nil, nil
}
func (noVolumes) RemoveUnused(context.Context, string) error { return nil }

func newWorld(t *testing.T) *world {
	t.Helper()
	l := clustertest.NewLab(t)
	w := &world{Lab: l, Env: l.Env(t, noVolumes{l}), create: labCreate(t, l, "c"), file: filepath.Join(t.TempDir(), "s.kluster")}
	w.reportHeartbeats()
	etcd, inner := etcdWithANode(t), l.Fake.Handle
	l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if strings.Contains(strings.Join(cmd.Env, " "), "echo frozen") {
			fmt.Fprintln(cmd.Stdout, "frozen")
		}
		reply := agentapi.Reply{
			Etcd:    agentapi.EtcdReply{Snapshot: etcd},
			Volumes: []agentapi.Volume{{Dir: "/var/local-path-provisioner/pvc-1"}},
		}
		if clustertest.AnswerAgent(cmd, func(agentapi.Request) agentapi.Reply { return reply }) {
			return 0
		}
		_, _ = io.Copy(io.Discard, io.LimitReader(cmd.Stdin, 1<<20))
		line := strings.Join(slices.Concat(cmd.Args, cmd.Env), " ")
		if strings.Contains(line, "crictl") && strings.Contains(line, "images") {
			fmt.Fprint(cmd.Stdout, "images\n{}")
		}
		return inner(ctx, n, cmd)
	}
	return w
}

func (w *world) reportHeartbeats() {
	clients := w.Clients
	w.Clients = func(conf []byte) (kubernetes.Interface, dynamic.Interface, error) {
		client, dynamicClient, err := clients(conf)
		if api, ok := client.(*fake.Clientset); ok {
			api.PrependReactor("get", "leases", w.getHeartbeat)
		}
		return client, dynamicClient, err
	}
}

func (w *world) getHeartbeat(action k8stesting.Action) (bool, runtime.Object, error) {
	lease := &coordinationv1.Lease{}
	if !time.Now().Before(w.silentUntil) {
		lease.Spec.RenewTime = new(metav1.NowMicro())
	}
	return action.GetNamespace() == corev1.NamespaceNodeLease, lease, nil
}

func etcdWithANode(t *testing.T) []byte {
	t.Helper()
	data, err := os.ReadFile("../../store/etcddb/testdata/etcd.db")
	must(t, err)
	db, err := etcddb.Open(bytes.NewReader(data), t.TempDir())
	must(t, err)
	db.Entries[0].Key, db.Entries[0].Value = "/registry/minions/c-worker-1", []byte(`{"metadata":{"name":"c-worker-1"}}`)
	data, err = db.Encode()
	must(t, err)
	return data
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) creation(ctx context.Context) error {
	_, err := create.Run(ctx, w.Env, w.create)
	return err
}

func (w *world) saving(ctx context.Context) error {
	_, err := snapshot.Save(ctx, w.Env, snapshot.SaveOptions{Cluster: "c", Name: "s", To: w.file})
	return err
}

func (w *world) deletion(ctx context.Context) error {
	_, err := cleanup.Delete(ctx, w.Env, "c", w.Config)
	return err
}

func (w *world) renewal(ctx context.Context) error {
	_, err := certs.Renew(ctx, w.Env, certs.Options{Cluster: "c", Kubeconfig: w.Config, Timeout: time.Minute})
	return err
}

func (w *world) life(verb lifecycle.Verb) clustertest.Command {
	return func(ctx context.Context) error {
		_, err := lifecycle.Run(ctx, w.Env, lifecycle.Options{Verb: verb, Cluster: "c", Timeout: time.Minute})
		return err
	}
}

func (w *world) running(t *testing.T, run clustertest.Command) clustertest.World {
	t.Helper()
	return clustertest.World{
		Engine: w.Fake, Env: w.Env, Run: run, Delete: w.deletion, Done: func() { w.CheckComplete(t, "c") },
		Others: map[string]clustertest.Command{"stop": w.life(lifecycle.Stop)},
	}
}

func TestCrashesOfCreate(t *testing.T) {
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		w := newWorld(t)
		return w.running(t, w.creation)
	})
}

func TestCrashesOfSave(t *testing.T) {
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		t.Cleanup(func() {
			if beside, _ := os.ReadDir(filepath.Dir(w.file)); slices.ContainsFunc(beside, func(e os.DirEntry) bool { return e.Name() != "s.kluster" }) {
				t.Errorf("files were left: %v", beside)
			}
		})
		return w.running(t, w.saving)
	})
}

func TestCrashesOfRestore(t *testing.T) {
	saved := newWorld(t)
	must(t, saved.creation(t.Context()))
	must(t, saved.saving(t.Context()))
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		w := newWorld(t)
		from, err := snapshotfmt.OpenFile(t.Context(), saved.file, snapshotfmt.Keys{})
		must(t, err)
		t.Cleanup(func() { must(t, from.Close()) })
		w.create.From, w.create.Config.KubernetesVersion = from, from.Content.Kubernetes
		return w.running(t, w.creation)
	})
}

func TestCrashesOfRenewal(t *testing.T) {
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		return w.running(t, w.renewal)
	})
}
