package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// CRISocketAnnotation is set on every Node of a Cluster.
const CRISocketAnnotation = "kubeadm.alpha.kubernetes.io/cri-socket"

// Cluster is a fake cluster named "c". Its nodes simulate the commands that swap container
// runtimes. When a node's kubelet starts, the node reports its new runtime to the API.
type Cluster struct {
	provider.Provider
	Fake   *providertest.Provider // the same provider, with its test controls
	Env    *cluster.Env
	Client *fake.Clientset

	mu       sync.Mutex
	Notes    []string          // "NODE: TEXT" for each disruption in a node's history
	Commands []string          // "NODE: COMMAND", or the ChangeOf a step; reads are not recorded
	Uses     map[string]string // node name to configured runtime
	// Broken and Hung inject faults. A command fails if it contains the string in Broken, and
	// blocks until it is canceled if it contains the string in Hung.
	Broken, Hung string
	// Budgets holds the names of the pods that a simulated PodDisruptionBudget protects.
	Budgets map[string]bool
	Evicted []string
	Returns string // name of a pod that, once evicted, reappears on c-2 under a new name
	Applied []string
	// LostMembers names the running nodes whose etcd member does not respond.
	LostMembers []string
}

// allRuntimes is the manifest of an image with all container runtimes.
var allRuntimes = nodespec.Manifest{
	Kubernetes: "v1.36.3", Runtimes: cri.Names(), Components: []nodespec.ComponentRecord{{Name: "runc"}, {Name: "crun"}},
}

// NewCluster returns a Cluster with the given nodes and API objects.
func NewCluster(t *testing.T, nodes map[string]nodespec.Role, objects ...runtime.Object) *Cluster {
	t.Helper()
	engine := Engine(t)
	s := &Cluster{Provider: engine, Fake: engine, Client: fake.NewSimpleClientset(objects...), Uses: map[string]string{}, Budgets: map[string]bool{}}
	s.Env = Env(t, s.Fake)
	s.AddNode(t, "c-lb", nodespec.RoleLoadBalancer, allRuntimes)
	for name, role := range nodes {
		s.AddNode(t, name, role, allRuntimes)
	}
	s.Fake.Handle = s.handle
	s.Client.PrependReactor("create", "pods", s.eviction)
	scheme := dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{apicall.ConfigMaps: "ConfigMapList"})
	scheme.PrependReactor("patch", "*", func(a ktesting.Action) (bool, runtime.Object, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Applied = append(s.Applied, a.(ktesting.PatchAction).GetName())
		return true, nil, nil
	})
	s.Env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) { return s.Client, scheme, nil }
	return s
}

// AddNode starts a node from an image with the given manifest.
func (s *Cluster) AddNode(t *testing.T, name string, role nodespec.Role, image nodespec.Manifest) {
	t.Helper()
	manifest, err := json.Marshal(image)
	if err != nil {
		t.Fatal(err)
	}
	spec := provider.NodeSpec{Name: name, Image: Image, Restart: true, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(role), nodespec.LabelManifest: string(manifest),
		nodespec.LabelProtocol: fmt.Sprint(nodespec.Protocol),
	}}
	if role == nodespec.RoleLoadBalancer {
		spec.Ports = []provider.Port{{NodePort: nodespec.APIPort, HostPort: 40000, Protocol: "tcp"}}
	}
	n, err := s.CreateNode(t.Context(), spec)
	if err == nil {
		err = s.StartNode(t.Context(), n.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
	if role == nodespec.RoleLoadBalancer {
		s.configureBalancer(t, n)
		return
	}
	addr := netip.AddrFrom4([4]byte{10, 0, 0, byte(len(s.Uses) + 1)})
	nodeConf, err := json.Marshal(nodespec.Node{Cluster: "c", Name: name, Role: role, Runtime: "containerd", Addrs: []netip.Addr{addr}})
	if err != nil {
		t.Fatal(err)
	}
	for path, data := range map[string][]byte{nodespec.NodeFile: nodeConf, cluster.AdminConf: []byte(adminConf), nodespec.ReadyFile: nil} {
		if err := s.Fake.WriteFile(n.ID, path, data); err != nil {
			t.Fatal(err)
		}
	}
	s.Uses[name] = "containerd"
	if err := s.Client.Tracker().Add(&corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{CRISocketAnnotation: "unix:///run/containerd/containerd.sock"}},
		Status:     s.status("containerd"),
	}); err != nil {
		t.Fatal(err)
	}
}

func (s *Cluster) configureBalancer(t *testing.T, lb provider.Node) {
	t.Helper()
	kind := loadbalancer.Get("")
	first := loadbalancer.Backend{Name: "first", Addr: netip.MustParseAddrPort("10.0.0.1:6443")}
	config, err := kind.Render(loadbalancer.Config{Port: nodespec.APIPort, Backends: []loadbalancer.Backend{first}})
	if err == nil {
		err = s.Fake.WriteFile(lb.ID, kind.File, config)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Backends returns the names of the nodes that the load balancer of cluster "c" sends connections to.
func (s *Cluster) Backends(t *testing.T) []string {
	t.Helper()
	kind := loadbalancer.Get("")
	config, err := s.Fake.ReadFile("c-lb", kind.File)
	if err != nil {
		t.Fatal(err)
	}
	backends, err := kind.Backends(config)
	if err != nil {
		t.Fatal(err)
	}
	return xslices.Map(backends, func(b loadbalancer.Backend) string { return b.Name })
}

const adminConf = `apiVersion: v1
kind: Config
current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
clusters: [{name: a, cluster: {server: "https://c-api:16443"}}]
users: [{name: a, user: {}}]
`

func (s *Cluster) status(name string) corev1.NodeStatus {
	r, _ := cri.Get(name)
	return corev1.NodeStatus{
		NodeInfo:   corev1.NodeSystemInfo{ContainerRuntimeVersion: r.ReportedName + "://1.0"},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.Now()}},
	}
}

// NoteIn returns the disruption that a command adds to a node's history, if it does that.
func NoteIn(cmd provider.Command) (note history.Disruption, ok bool) {
	i := slices.Index(cmd.Args, "note_disruption")
	if i < 0 {
		return note, false
	}
	err := json.Unmarshal([]byte(cmd.Args[i+1]), &note)
	return note, err == nil
}

// handle simulates a command in a node.
func (s *Cluster) handle(ctx context.Context, n provider.Node, cmd provider.Command) int {
	answer := func(r agentapi.Request) agentapi.Reply { return s.Answer(ctx, n, r) }
	if AnswerAgent(cmd, answer) || AnswerQuery(n, cmd) {
		return 0
	}
	if cmd.Args[0] == "sh" { // a script that installs files in the node
		if _, err := io.Copy(io.Discard, cmd.Stdin); err != nil {
			return 1
		}
		return 0
	}
	if note, ok := NoteIn(cmd); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Notes = append(s.Notes, n.Name+": "+note.Text)
		return 0
	}
	line := strings.TrimSpace(strings.Join(cmd.Args, " "))
	if !s.succeeds(ctx, n, line) || line == "systemctl start kubelet" && s.report(ctx, n.Name) != nil {
		return 1
	}
	return 0
}

// succeeds records a command or a step, and applies the injected faults.
func (s *Cluster) succeeds(ctx context.Context, n provider.Node, line string) bool {
	s.mu.Lock()
	s.Commands = append(s.Commands, n.Name+": "+line)
	broken, hung := s.Broken != "" && strings.Contains(line, s.Broken), s.Hung != "" && strings.Contains(line, s.Hung)
	s.mu.Unlock()
	if hung {
		<-ctx.Done()
	}
	return !hung && !broken
}

// Answer simulates a node's agent.
func (s *Cluster) Answer(ctx context.Context, n provider.Node, request agentapi.Request) agentapi.Reply {
	for _, step := range request {
		if line := ChangeOf(step); line != "" && !s.succeeds(ctx, n, line) {
			return agentapi.Reply{Error: "simulated failure"}
		}
	}
	if err := s.apply(ctx, n, request); err != nil {
		return agentapi.Reply{Error: err.Error()}
	}
	return AnswerEtcd(ctx, s.Provider, request, s.LostMembers...)
}

func (s *Cluster) apply(ctx context.Context, n provider.Node, request agentapi.Request) error {
	if use := ArgsOf(request, agentapi.StepUseRuntime); use != nil {
		s.Uses[n.Name] = use.Runtime
	}
	if install := ArgsOf(request, agentapi.StepInstall); install != nil {
		return s.Fake.WriteFile(n.ID, install.Edits[0].Path, install.Edits[0].Data)
	}

	record := ArgsOf(request, agentapi.StepRecordRuntime)
	if record == nil && !HasStep(request, agentapi.StepRestoreRuntime) {
		return nil
	}
	conf, err := s.Env.Attach(n).Config(ctx)
	if err != nil {
		return err
	}
	if record == nil {
		s.Uses[n.Name] = conf.Runtime
		return s.report(ctx, n.Name)
	}
	conf.Runtime, conf.OCIRuntime = record.Runtime, record.OCIRuntime
	return s.Fake.WriteFile(n.ID, nodespec.NodeFile, encode.JSON(conf))
}

// Heartbeat returns the time of the first status of a kubelet that starts now. A status has whole seconds.
func Heartbeat() metav1.Time { return metav1.NewTime(time.Now().Add(time.Second)) }

// report updates the node's status, as a kubelet does when it starts.
func (s *Cluster) report(ctx context.Context, name string) error {
	n, err := s.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	n.Status = s.status(s.Uses[name])
	n.Status.Conditions[0].LastHeartbeatTime = Heartbeat()
	_, err = s.Client.CoreV1().Nodes().Update(ctx, n, metav1.UpdateOptions{})
	return err
}

// eviction deletes a pod unless it is listed in Budgets.
func (s *Cluster) eviction(a ktesting.Action) (bool, runtime.Object, error) {
	if a.GetSubresource() != "eviction" {
		return false, nil, nil
	}
	eviction := a.(ktesting.CreateAction).GetObject().(*policyv1.Eviction)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Budgets[eviction.Name] {
		return true, nil, apierrors.NewTooManyRequests("it would violate the pod's disruption budget", 0)
	}
	if len(eviction.DeleteOptions.DryRun) > 0 {
		return true, nil, nil
	}
	s.Evicted = append(s.Evicted, eviction.Name)
	if s.Returns == eviction.Name {
		again := Pod(eviction.Name+"-again", "c-2", "ReplicaSet")
		again.UID = "again"
		if err := s.Client.Tracker().Add(again); err != nil {
			return true, nil, err
		}
	}
	return true, nil, s.Client.Tracker().Delete(corev1.SchemeGroupVersion.WithResource("pods"), eviction.Namespace, eviction.Name)
}

// Seen returns a copy of the node commands recorded so far.
func (s *Cluster) Seen() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.Commands)
}

// ThreeControlPlanes is a node set for NewCluster.
var ThreeControlPlanes = map[string]nodespec.Role{
	"c-1": nodespec.RoleControlPlane, "c-2": nodespec.RoleControlPlane, "c-3": nodespec.RoleControlPlane,
}

// Pod returns a running pod on a node. If owner is not empty, the pod has a controller of that
// kind.
func Pod(name, node string, owner string) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "x", Labels: map[string]string{"app": name}},
		Spec:       corev1.PodSpec{NodeName: node}, Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
	if owner != "" {
		yes := true
		p.OwnerReferences = []metav1.OwnerReference{{Kind: owner, Name: name, Controller: &yes}}
	}
	return p
}

// Locked reports whether the cluster's lock exists.
func (s *Cluster) Locked(ctx context.Context, t *testing.T) bool {
	t.Helper()
	nodes, err := s.Nodes(ctx, nil)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(nodes, func(n provider.Node) bool { return n.Name == clusterlock.Name("c") })
}

// Unhang clears s.Hung, so that later commands no longer block.
func (s *Cluster) Unhang() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Hung = ""
}
