package upgrade

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"reflect"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

const from, to = "v1.36.8", "v1.37.3"

// aging is a fake cluster "c" with three control planes and a worker. Each kubelet reports the
// version that was most recently installed on its node.
type aging struct {
	*providertest.Provider
	env    *cluster.Env
	client *fake.Clientset

	mu       sync.Mutex
	commands []string          // "NODE: COMMAND", scripts left out
	serving  []string          // the load balancer's backends after each change
	binaries map[string]string // versions by node
	broken   string            // a command that fails
	mounted  string            // a file that the user mounted
	donor    string            // version of the image that provides the new binaries
	podless  []string          // the versions whose kubelet starts no pod

	restarting map[string][][]corev1.Pod // by node: the kubelet's pod lists while static pods restart
}

// kept is a fake archive whose images are already on all nodes.
type kept struct{}

func (kept) Source(context.Context) (imagestream.Source, error) { return nothing{}, nil }
func (kept) Images() []nodespec.ImageRecord {
	return []nodespec.ImageRecord{{Ref: "kube-apiserver:" + to}}
}

// nothing is an empty image source.
type nothing struct{ imagestream.Source }

func (nothing) Images() []*imagestream.Image { return nil }

func newAging(t *testing.T) *aging {
	t.Helper()
	a := &aging{Provider: clustertest.Engine(t), client: fake.NewSimpleClientset(), binaries: map[string]string{}}
	a.HostInfo.Arch, a.Handle = goruntime.GOARCH, a.handle
	a.env = clustertest.Env(t, a.Provider)
	a.env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
		return a.client, clustertest.Applying(t, ""), nil
	}
	for name, role := range map[string]nodespec.Role{
		"c-a-worker": nodespec.RoleWorker, "c-1": nodespec.RoleControlPlane, "c-2": nodespec.RoleControlPlane, "c-3": nodespec.RoleControlPlane,
		"c-lb": nodespec.RoleLoadBalancer,
	} {
		a.add(t, name, role)
	}
	a.hold(t, to)
	return a
}

// hold adds a node image for a Kubernetes version to the fake provider.
func (a *aging) hold(t *testing.T, version string) {
	t.Helper()
	a.donor = version
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	dirs := map[string][]providertest.File{}
	for _, dir := range catalog.KubernetesFolders() {
		dirs[dir] = []providertest.File{{Header: tar.Header{Name: dir[1:], Typeflag: tar.TypeReg}}}
	}
	donor := nodespec.Manifest{Kubernetes: version, Runtimes: []string{"containerd"}, Arch: goruntime.GOARCH, Components: []nodespec.ComponentRecord{
		{Name: "kubelet", Version: version}, {Name: "containerd", Version: "newer"},
	}}
	if err := a.LoadImage(t.Context(), nodespec.ImageRepository+":donor", clustertest.LayeredImage(t, donor, dirs), nil); err != nil {
		t.Fatal(err)
	}
}

func (a *aging) add(t *testing.T, name string, role nodespec.Role) {
	t.Helper()
	manifest, err := json.Marshal(nodespec.Manifest{Kubernetes: from, Runtimes: []string{"containerd"}, Components: []nodespec.ComponentRecord{
		{Name: "kubelet", Version: from}, {Name: "containerd", Version: "older"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	facts, err := cluster.Facts{Kubernetes: from, Runtime: "containerd"}.Label()
	if err != nil {
		t.Fatal(err)
	}
	n, err := a.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: clustertest.Image, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(role), nodespec.LabelManifest: string(manifest), nodespec.LabelSpec: facts,
		nodespec.LabelProtocol: fmt.Sprint(nodespec.Protocol), nodespec.LabelKubernetes: from,
	}, Ports: map[bool][]provider.Port{true: {{NodePort: nodespec.APIPort, HostPort: 40000, Protocol: "tcp"}}}[role == nodespec.RoleLoadBalancer]})
	if err == nil {
		err = a.StartNode(t.Context(), n.ID)
	}
	if err == nil {
		err = a.WriteFile(n.ID, nodespec.NodeFile, fmt.Appendf(nil, `{"runtime": "containerd", "apiHost": "c-api", "addrs": ["10.0.0.%d"]}`, len(a.binaries)+1))
	}
	if err == nil {
		err = a.WriteFile(n.ID, nodespec.ReadyFile, nil)
	}
	if err == nil {
		err = a.WriteFile(n.ID, cluster.AdminConf, []byte(adminConf))
	}
	if err != nil {
		t.Fatal(err)
	}
	if role == nodespec.RoleLoadBalancer {
		a.balance(t, n.ID)
		return
	}
	a.binaries[name] = from
	if err := a.client.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: kubeletOf(from)}); err != nil {
		t.Fatal(err)
	}
}

// balance writes the load balancer's configuration.
func (a *aging) balance(t *testing.T, id string) {
	t.Helper()
	kind := loadbalancer.Get("")
	config, err := kind.Render(loadbalancer.Config{Port: nodespec.APIPort, Backends: []loadbalancer.Backend{{Name: "c-1", Addr: netip.MustParseAddrPort("10.0.0.1:6443")}}})
	if err == nil {
		err = a.WriteFile(id, kind.File, config)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// served records a load balancer's current backends in a.serving, and returns an exit status.
func (a *aging) served(n provider.Node) int {
	kind := loadbalancer.Get("")
	config, err := a.ReadFile(n.ID, kind.File)
	if err != nil {
		return 1
	}
	backends, err := kind.Backends(config)
	if err != nil {
		return 1
	}
	var names []string
	for _, b := range backends {
		names = append(names, b.Name)
	}
	a.serving = append(a.serving, strings.Join(names, " "))
	return 0
}

const adminConf = `apiVersion: v1
kind: Config
current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
clusters: [{name: a, cluster: {server: "https://c-api:16443"}}]
users: [{name: a, user: {}}]
`

func kubeletOf(version string) corev1.NodeStatus {
	return corev1.NodeStatus{
		NodeInfo:   corev1.NodeSystemInfo{KubeletVersion: version},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: clustertest.Heartbeat()}},
	}
}

// answer simulates a node's agent.
func (a *aging) answer(ctx context.Context, n provider.Node, r agentapi.Request) agentapi.Reply {
	if clustertest.ArgsOf(r, agentapi.StepEtcd) != nil {
		return clustertest.AnswerEtcd(ctx, a.Provider, r)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case clustertest.ArgsOf(r, agentapi.StepInstall) != nil:
		if a.broken == "Install" {
			return agentapi.Reply{Error: "simulated failure"}
		}
		a.binaries[n.Name] = a.donor
	case clustertest.ArgsOf(r, agentapi.StepRollBack) != nil:
		a.binaries[n.Name] = from
	case clustertest.ArgsOf(r, agentapi.StepTryPod) != nil && slices.Contains(a.podless, a.binaries[n.Name]):
		return agentapi.Reply{Health: agentapi.Health{Problem: "no pod starts"}}
	}
	return agentapi.Reply{}
}

// handle simulates a command in a node.
func (a *aging) handle(ctx context.Context, n provider.Node, cmd provider.Command) int {
	answer := func(r agentapi.Request) agentapi.Reply { return a.answer(ctx, n, r) }
	if _, isNote := clustertest.NoteIn(cmd); isNote || clustertest.AnswerAgent(cmd, answer) || clustertest.AnswerQuery(n, cmd) {
		return 0
	}
	if cmd.Stdin != nil { // read before locking, because all nodes receive input concurrently
		if _, err := io.Copy(io.Discard, cmd.Stdin); err != nil {
			return 1
		}
	}
	line := strings.Join(cmd.Args, " ")
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.broken != "" && strings.Contains(n.Name+": "+line, a.broken) {
		return 1
	}
	switch {
	case strings.HasSuffix(line, "balancer"):
		return a.served(n)
	case strings.HasSuffix(line, "balancer cut"):
		a.serving[len(a.serving)-1] += " (cut)"
	case strings.HasSuffix(line, "/nodes/"+n.Name+"/proxy/pods"):
		fmt.Fprintf(cmd.Stdout, "%s", encode.JSON(a.kubeletPods(n.Name)))
	case line == "env --null":
		fmt.Fprint(cmd.Stdout, "PATH=/bin\x00HTTPS_PROXY=http://me:secret@proxy.example\x00")
	case cmd.Args[0] == "findmnt":
		fmt.Fprintln(cmd.Stdout, "/\n/var/lib/kubelet\n/var/lib/kubelet/config.json\n"+a.mounted)
	case strings.Contains(line, "io.cri-containerd.pinned=pinned"):
		a.commands = append(a.commands, n.Name+": pin "+cmd.Args[len(cmd.Args)-1])
	case cmd.Args[0] != "sh" && cmd.Args[0] != "kubectl":
		a.commands = append(a.commands, n.Name+": "+line)
	}
	if line != "systemctl restart kubelet" {
		return 0
	}
	object, err := a.client.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
	if err != nil {
		return 1
	}
	object.Status = kubeletOf(a.binaries[n.Name])
	if _, err := a.client.CoreV1().Nodes().Update(ctx, object, metav1.UpdateOptions{}); err != nil {
		return 1
	}
	return 0
}

func (a *aging) upgrade(t *testing.T, version string) ([]Upgraded, error) {
	t.Helper()
	done, _, err := Run(t.Context(), a.env, Options{Cluster: "c", To: version, Timeout: 10 * time.Second, images: kept{}})
	for i := range done {
		if err == nil && done[i].Upgraded && done[i].Verdict == nil {
			t.Errorf("%s has no verdict", done[i].Node)
		}
		done[i].Seconds, done[i].Verdict = 0, nil
	}
	return done, err
}

// state describes the cluster's version, and each node's versions, cordon and annotations.
func (a *aging) state(t *testing.T) string {
	t.Helper()
	info, err := clusterstate.Inspect(t.Context(), a.env, "c")
	if err != nil {
		t.Fatal(err)
	}
	lines := []string{info.Kubernetes}
	for _, n := range info.Nodes {
		if n.Role == string(nodespec.RoleLoadBalancer) {
			continue
		}
		object, err := a.client.CoreV1().Nodes().Get(t.Context(), n.Name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprint(n.Name, " ", n.KubernetesVersion, " ", object.Status.NodeInfo.KubeletVersion, " ", object.Spec.Unschedulable, object.Annotations))
	}
	return strings.Join(lines, "\n")
}

// upgraded is the expected state after all nodes have been upgraded.
const upgraded = `v1.37.3
c-1 v1.37.3 v1.37.3 false map[]
c-2 v1.37.3 v1.37.3 false map[]
c-3 v1.37.3 v1.37.3 false map[]
c-a-worker v1.37.3 v1.37.3 false map[]`

func TestUpgrade(t *testing.T) {
	a := newAging(t)
	// The cluster has CoreDNS, but its user has deleted kube-proxy.
	if err := a.client.Tracker().Add(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "coredns", Namespace: metav1.NamespaceSystem}}); err != nil {
		t.Fatal(err)
	}
	done, err := a.upgrade(t, "1.37.3")
	if err != nil {
		t.Fatal(err)
	}
	var want []Upgraded
	var commands []string
	for _, name := range []string{"c-1", "c-2", "c-3", "c-a-worker"} {
		want = append(want, Upgraded{Node: name, From: from, To: to, Upgraded: true})
		how := "node"
		if name == "c-1" {
			how = "apply v1.37.3 --yes"
		}
		flags := " --ignore-preflight-errors=SystemVerification"
		if name != "c-a-worker" {
			flags += " --skip-phases=addon/kube-proxy"
			commands = append(commands, name+": sed -i s|server: .*|server: https://c-api:16443| /etc/kubernetes/kubelet.conf", name+": systemctl restart kubelet")
		}
		const kubeadm = "flock /run/kluster-upgrade env --unset=HTTPS_PROXY --unset=https_proxy kubeadm"
		commands = append(commands, name+": "+kubeadm+" upgrade "+how+flags,
			name+": systemctl restart kubelet", name+": pin kube-apiserver:"+to)
	}
	const all = "c-1 c-2 c-3"
	serving := []string{"c-2 c-3 (cut)", all, "c-1 c-3 (cut)", all, "c-1 c-2 (cut)", all}
	if diff := cmp.Diff(want, done) + cmp.Diff(commands, a.commands) + cmp.Diff(serving, a.serving) + cmp.Diff(upgraded, a.state(t)); diff != "" {
		t.Error(diff)
	}
	facts, err := clustertest.Open(t, a.env).Facts(t.Context())
	if err != nil || facts.Kubernetes != to {
		t.Errorf("%+v, %v", facts, err)
	}
	worker, err := cluster.Machine(t.Context(), a.env, "c", "c-a-worker")
	if err != nil {
		t.Fatal(err)
	}
	installed, err := worker.InstalledManifest(t.Context())
	if err != nil || installed.Components[0].Version != to || installed.Components[1].Version != "older" || len(installed.Images) != 1 {
		t.Errorf("%+v, %v", installed, err)
	}
	if done, err = a.upgrade(t, to); err != nil || slices.ContainsFunc(done, func(n Upgraded) bool { return n.Upgraded }) || len(a.commands) != len(commands) {
		t.Errorf("a second time: %+v, %v", done, err)
	}
}

func TestUpgradesThatAreRefused(t *testing.T) {
	for name, tt := range map[string]struct {
		version string
		prepare func(a *aging) error
		code    int
		err     string
	}{
		"an unknown version":   {"v1.2.0", nil, failure.CodeUsage, "v1.25"},
		"a distant one":        {"v1.99.0", nil, failure.CodeUsage, "more than one minor version ahead"},
		"an older one":         {"v1.36.3", nil, failure.CodeUsage, "cannot be downgraded to v1.36.3"},
		"a node that is down":  {to, func(a *aging) error { return a.StopNode(context.Background(), "c-a-worker", 0) }, failure.CodeHost, "c-a-worker is stopped"},
		"one that is not well": {to, func(a *aging) error { return a.unready("c-3") }, failure.CodeHost, "node c-3: the node is not Ready"},
		"a local build": {to, func(a *aging) error {
			return a.WriteFile("c-a-worker", nodespec.ReplacedFile, []byte(`{"version": 1, "components": [{"name": "runc"}, {"name": "kubelet"}]}`))
		}, failure.CodeHost, "cannot keep the local build of kubelet on node c-a-worker"},
		"a runtime that the kubelet cannot use": {"v1.38.0", func(a *aging) error {
			installed := `{"kubernetes": "v1.37.3", "components": [{"name": "cri-dockerd", "version": "v0.4.3"}]}`
			return errors.Join(
				a.WriteFile("c-1", nodespec.ManifestFile, []byte(installed)),
				a.WriteFile("c-1", nodespec.NodeFile, []byte(`{"runtime": "cri-dockerd"}`)),
			)
		}, failure.CodeUsage, "cri-dockerd 0.4.3 does not work with Kubernetes v1.38.0"},
		"a mounted file": {to, func(a *aging) error {
			a.mounted = "/var/lib/kubelet/config.yaml"
			return nil
		}, failure.CodeHost, "overwrite the file mounted at /var/lib/kubelet/config.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAging(t)
			if tt.prepare != nil {
				if err := tt.prepare(a); err != nil {
					t.Fatal(err)
				}
			}
			done, err := a.upgrade(t, tt.version)
			if failure.Code(err) != tt.code || !strings.Contains(fmt.Sprint(err), tt.err) || len(done)+len(a.commands) > 0 {
				t.Errorf("%v, %v, %q", done, err, a.commands)
			}
		})
	}
}

func (a *aging) unready(name string) error {
	n, err := a.client.CoreV1().Nodes().Get(context.Background(), name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	n.Status.Conditions[0].Status, n.Status.Conditions[0].Message = corev1.ConditionFalse, "something broke"
	_, err = a.client.CoreV1().Nodes().Update(context.Background(), n, metav1.UpdateOptions{})
	return err
}

func TestUpgradeOfFirstNodeRollsBack(t *testing.T) {
	for _, broken := range []string{"Install", "kubeadm upgrade apply " + to, "systemctl restart"} {
		t.Run(broken, func(t *testing.T) {
			a := newAging(t)
			before := a.state(t)
			a.broken = broken
			_, err := a.upgrade(t, to)
			if broken == "systemctl restart" { // both ways
				if a.broken = ""; err == nil {
					t.Fatal("no error")
				}
				if _, err := a.upgrade(t, to); err != nil {
					t.Error("again:", err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), "the node was rolled back to v1.36.8") {
				t.Error(err)
			}
			if diff := cmp.Diff(before, a.state(t)) + cmp.Diff([]string{"c-2 c-3 (cut)", "c-1 c-2 c-3"}, a.serving); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestUpgradeResumes(t *testing.T) {
	a := newAging(t)
	a.broken = "c-2: systemctl restart"
	done, err := a.upgrade(t, to)
	if err == nil || len(done) != 1 || !strings.Contains(err.Error(), "run the same command again to resume the upgrade") {
		t.Fatalf("%+v, %v", done, err)
	}
	a.broken = ""
	if err := a.unready("c-2"); err != nil { // the failed upgrade left the node NotReady
		t.Fatal(err)
	}
	done, err = a.upgrade(t, to)
	if err != nil || len(done) != 4 || done[0].Upgraded || !done[1].Upgraded {
		t.Errorf("%+v, %v", done, err)
	}
	if diff := cmp.Diff(upgraded, a.state(t)); diff != "" {
		t.Error(diff)
	}
}

func TestAFailedUpgradeIsLeftToTheNextUpgrade(t *testing.T) {
	a := newAging(t)
	a.broken = "c-2: systemctl restart"
	_, err := a.upgrade(t, to)
	if hints := strings.Join(failure.Hints(err), "\n"); !strings.Contains(hints, "export logs") || !strings.Contains(hints, "--to "+to) {
		t.Fatalf("got the error %v with the hints %q, want the next steps", err, hints)
	}
	a.broken = ""
	before := a.state(t)

	if err := change.Recover(t.Context(), a.env, changespec.Reset, "c"); err != nil {
		t.Errorf("got the error %v for a reset, want none", err)
	}
	if err := change.Recover(t.Context(), a.env, changespec.Swap, "c"); err == nil || !strings.Contains(err.Error(), "failed upgrade") {
		t.Errorf("got the error %v for a swap, want the failure of the upgrade", err)
	}
	if got := a.state(t); got != before {
		t.Errorf("got the nodes\n%s\nwant no other attempt:\n%s", got, before)
	}
}

// TestUpgradeThatWasKilledAtItsEnd covers an upgrade that was killed after it upgraded the last
// node, but before it uncordoned that node.
func TestUpgradeThatWasKilledAtItsEnd(t *testing.T) {
	a := newAging(t)
	if _, err := a.upgrade(t, to); err != nil {
		t.Fatal(err)
	}
	n, err := a.client.CoreV1().Nodes().Get(t.Context(), "c-a-worker", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	n.Spec.Unschedulable, n.Annotations = true, map[string]string{"kluster.dev/cordoned-for": changespec.Upgrade.Name}
	if _, err = a.client.CoreV1().Nodes().Update(t.Context(), n, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := a.upgrade(t, to); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(upgraded, a.state(t)); diff != "" {
		t.Error(diff)
	}
}

// TestOlderKubelets checks that an upgrade brings a worker's older kubelet to the target version,
// even if the other nodes already run that version.
func TestOlderKubelets(t *testing.T) {
	const older = "v1.35.12"
	for _, version := range []string{from, to} {
		a := newAging(t)
		a.hold(t, version)
		worker, err := cluster.Machine(t.Context(), a.env, "c", "c-a-worker")
		if err != nil {
			t.Fatal(err)
		}
		installed := nodespec.Manifest{Kubernetes: from, Components: []nodespec.ComponentRecord{{Name: "kubelet", Version: older}}}
		if err := a.WriteFile(worker.ID, nodespec.ManifestFile, encode.JSON(installed)); err != nil {
			t.Fatal(err)
		}
		if before := a.state(t); !strings.Contains(before, from+"\nc-1 "+from) || !strings.Contains(before, "c-a-worker "+older) {
			t.Errorf("before: %s", before)
		}
		done, err := a.upgrade(t, version)
		if err != nil || len(done) != 4 || done[0].Upgraded != (version == to) || !reflect.DeepEqual(done[3], Upgraded{Node: "c-a-worker", From: older, To: version, Upgraded: true}) {
			t.Errorf("to %s: %+v, %v", version, done, err)
		}
		if diff := cmp.Diff(strings.ReplaceAll(upgraded, to, version), a.state(t)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestFits(t *testing.T) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	const controlPlane, worker = nodespec.RoleControlPlane, nodespec.RoleWorker
	for _, tt := range []struct {
		role           nodespec.Role
		from, to, hint string
	}{
		{controlPlane, "v1.36.8", "v1.37.3", ""},
		{controlPlane, "v1.36.3", "v1.36.8", ""},
		{controlPlane, "v1.34.4", "v1.36.8", "--to v1.35.12"},
		{controlPlane, "v1.37.3", "v1.36.8", "create"},
		{worker, "v1.34.4", "v1.37.3", ""},
		{worker, "v1.33.13", "v1.37.3", "first: kluster upgrade --to v1.36.8"},
	} {
		n := &node{opt: Options{To: tt.to}, from: tt.from, drain: &drain.Drain{Node: cluster.Node{Node: provider.Node{Labels: map[string]string{nodespec.LabelRole: string(tt.role)}}}}}
		err := n.checkVersion(catalog, "v1.36.8")
		if input := new(cluster.InputError); errors.As(err, &input) != (tt.hint != "") || !strings.Contains(strings.Join(failure.Hints(err), ""), tt.hint) {
			t.Errorf("%s to %s: %v, %q", tt.from, tt.to, err, failure.Hints(err))
		}
	}
}

func TestUpgradeIsRefusedIfTheAPIRefusesPods(t *testing.T) {
	clustertest.InBubble(t, "webhook", func(t *testing.T) {
		t.Helper()
		a := newAging(t)
		if err := a.client.Tracker().Add(&appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy", Namespace: metav1.NamespaceSystem}}); err != nil {
			t.Fatal(err)
		}
		a.client.PrependReactor("create", "pods", func(ktesting.Action) (bool, runtime.Object, error) {
			return true, nil, errors.New("the webhook is down")
		})

		_, err := a.upgrade(t, to)

		if failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "the webhook is down") || len(a.commands) > 0 {
			t.Errorf("got %v after the commands %q, want a refusal that names the webhook", err, a.commands)
		}
	})
}

func TestAKubeletThatStartsNoPodIsRolledBackUnlessTheOldOneFailedToo(t *testing.T) {
	for want, podless := range map[string][]string{"no pod starts; the node was rolled back to " + from: {to}, "<nil>": {from, to}} {
		a := newAging(t)
		a.podless = podless

		if _, err := a.upgrade(t, to); !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("without pods on %q: got %v, want %s", podless, err, want)
		}
	}
}
