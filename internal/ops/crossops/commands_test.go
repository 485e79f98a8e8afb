package crossops

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/lifecycle/certs"
	"github.com/kluster-project/kluster/internal/ops/node"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/internal/ops/upgrade"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// These tests run every command that changes a cluster, without the command line and its own checks.

const (
	healthyNode = "c-control-plane-1"
	lostNode    = "c-control-plane-2"
)

// changing runs a command on a cluster with three control plane nodes.
type changing func(ctx context.Context, w *world, force bool) error

var commands = []struct {
	name string
	kind changespec.Kind
	run  changing
	// needsQuorum is true if the command must refuse while etcd has lost one of three members.
	needsQuorum bool
	// refusedIn is a state that the command does not accept.
	refusedIn clusterstate.State
}{
	{name: "runtime swap", kind: changespec.Swap, run: swapNode, needsQuorum: true, refusedIn: clusterstate.Stopped},
	{name: "upgrade", kind: changespec.Upgrade, run: upgradeCluster, needsQuorum: true, refusedIn: clusterstate.Paused},
	{name: "node add", kind: changespec.Add, run: addNode, needsQuorum: true, refusedIn: clusterstate.Stopped},
	{name: "node remove", kind: changespec.Remove, run: removeNode, needsQuorum: true, refusedIn: clusterstate.Paused},
	{name: "certs renew", kind: changespec.Certs, run: renewCerts, needsQuorum: true, refusedIn: clusterstate.Stopped},
	{name: "component reset", kind: changespec.Component, run: resetEtcd, needsQuorum: true, refusedIn: clusterstate.Paused},
	{name: "component debug", kind: changespec.Debug, run: debugKubelet, refusedIn: clusterstate.Stopped},
	{name: "addon install", kind: changespec.Addon, run: installAddon, refusedIn: clusterstate.Stopped},
	{name: "addon uninstall", kind: changespec.Addon, run: uninstallAddon, refusedIn: clusterstate.Paused},
	{name: "snapshot save", kind: changespec.Snapshot, run: saveSnapshot, refusedIn: clusterstate.Stopped},
	{name: "node stop", kind: changespec.Stop, run: onNode(lifecycle.Stop), needsQuorum: true, refusedIn: clusterstate.Creating},
	{name: "node pause", kind: changespec.Pause, run: onNode(lifecycle.Pause), needsQuorum: true, refusedIn: clusterstate.Creating},
	{name: "node restart", kind: changespec.Restart, run: onNode(lifecycle.Restart), needsQuorum: true, refusedIn: clusterstate.Creating},
	{name: "node reboot", kind: changespec.Reboot, run: onNode(lifecycle.Reboot), needsQuorum: true, refusedIn: clusterstate.Stopped},
	{name: "node start", kind: changespec.Start, run: onNode(lifecycle.Start), refusedIn: clusterstate.Creating},
	{name: "resume", kind: changespec.Resume, run: onNode(lifecycle.Resume), refusedIn: clusterstate.Stopped},
}

func swapNode(ctx context.Context, w *world, force bool) error {
	opt := runtimeswap.Options{Cluster: "c", Nodes: []string{healthyNode}, Runtime: "cri-o", Force: force, Timeout: time.Minute}
	_, _, err := runtimeswap.Run(ctx, w.Env, opt)
	return err
}

func upgradeCluster(ctx context.Context, w *world, force bool) error {
	_, _, err := upgrade.Run(ctx, w.Env, upgrade.Options{Cluster: "c", To: "v1.37.3", Force: force, Timeout: time.Minute})
	return err
}

func addNode(ctx context.Context, w *world, _ bool) error {
	_, err := node.Add(ctx, w.Env, node.AddOptions{Cluster: "c", Role: nodespec.RoleControlPlane, Count: 1, Wait: time.Minute})
	return err
}

func removeNode(ctx context.Context, w *world, force bool) error {
	opt := node.RemoveOptions{Cluster: "c", Nodes: []string{healthyNode}, Force: force, Timeout: time.Minute}
	_, _, err := node.Remove(ctx, w.Env, opt)
	return err
}

func renewCerts(ctx context.Context, w *world, force bool) error {
	_, err := certs.Renew(ctx, w.Env, certs.Options{Cluster: "c", Kubeconfig: w.Config, Force: force, Timeout: time.Minute})
	return err
}

func resetEtcd(ctx context.Context, w *world, force bool) error {
	replaced := []byte(`{"version": 1, "components": [{"name": "etcd"}]}`)
	if err := w.Fake.WriteFile(healthyNode, nodespec.ReplacedFile, replaced); err != nil {
		return err
	}
	_, err := component.Reset(ctx, w.Env, component.Options{Cluster: "c", Force: force}, []string{"etcd"})
	return err
}

func debugKubelet(ctx context.Context, w *world, _ bool) error {
	return component.Debug(ctx, w.Env, component.DebugOptions{Cluster: "c", Component: "kubelet"})
}

func installAddon(ctx context.Context, w *world, _ bool) error {
	_, err := addon.Install(ctx, w.Env, addon.Options{Cluster: "c", Names: []string{"metrics-server"}, Wait: time.Minute})
	return err
}

func uninstallAddon(ctx context.Context, w *world, _ bool) error {
	return addon.Uninstall(ctx, w.Env, addon.Options{Cluster: "c", Names: []string{"metrics-server"}, Wait: time.Minute})
}

func saveSnapshot(ctx context.Context, w *world, _ bool) error { return w.saving(ctx) }

func onNode(verb lifecycle.Verb) changing {
	return func(ctx context.Context, w *world, force bool) error {
		opt := lifecycle.Options{Verb: verb, Cluster: "c", Nodes: []string{healthyNode}, Force: force, Timeout: time.Minute}
		_, err := lifecycle.Run(ctx, w.Env, opt)
		return err
	}
}

func newHAWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.create = wanted(t, "c", 3)
	w.create.Kubeconfig = w.Config
	return w
}

// wantRefusal runs a command, which must exit with status 4 without changing a machine.
func wantRefusal(t *testing.T, w *world, run changing, want ...string) {
	t.Helper()
	before := len(w.Fake.Calls())
	err := run(t.Context(), w, false)
	text := fmt.Sprint(err, failure.Hints(err))
	isMissing := func(part string) bool { return !strings.Contains(text, part) }
	if failure.Code(err) != failure.CodeHost || slices.ContainsFunc(want, isMissing) || len(failure.Hints(err)) == 0 {
		t.Errorf("got status %d and %s, want status 4, %q and a hint", failure.Code(err), text, want)
	}

	changes := regexp.MustCompile(`^(CreateNode|StartNode|StopNode|PauseNode|UnpauseNode|CopyTo) c-(control-plane|lb)`)
	for _, call := range w.Fake.Calls()[before:] {
		if changes.MatchString(call) {
			t.Errorf("got the call %q, want no change", call)
		}
	}
}

func TestEveryCommandRefusesAHeldLock(t *testing.T) {
	for _, command := range commands {
		clustertest.InBubble(t, command.name, func(t *testing.T) {
			t.Helper()
			w := newHAWorld(t)
			must(t, w.creation(t.Context()))
			machines, err := cluster.Machines(t.Context(), w.Env, "c")
			must(t, err)
			_, unlock, err := clusterlock.Acquire(t.Context(), w.Env, changespec.Reset, "c", machines)
			must(t, err)
			defer unlock()

			wantRefusal(t, w, command.run, `cluster "c" is being reset by process`)
		})
	}
}

func TestEveryCommandRefusesAState(t *testing.T) {
	for _, command := range commands {
		clustertest.InBubble(t, command.name, func(t *testing.T) {
			t.Helper()
			w := newHAWorld(t)
			if command.refusedIn == clusterstate.Creating {
				var once sync.Once
				must(t, w.creation(steps.OnStep(t.Context(), func(_ context.Context, step string) {
					if step == "readiness" {
						once.Do(func() { wantRefusal(t, w, command.run, "is being created") })
					}
				})))
				once.Do(func() { t.Error("the create had no step named readiness") })
				return
			}

			must(t, w.creation(t.Context()))
			verbs := map[clusterstate.State]lifecycle.Verb{clusterstate.Stopped: lifecycle.Stop, clusterstate.Paused: lifecycle.Pause}
			must(t, w.life(verbs[command.refusedIn])(t.Context()))
			wantRefusal(t, w, command.run, `cluster "c" is `+string(command.refusedIn))
		})
	}
}

// equip adds what the commands read before they ask etcd.
func (w *world) equip(t *testing.T) {
	t.Helper()
	manifest := nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: cri.Names(), Components: []nodespec.ComponentRecord{{Name: "runc"}}}
	for _, n := range w.create.Config.Nodes {
		must(t, w.Fake.WriteFile(n.Name, nodespec.ManifestFile, encode.JSON(manifest)))
	}
	etcdPod := []byte(`{"spec": {"containers": [{"name": "etcd", "command": ["etcd"]}]}}`)
	must(t, w.Fake.WriteFile(healthyNode, "/etc/kubernetes/manifests/etcd.yaml", etcdPod))

	documents, err := w.Fake.ReadFile(healthyNode, nodespec.KubeadmFile)
	must(t, err)
	config, _ := xslices.Find(strings.Split(string(documents), "---\n"), func(doc string) bool {
		return strings.Contains(doc, "kind: ClusterConfiguration")
	})
	api := w.API(naming.Kluster.Context("c"))
	for _, name := range []string{"kubeadm-config", "kubelet-config"} {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string]string{"ClusterConfiguration": config}}
		_, err := api.CoreV1().ConfigMaps(metav1.NamespaceSystem).Create(t.Context(), object, metav1.CreateOptions{})
		must(t, err)
	}
	w.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
		return api, clustertest.Applying(t, ""), nil
	}
}

// loseMember makes one etcd member fail while its Node stays Ready.
func (w *world) loseMember() {
	inner := w.Fake.Handle
	w.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		answer := func(r agentapi.Request) agentapi.Reply {
			return clustertest.AnswerEtcd(ctx, w.Fake, r, lostNode)
		}
		if clustertest.AnswerAgent(cmd, answer) {
			return 0
		}
		return inner(ctx, n, cmd)
	}
}

func TestEveryCommandWithALostEtcdMember(t *testing.T) {
	t.Setenv("PATH", t.TempDir()) // without Go, a command that is not refused cannot start a build
	for _, command := range commands {
		clustertest.InBubble(t, command.name, func(t *testing.T) {
			t.Helper()
			w := newHAWorld(t)
			must(t, w.creation(t.Context()))
			w.equip(t)
			w.loseMember()

			if command.needsQuorum {
				wantRefusal(t, w, command.run, "etcd", lostNode)
			}
			if command.kind == changespec.Add { // etcd itself would refuse the new member
				return
			}
			err := command.run(t.Context(), w, command.needsQuorum)
			if hints := fmt.Sprint(failure.Hints(err)); strings.Contains(hints, lostNode) {
				t.Errorf("got the error %v with hints %s, want no refusal because of the member", err, hints)
			}
		})
	}
}

// A new row of the table needs a case above. The others have tests in their own packages.
func TestEveryKindOfChangeHasACase(t *testing.T) {
	tested := []changespec.Kind{changespec.Port, changespec.Checkpoint, changespec.Reset, changespec.Recycle}
	for _, command := range commands {
		tested = append(tested, command.kind)
	}
	for _, kind := range changespec.All {
		if !slices.Contains(tested, kind) {
			t.Errorf("got no case for %s, want one", kind.Name)
		}
	}
}
