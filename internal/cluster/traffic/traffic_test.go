package traffic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// world is a cluster with one LoadBalancer Service and a host port. A test changes it to lag behind.
type world struct {
	pod     *corev1.Pod
	service *corev1.Service
	slice   *discoveryv1.EndpointSlice
	proxy   *appsv1.DaemonSet
	// forwardsTo lists the endpoints in the rules of node c-2.
	forwardsTo []string
	// taints holds the taints of that node.
	taints []corev1.Taint
	// routes is the routing table of the other nodes.
	routes string
	// connectError is what socat prints, and lastCheck is haproxy's result.
	connectError, lastCheck string
}

const podEndpoint = "10.244.0.9:8080"

func newWorld() *world {
	pod := clustertest.Pod("web", "c-1", "ReplicaSet")
	pod.Status.PodIPs = []corev1.PodIP{{IP: "10.244.0.9"}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	named := metav1.ObjectMeta{Namespace: "x", Name: "web", Labels: map[string]string{discoveryv1.LabelServiceName: "web"}}
	web := &corev1.Service{ObjectMeta: named}
	web.Spec.Selector = pod.Labels
	web.Spec.ClusterIPs = []string{"10.96.0.5"}
	web.Spec.Ports = []corev1.ServicePort{{Port: 80, Protocol: corev1.ProtocolTCP}}
	web.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "172.28.1.128"}}
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta: named,
		Endpoints:  []discoveryv1.Endpoint{endpointAt("10.244.0.9")},
		Ports:      []discoveryv1.EndpointPort{{Port: new(int32(8080)), Protocol: new(corev1.ProtocolTCP)}},
	}
	proxy := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: proxyName}}
	return &world{
		pod: pod, service: web, slice: slice, proxy: proxy,
		forwardsTo: []string{podEndpoint}, routes: "10.244.2.0/24 via 172.28.1.3 dev eth0", lastCheck: "3",
	}
}

func endpointAt(ip string) discoveryv1.Endpoint {
	return discoveryv1.Endpoint{Addresses: []string{ip}, TargetRef: &corev1.ObjectReference{Kind: "Pod"}}
}

func (w *world) addTerminatingEndpoint() {
	old := endpointAt("10.244.0.8")
	old.Conditions = discoveryv1.EndpointConditions{Ready: new(false), Serving: new(true), Terminating: new(true)}
	w.slice.Endpoints = append(w.slice.Endpoints, old)
	w.forwardsTo = append(w.forwardsTo, "10.244.0.8:8080")
}

func (w *world) handle(_ context.Context, machine provider.Node, cmd provider.Command) int {
	n := cluster.Node{Node: machine}
	switch {
	case cmd.Args[0] == "ip":
		fmt.Fprintln(cmd.Stdout, w.routes)
	case n.IsPort():
		fmt.Fprintf(cmd.Stdout, "1\n3 service 1 0 172.28.1.128 2 0 1 1 9 6 %s 2 6 0 0 0 - 80 - 0 0 - - 0\n", w.lastCheck)
	case n.IsLoadBalancer() && w.connectError != "":
		fmt.Fprint(cmd.Stderr, w.connectError)
		return 1
	case n.Name == "c-2":
		printRules(cmd.Stdout, w.forwardsTo...)
	case n.IsControlPlane():
		printRules(cmd.Stdout, podEndpoint)
	}
	return 0
}

func printRules(out io.Writer, endpoints ...string) {
	fmt.Fprintln(out, "-A KUBE-SERVICES -d 10.96.0.5/32 -p tcp -m tcp --dport 80 -j KUBE-SVC-A")
	for i, to := range endpoints {
		fmt.Fprintf(out, "-A KUBE-SVC-A -j KUBE-SEP-%d\n-A KUBE-SEP-%[1]d -j DNAT --to-destination %s\n", i, to)
	}
}

func (w *world) start(t *testing.T) *clustertest.Cluster {
	t.Helper()
	config := &corev1.ConfigMap{ObjectMeta: w.proxy.ObjectMeta}
	c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes, w.pod, w.service, w.slice, w.proxy, config)
	c.Fake.Handle = w.handle
	node, err := c.Client.CoreV1().Nodes().Get(t.Context(), "c-2", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	node.Spec.Taints = w.taints
	node.Spec.PodCIDRs = []string{"10.244.2.0/24"}
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "172.28.1.3"}}
	if _, err := c.Client.CoreV1().Nodes().Update(t.Context(), node, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	facts := cluster.Facts{CNI: nodespec.OwnNetwork, Subnets: []netip.Prefix{netip.MustParsePrefix("172.28.1.0/24")}}
	for _, role := range []nodespec.Role{nodespec.RolePort, nodespec.RoleWorker} { // the worker only carries the facts
		spec := provider.NodeSpec{Name: "c-" + string(role), Image: clustertest.Image, Labels: map[string]string{
			nodespec.LabelCluster: "c", nodespec.LabelRole: string(role), nodespec.LabelSpec: string(encode.JSON(facts)),
		}}
		if role == nodespec.RolePort {
			spec.Labels[cluster.PortLabel] = "1"
			spec.Ports = []provider.Port{{NodePort: nodespec.FirstServicePort, HostPort: 8080, Protocol: "tcp"}}
		}
		n, err := c.CreateNode(t.Context(), spec)
		if err := errors.Join(err, c.StartNode(t.Context(), n.ID)); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

var lagCases = []struct {
	name   string
	change func(*world)
	want   string
}{
	{name: "everything is up to date", change: func(*world) {}},
	{name: "a missing route", change: func(w *world) { w.routes = "" }, want: "has no route to the pods in 10.244.2.0/24"},
	{
		name:   "a missing endpoint",
		change: func(w *world) { w.slice.Endpoints = nil },
		want:   "pod web is not yet an endpoint of Service x/web",
	},
	{
		name:   "the endpoint of a pod that is not ready",
		change: func(w *world) { w.pod.Status.Conditions = nil },
		want:   "Service x/web still has the endpoint 10.244.0.9",
	},
	{name: "a Service that publishes such pods", change: func(w *world) {
		w.pod.Status.Conditions = nil
		w.service.Spec.PublishNotReadyAddresses = true
	}},
	{
		name:   "a node without the endpoint",
		change: func(w *world) { w.forwardsTo = nil },
		want:   "kube-proxy on c-2: Service x/web does not forward to " + podEndpoint,
	},
	{name: "a tainted node without the endpoint", want: "kube-proxy on c-2", change: func(w *world) {
		w.forwardsTo = nil
		w.taints = []corev1.Taint{{Key: corev1.TaintNodeNotReady}}
	}},
	{
		name:   "a Ready node that is still tainted",
		change: func(w *world) { w.taints = []corev1.Taint{{Key: corev1.TaintNodeNotReady}} },
		want:   "c-2: Ready, but still has the taint",
	},
	{
		name:   "nodes with an old ClusterIP",
		change: func(w *world) { w.service.Spec.ClusterIPs = []string{"10.96.0.6"} },
		want:   "Service x/web does not forward",
	},
	{name: "a Service that stays on its node", change: func(w *world) {
		w.forwardsTo = nil
		w.service.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
	}},
	{name: "kube-proxy is turned off", change: func(w *world) {
		w.forwardsTo = nil
		w.proxy.Status.ObservedGeneration = 2
	}},
	{name: "a node with a terminating pod", change: (*world).addTerminatingEndpoint, want: "still forwards to 10.244.0.8"},
	{name: "a node that may have no other pod", change: func(w *world) {
		w.addTerminatingEndpoint()
		w.service.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
	}},
	{
		name:   "an address that nobody announces",
		change: func(w *world) { w.connectError = "No route to host" },
		want:   "172.28.1.128:80 is not reachable",
	},
	{name: "an address on another network", change: func(w *world) {
		w.connectError = "No route to host"
		w.service.Status.LoadBalancer.Ingress[0].IP = "192.0.2.1"
	}},
	{name: "a port on which the pod does not listen", change: func(w *world) { w.connectError = "Connection refused" }},
	{name: "a port that a policy blocks", change: func(w *world) { w.connectError = "Connection timed out" }},
	{name: "a host port whose last check failed", change: func(w *world) { w.lastCheck = "2" }, want: "host port of c-port"},
}

func TestAwaitNamesWhatIsBehind(t *testing.T) {
	for _, test := range lagCases {
		clustertest.InBubble(t, test.name, func(t *testing.T) {
			t.Helper()
			w := newWorld()
			test.change(w)
			err := await(t, w.start(t).Env)
			if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("got error %v, want %q", err, test.want)
			}
		})
	}
}

func TestAddressesThatAPolicyClosesAreNotProbed(t *testing.T) {
	const ingress = "policyTypes: [Ingress], "
	for _, test := range []struct {
		name, spec string
		wantProbe  bool
	}{
		{"deny all", ingress, false},
		{"only pods", ingress + "ingress: [{from: [{podSelector: {}}]}]", false},
		{"another port", ingress + "ingress: [{ports: [{port: 80}]}]", false},
		{"another protocol", ingress + "ingress: [{ports: [{port: 8080, protocol: UDP}]}]", false},
		{"a part of the subnet", ingress + "ingress: [{from: [{ipBlock: {cidr: 172.28.1.0/28}}]}]", false},
		{"an exception", ingress + "ingress: [{from: [{ipBlock: {cidr: 0.0.0.0/0, except: [172.16.0.0/12]}}]}]", false},
		{"other pods", ingress + "podSelector: {matchLabels: {app: db}}", true},
		{"only egress", "policyTypes: [Egress]", true},
		{"the port's number", ingress + "ingress: [{ports: [{port: 8080}]}]", true},
		{"the port's name", ingress + "ingress: [{ports: [{port: http}]}]", true},
		{"a range of ports", ingress + "ingress: [{ports: [{port: 8000, endPort: 9000}]}]", true},
		{"all addresses", ingress + "ingress: [{from: [{ipBlock: {cidr: 0.0.0.0/0}}]}]", true},
	} {
		clustertest.InBubble(t, test.name, func(t *testing.T) {
			t.Helper()
			w := newWorld()
			w.connectError = "No route to host"
			w.service.Spec.Ports[0].TargetPort = intstr.FromString("http")
			w.pod.Spec.Containers = []corev1.Container{{Ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 8080}}}}
			policy := &networkingv1.NetworkPolicy{ObjectMeta: w.service.ObjectMeta}
			c := w.start(t)
			err := yaml.UnmarshalStrict([]byte("{"+test.spec+"}"), &policy.Spec)
			if err := errors.Join(err, c.Client.Tracker().Add(policy)); err != nil {
				t.Fatal(err)
			}

			err = await(t, c.Env)

			probed := strings.Contains(fmt.Sprint(err), "is not reachable")
			if probed != test.wantProbe || !probed && err != nil {
				t.Errorf("got error %v, want a failed probe: %t", err, test.wantProbe)
			}
		})
	}
}

func TestAwaitEndsWhenANodeCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const backOff = 30 * time.Second
		behind, began := newWorld(), time.Now()
		behind.forwardsTo = nil
		c := behind.start(t)
		c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			if time.Since(began) < backOff {
				return behind.handle(ctx, n, cmd)
			}
			return newWorld().handle(ctx, n, cmd)
		}
		err := await(t, c.Env)
		if took := time.Since(began); err != nil || took < backOff || took > backOff+5*time.Second {
			t.Errorf("got error %v after %v, want none after %v", err, took, backOff)
		}
	})
}

// await repeats the check for up to a minute.
func await(t *testing.T, env *cluster.Env) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return wait.Until(ctx, wait.Steady(time.Second), NewCheck(clustertest.Connect(t, env)))
}
