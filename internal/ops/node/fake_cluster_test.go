package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// growing is a fake cluster named "c", created by create.Run in a clustertest.Lab. It simulates
// etcd and the commands that run on nodes.
type growing struct {
	*clustertest.Lab
	env    *cluster.Env
	client *fake.Clientset

	mu       sync.Mutex
	members  []agentapi.EtcdMember
	silent   map[string]bool // etcd members that do not respond although their node runs
	commands []string        // the commands that change state, as "NODE: COMMAND"
	broken   string          // commands that contain this text fail
	deleted  []string        // names of the deleted Node objects
	left     map[string]bool // container IDs of deleted Nodes; a new container registers again
	bare     map[string]bool // nodes whose kubelet was stopped
	unknown  map[string]bool // nodes whose kubelet has stopped posting status
}

// grow creates a fake cluster with the given number of nodes. A cluster with three or more nodes
// has three control planes.
func grow(t *testing.T, nodes int, objects ...runtime.Object) *growing {
	t.Helper()
	return growBehind(t, "", nodes, objects...)
}

// growBehind is like grow, but uses the given kind of load balancer.
func growBehind(t *testing.T, balancer string, nodes int, objects ...runtime.Object) *growing {
	t.Helper()
	l := clustertest.NewLab(t)
	l.HoldAlso(t, loadbalancer.Get(balancer).Package)
	opt := wanted(t, "c", nodes)
	opt.Config.Networking.APIBalancer = balancer
	opt.Kubeconfig = l.Config
	if _, err := create.Run(t.Context(), l.Env(t, l), opt); err != nil {
		t.Fatal(err)
	}
	g := &growing{Lab: l, silent: map[string]bool{}, left: map[string]bool{}, bare: map[string]bool{}, unknown: map[string]bool{}}
	cluster, kubelet := g.documents(t)
	g.client = fake.NewSimpleClientset(append(objects,
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "kubeadm-config"}, Data: map[string]string{"ClusterConfiguration": cluster}},
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "kubelet-config"}, Data: map[string]string{"kubelet": kubelet}},
	)...)
	g.client.PrependReactor("*", "nodes", g.nodeObjects)
	g.client.PrependWatchReactor("nodes", func(ktesting.Action) (bool, watch.Interface, error) {
		return true, nil, errors.New("ask again")
	})
	g.env = l.Env(t, l)
	for _, n := range g.controlPlanes(t) {
		g.join(n.Node)
	}
	l.Fake.Handle = g.handle
	dynamicAPI := clustertest.Applying(t, "")
	g.env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) { return g.client, dynamicAPI, nil }
	return g
}

// documents returns the ClusterConfiguration and KubeletConfiguration of the first control plane.
// In a real cluster, kubeadm uploads them to ConfigMaps.
func (g *growing) documents(t *testing.T) (cluster, kubelet string) {
	t.Helper()
	text, err := g.Fake.ReadFile("c-control-plane-1", "/etc/kluster/kubeadm.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, doc := range strings.Split(string(text), "---\n") {
		switch {
		case strings.Contains(doc, "kind: ClusterConfiguration"):
			cluster = doc
		case strings.Contains(doc, "kind: KubeletConfiguration"):
			kubelet = doc
		}
	}
	return cluster, kubelet
}

func (g *growing) machinesNow(t *testing.T) []cluster.Node {
	t.Helper()
	nodes, err := g.env.Select(t.Context(), provider.Selector{nodespec.LabelCluster: "c"})
	if err != nil {
		t.Fatal(err)
	}
	return nodes
}

func (g *growing) controlPlanes(t *testing.T) []cluster.Node {
	t.Helper()
	return slices.DeleteFunc(g.machinesNow(t), func(n cluster.Node) bool { return !n.IsControlPlane() })
}

// join adds an etcd member for a control plane.
func (g *growing) join(n provider.Node) {
	g.members = append(g.members, agentapi.EtcdMember{
		ID: uint64(100 + len(g.members)), Name: n.Name,
		PeerURLs: []string{"https://" + netip.AddrPortFrom(n.Addrs[0], kubeadm.EtcdPeerPort).String()},
	})
}

// nodeObjects is a reactor that derives Node objects from the containers. A Node is Ready if its
// container and its kubelet are running.
func (g *growing) nodeObjects(a ktesting.Action) (bool, runtime.Object, error) {
	machines, err := g.Nodes(context.Background(), provider.Selector{nodespec.LabelCluster: "c"})
	if err != nil {
		return true, nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	list := &corev1.NodeList{}
	for _, m := range machines {
		role := nodespec.Role(m.Labels[nodespec.LabelRole])
		if role != nodespec.RoleControlPlane && role != nodespec.RoleWorker || g.left[m.ID] || m.State == provider.StateCreated {
			continue
		}
		status := corev1.ConditionTrue
		if g.unknown[m.Name] || m.State != provider.StateRunning {
			status = corev1.ConditionUnknown
		}
		heard := metav1.NewTime(time.Now().Add(time.Second))
		if g.bare[m.Name] {
			heard = metav1.Time{}
		}
		list.Items = append(list.Items, corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: m.Name}, Spec: corev1.NodeSpec{PodCIDRs: []string{"10.244.0.0/24"}},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: status, LastHeartbeatTime: heard}}},
		})
	}
	if a.GetVerb() == "list" {
		return true, list, nil
	}
	name := a.(interface{ GetName() string }).GetName()
	if a.GetVerb() == "delete" {
		g.deleted = append(g.deleted, name)
		for _, m := range machines {
			g.left[m.ID] = g.left[m.ID] || m.Name == name
		}
	}
	i := slices.IndexFunc(list.Items, func(n corev1.Node) bool { return n.Name == name })
	if i < 0 {
		return true, nil, apierrors.NewNotFound(schema.GroupResource{Resource: "nodes"}, name)
	}
	return true, &list.Items[i], nil
}

// handle simulates a command that runs on a node.
func (g *growing) handle(ctx context.Context, n provider.Node, cmd provider.Command) int {
	answer := func(r agentapi.Request) agentapi.Reply {
		if restart := clustertest.ArgsOf(r, agentapi.StepRestart); restart != nil {
			g.mu.Lock()
			g.commands = append(g.commands, fmt.Sprint(n.Name, ": restart ", restart.Containers))
			g.mu.Unlock()
		}
		return g.answerEtcd(ctx, n, clustertest.ArgsOf(r, agentapi.StepEtcd))
	}
	if clustertest.AnswerAgent(cmd, answer) || clustertest.AnswerQuery(n, cmd) {
		return 0
	}
	line := strings.Join(cmd.Args, " ")
	g.mu.Lock()
	broken := g.broken != "" && strings.Contains(line, g.broken)
	if _, isNote := clustertest.NoteIn(cmd); !isNote && cmd.Args[0] != "env" {
		g.commands = append(g.commands, n.Name+": "+line)
	}
	g.mu.Unlock()
	switch {
	case broken:
		return 1
	case cmd.Args[0] == "env":
		fmt.Fprint(cmd.Stdout, "PATH=/bin\x00NO_PROXY=a\x00http_proxy=http://proxy\x00")
	case line == "kluster-node await bootstrap":
		return g.bootstrap(n)
	case len(cmd.Args) > 2 && cmd.Args[1] == "api-servers":
		nodeConf, err := g.env.Attach(n).Config(ctx)
		if err != nil {
			return 1
		}
		nodeConf.APIServers = cmd.Args[2:]
		text, err := json.Marshal(nodeConf)
		if err != nil || g.Fake.WriteFile(n.ID, nodespec.NodeFile, text) != nil {
			return 1
		}
	case line == "systemctl stop kubelet" || line == "systemctl start kubelet":
		g.mu.Lock()
		g.bare[n.Name] = cmd.Args[1] == "stop"
		g.mu.Unlock()
	}
	return 0
}

// bootstrap simulates a control plane's join. It fails unless it is the node's turn to join.
func (g *growing) bootstrap(n provider.Node) int {
	for _, file := range []string{nodespec.JoinFile, nodespec.JoinConf, nodespec.JoinTurn} {
		if _, err := g.Fake.ReadFile(n.Name, file); err != nil {
			return 1
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.join(n)
	conf, err := kubeconfig.Render(kubeconfig.Entry{Name: "admin", Server: "https://" + n.Name})
	if err != nil || g.Fake.WriteFile(n.ID, cluster.AdminConf, conf) != nil {
		return 1
	}
	return 0
}

// answerEtcd simulates etcd's response to a request.
func (g *growing) answerEtcd(ctx context.Context, via provider.Node, request *agentapi.Etcd) agentapi.Reply {
	if request == nil {
		return agentapi.Reply{}
	}
	at := request.At
	if !at.IsValid() {
		at = via.Addrs[0]
	}
	machines, err := g.Nodes(ctx, provider.Selector{nodespec.LabelCluster: "c"})
	if err != nil {
		return agentapi.Reply{Error: err.Error()}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	checkHealth := func(m agentapi.EtcdMember) bool {
		i := slices.IndexFunc(machines, func(n provider.Node) bool { return n.Name == m.Name })
		return i >= 0 && machines[i].State == provider.StateRunning && !g.silent[m.Name]
	}
	asked := slices.IndexFunc(g.members, func(m agentapi.EtcdMember) bool { return strings.Contains(m.PeerURLs[0], "//"+at.String()+":") })
	if asked < 0 || !checkHealth(g.members[asked]) || g.broken == string(request.Action) {
		return agentapi.Reply{Error: "no response"}
	}
	voters := xslices.Filter(g.members, func(m agentapi.EtcdMember) bool { return !m.IsLearner })
	healthy := 0
	for _, m := range voters {
		if checkHealth(m) {
			healthy++
		}
	}
	switch request.Action {
	case agentapi.EtcdMembers:
		return agentapi.Reply{Etcd: agentapi.EtcdReply{Members: slices.Clone(g.members)}}
	case agentapi.EtcdResign:
		g.commands = append(g.commands, g.members[asked].Name+": hands over")
	case agentapi.EtcdRemove:
		i := slices.IndexFunc(g.members, func(m agentapi.EtcdMember) bool { return m.ID == request.Member })
		if i < 0 {
			return agentapi.Reply{Error: "etcdserver: member not found"}
		}
		strict := !g.members[i].IsLearner && checkHealth(g.members[i]) && healthy-1 < cluster.Quorum(len(voters)-1)
		if strict || healthy < cluster.Quorum(len(voters)) {
			return agentapi.Reply{Error: "etcdserver: unhealthy cluster"}
		}
		g.members = slices.Delete(g.members, i, i+1)
	}
	return agentapi.Reply{}
}

func (g *growing) seen() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.commands)
}

// state describes everything that a failed operation must leave unchanged: the containers, their
// configuration, the etcd members and the load balancer's backends.
func (g *growing) state(t *testing.T) string {
	t.Helper()
	var lines []string
	for _, n := range g.machinesNow(t) {
		line := fmt.Sprint(n.Name, " ", n.State, " ", n.Addrs, " without kubelet: ", g.stopped(n.Name), " ")
		if n.IsLoadBalancer() {
			config, err := g.Fake.ReadFile(n.Name, nodespec.LoadBalancerConfig)
			if err != nil {
				t.Fatal(err)
			}
			backends, err := loadbalancer.Get("").Backends(config)
			line += fmt.Sprint(backends, err)
		} else {
			nodeConf, err := n.Config(t.Context())
			line += fmt.Sprint(" ", nodeConf.APIServers, err)
		}
		lines = append(lines, line)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		lines = append(lines, "member "+m.Name)
	}
	return strings.Join(lines, "\n")
}

// stopped reports whether a node's kubelet was stopped.
func (g *growing) stopped(name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.bare[name]
}

func (g *growing) stop(t *testing.T, name string) {
	t.Helper()
	if err := g.Fake.StopNode(t.Context(), name, 0); err != nil {
		t.Fatal(err)
	}
}

func (g *growing) pause(t *testing.T, name string) {
	t.Helper()
	if err := g.Fake.PauseNode(t.Context(), name); err != nil {
		t.Fatal(err)
	}
}

func (g *growing) add(ctx context.Context, opt AddOptions) (*Added, error) {
	opt.Cluster = "c"
	if opt.Wait == 0 {
		opt.Wait = 10 * time.Second
	}
	if opt.Count == 0 {
		opt.Count = 1
	}
	if opt.Role == "" {
		opt.Role = nodespec.RoleWorker
	}
	return Add(ctx, g.env, opt)
}

func (g *growing) remove(ctx context.Context, opt RemoveOptions) ([]Removed, error) {
	opt.Cluster = "c"
	if opt.Timeout == 0 {
		opt.Timeout = 10 * time.Second
	}
	done, _, err := Remove(ctx, g.env, opt)
	return done, err
}

// file returns the content of a file on a node, or "" if the file does not exist.
func (g *growing) file(name, path string) string {
	text, err := g.Fake.ReadFile(name, path)
	if err != nil {
		return ""
	}
	return string(bytes.TrimSpace(text))
}

// evict is a reactor that handles an eviction by deleting the pod.
func (g *growing) evict(a ktesting.Action) (bool, runtime.Object, error) {
	if a.GetSubresource() != "eviction" {
		return false, nil, nil
	}
	name := a.(ktesting.CreateAction).GetObject().(metav1.Object).GetName()
	return true, nil, g.client.Tracker().Delete(corev1.SchemeGroupVersion.WithResource("pods"), a.GetNamespace(), name)
}

// oneNode returns a reactor that serves the Node object of a node whose container is gone.
func oneNode(name string) ktesting.ReactionFunc {
	return func(a ktesting.Action) (bool, runtime.Object, error) {
		if a.(ktesting.GetAction).GetName() != name {
			return false, nil, nil
		}
		return true, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}, nil
	}
}

func (g *growing) clearAdded(t *testing.T) ([]string, error) {
	t.Helper()
	c, err := change.Open(t.Context(), g.env, change.Options{Kind: changespec.Add, Cluster: "c"})
	if err != nil {
		t.Fatal(err)
	}
	return clearAdded(t.Context(), c)
}
