package command

import (
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/nodeagent/apiproxy"
	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/bootstrap"
	"github.com/kluster-project/kluster/internal/nodeagent/capwarn"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/nodeagent/netpol"
	"github.com/kluster-project/kluster/internal/nodeagent/ocishim"
	"github.com/kluster-project/kluster/internal/nodeagent/podnet"
	"github.com/kluster-project/kluster/internal/nodeagent/servicelb"
	"github.com/kluster-project/kluster/internal/nodeagent/store"
	"github.com/kluster-project/kluster/internal/nodeagent/timerslack"
	"github.com/kluster-project/kluster/internal/nodespec"
)

// clusterCA signs the API servers' certificates; kubeadm's path.
const clusterCA = "/etc/kubernetes/pki/ca.crt"

// runStore runs before the container runtime.
func runStore(ctx context.Context, log *slog.Logger, args []string) error {
	if len(args) == 1 {
		return linkStore(ctx, log, nodespec.Node{Runtime: args[0]})
	}
	return onNode(linkStore)(ctx, log, args)
}

func linkStore(ctx context.Context, log *slog.Logger, node nodespec.Node) error {
	runtime, err := cri.Get(node.Runtime)
	if err != nil {
		return err
	}
	return store.Link(ctx, runtime.Store, store.Source("/", runtime), runtime.StateDir, log)
}

// runAPIProxy serves until it is told to stop. A machine of no cluster has
// nothing to proxy to.
func runAPIProxy(ctx context.Context, log *slog.Logger, node nodespec.Node) error {
	if len(node.APIServers) == 0 {
		notifyReady(ctx, log)
		return nil
	}
	changes := apiServerChanges(ctx, log, func() ([]string, error) {
		node, err := boot.ReadNode("")
		return node.APIServers, err
	})
	port := strconv.Itoa(nodespec.APIPort)
	listeners, err := apiproxy.Listen(ctx, []string{net.JoinHostPort("127.0.0.1", port), net.JoinHostPort("::1", port)})
	if err != nil {
		return err
	}
	// Every node runs this service, and another one would take memory.
	go warnOfCapabilities(ctx, log, node)
	go keepTimerSlack(ctx, log, node)
	release := holdAPIClients(ctx, node, log)
	defer release(context.WithoutCancel(ctx))
	notifyReady(ctx, log)
	return apiproxy.Serve(ctx, apiproxy.Config{
		Servers: node.APIServers, Own: ownServer(node), Changes: changes, CAFile: clusterCA,
		Ready: release, Timing: apiproxy.DefaultTiming, Log: log,
	}, listeners)
}

func keepTimerSlack(ctx context.Context, log *slog.Logger, node nodespec.Node) {
	if node.KubeadmDefaults {
		return
	}
	if err := timerslack.Node.Keep(ctx); err != nil {
		log.Warn("the idle node uses more CPU time", "error", err)
	}
}

// warnOfCapabilities returns when ctx ends.
func warnOfCapabilities(ctx context.Context, log *slog.Logger, node nodespec.Node) {
	client, err := kube.Client(ctx, nodespec.KubeletConf, corev1.SchemeGroupVersion, log)
	if err != nil {
		return
	}
	warner := capwarn.Warner{
		Node: node.Name, Missing: ocishim.MissingCapabilities(), Log: log,
		Pods: cache.NewListWatchFromClient(client, "pods", "", fields.OneTermEqualSelector("spec.nodeName", node.Name)),
		Post: func(ctx context.Context, event *corev1.Event) error {
			return client.Post().Namespace(event.Namespace).Resource("events").Body(event).Do(ctx).Error()
		},
	}
	warner.Run(ctx)
}

// holdAPIClients keeps the clients of this node's own API server, if it has yet to get one,
// from connecting until release is called. Where that cannot be, the node only takes longer to
// start. At later starts they must be turned away: a kubelet that had pods asks the API about
// their volumes before it starts any, its API server among them, and goes on without an answer
// only if it is refused one.
func holdAPIClients(ctx context.Context, node nodespec.Node, log *slog.Logger) (release func(context.Context)) {
	addr, err := netip.ParseAddrPort(ownServer(node))
	if err != nil || node.KubeadmDefaults || !bootstrap.Pending("") {
		return func(context.Context) {}
	}
	letGo, err := apiproxy.Hold(ctx, addr)
	if err != nil {
		log.Error("clients of the API server are not held until it is ready", "error", err)
		return func(context.Context) {}
	}
	return func(ctx context.Context) {
		if err := letGo(ctx); err != nil {
			log.Error("a rule for clients of the API server is left, and does nothing", "error", err)
		}
	}
}

// ownServer is the API server that has one of the node's addresses, or "".
func ownServer(node nodespec.Node) string {
	for _, server := range node.APIServers {
		host, _, err := net.SplitHostPort(server)
		if err != nil {
			continue
		}
		if addr, err := netip.ParseAddr(host); err == nil && slices.Contains(node.Addrs, addr) {
			return server
		}
	}
	return ""
}

// nearServer is the node's own API server, else one of the others, not the same for
// every node; the zero value if there is none.
func nearServer(node nodespec.Node) netip.AddrPort {
	server := ownServer(node)
	if n := len(node.APIServers); server == "" && n > 0 {
		server = node.APIServers[crc32.ChecksumIEEE([]byte(node.Name))%uint32(n)]
	}
	addr, err := netip.ParseAddrPort(server)
	if err != nil {
		return netip.AddrPort{}
	}
	return addr
}

// runNetwork is what a node does for the cluster's networks beside kube-proxy: the
// default pod network with its policies, where there is no other, and on control
// planes what serves Services of type LoadBalancer. Where there is neither, it ends at
// once, well.
func runNetwork(ctx context.Context, log *slog.Logger, node nodespec.Node) error {
	group, ctx := errgroup.WithContext(ctx)
	if node.CNI == nodespec.OwnNetwork {
		gate, err := netpol.NewGate(nodespec.PolicySocket, nodespec.PolicyMark, log)
		if err != nil {
			return err
		}
		group.Go(func() error { return runPodNetwork(ctx, log, node, gate) })
	}
	if node.Role == nodespec.RoleControlPlane {
		group.Go(func() error { return serviceBalancer(log, node).Run(ctx) })
	}
	// The service is up while it waits: the kubelet, which may come later in
	// the boot, is what brings what it waits for.
	notifyReady(ctx, log)
	return group.Wait()
}

// runPodNetwork is the default pod network, and holds the cluster's network policies on this
// node. Stopped before there is a cluster, it has nothing to say.
func runPodNetwork(ctx context.Context, log *slog.Logger, node nodespec.Node, gate *netpol.Gate) error {
	route, err := hostnet.DefaultRoute("")
	if err != nil && !errors.Is(err, hostnet.ErrNoDefaultRoute) {
		return err
	}
	client, err := kube.Client(ctx, nodespec.KubeletConf, corev1.SchemeGroupVersion, log)
	if err != nil {
		return nil
	}
	policies, err := netpol.Connect(ctx, nodespec.KubeletConf, node.Name, gate, log)
	if err != nil {
		return nil
	}
	network := &podnet.Service{
		Name: node.Name, Pods: node.PodSubnets, Services: node.ServiceSubnets,
		Self:  cache.NewListWatchFromClient(client, "nodes", "", fields.OneTermEqualSelector("metadata.name", node.Name)),
		Nodes: cache.NewFilteredListWatchFromClient(client, "nodes", "", func(o *metav1.ListOptions) { o.LabelSelector = nodespec.RealNodes }),
		Host:  podnet.LinuxHost{NetworkFile: nodespec.NetworkFile, MTU: route.MTU}, Log: log,
	}
	if !node.KubeadmDefaults {
		network.API = nearServer(node)
	}
	if exists(nodespec.NetworkFile) != nil {
		network.Prepare(ctx)
	}
	var running sync.WaitGroup
	running.Go(func() { network.Run(ctx) })
	running.Go(func() { policies.Run(ctx) })
	running.Wait()
	return nil
}

func serviceBalancer(log *slog.Logger, node nodespec.Node) *servicelb.Service {
	return &servicelb.Service{
		Made:       func(ctx context.Context) error { return bootstrap.Wait(ctx, "") },
		Kubeconfig: nodespec.AdminConf, Addrs: node.BalancerAddrs, Log: log,
		Turn:    max(0, slices.Index(node.APIServers, ownServer(node))),
		Cluster: servicelb.Kubectl{Kubeconfig: nodespec.AdminConf, Manifests: nodespec.BalancerManifests},
	}
}
