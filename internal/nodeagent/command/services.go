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

	"github.com/kluster-project/kluster/internal/nodeagent/apiproxy"
	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/bootstrap"
	"github.com/kluster-project/kluster/internal/nodeagent/capwarn"
	"github.com/kluster-project/kluster/internal/nodeagent/deviceplugin"
	"github.com/kluster-project/kluster/internal/nodeagent/etcdgate"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/nodeagent/netpol"
	"github.com/kluster-project/kluster/internal/nodeagent/ocishim"
	"github.com/kluster-project/kluster/internal/nodeagent/podnet"
	"github.com/kluster-project/kluster/internal/nodeagent/servicelb"
	"github.com/kluster-project/kluster/internal/nodeagent/store"
	"github.com/kluster-project/kluster/internal/nodeagent/timerslack"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// clusterCA is kubeadm's path for the CA that signs the API server certificates.
const clusterCA = "/etc/kubernetes/pki/ca.crt"

// runStore links the preloaded images into the runtime's image store before the runtime starts.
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

// runDaemon runs the API proxy and the node's background jobs until ctx is done. It returns immediately
// on a node that belongs to no cluster.
func runDaemon(ctx context.Context, log *slog.Logger, node nodespec.Node) error {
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
	// To save memory, these tasks share the proxy's process, which runs on every node.
	background := &jobs{log: log}
	defer background.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	startJobs(ctx, background, node)
	release := holdAPIClients(ctx, node, log)
	defer release(context.WithoutCancel(ctx))
	notifyReady(ctx, log)
	return apiproxy.Serve(ctx, apiproxy.Config{
		Servers: node.APIServers, Own: ownServer(node), Changes: changes, CAFile: clusterCA,
		Ready: release, Timing: apiproxy.DefaultTiming, Log: log,
	}, listeners)
}

func startJobs(ctx context.Context, j *jobs, node nodespec.Node) {
	j.start(ctx, "warn about capabilities", infallible(func(ctx context.Context) { warnAboutCapabilities(ctx, j.log, node) }))
	j.start(ctx, "stay connected", infallible(func(ctx context.Context) { boot.KeepConnected(ctx, machineOf(node, j.log)) }))
	j.start(ctx, "keep the certificate", infallible(func(ctx context.Context) { boot.KeepCertificate(ctx, machineOf(node, j.log)) }))
	j.start(ctx, "resolve "+nodespec.HostName, func(ctx context.Context) error { return resolveHostName(ctx, node) })
	j.start(ctx, "record history", func(ctx context.Context) error { return recordHistory(ctx, j, node) })
	if !node.KubeadmDefaults {
		j.start(ctx, "raise timer slack", timerslack.Node.Keep)
		gateEtcd(ctx, j, node)
	}
}

// warnAboutCapabilities posts an Event for each pod that requests a capability that the node lacks.
func warnAboutCapabilities(ctx context.Context, log *slog.Logger, node nodespec.Node) {
	client, err := kube.Client(ctx, nodespec.KubeletConf, corev1.SchemeGroupVersion, log)
	if err != nil {
		return
	}
	warner := capwarn.Warner{
		Node: node.Name, Missing: ocishim.MissingCapabilities(), Log: log,
		Pods: podsOf(client, node),
		Post: func(ctx context.Context, event *corev1.Event) error {
			return client.Post().Namespace(event.Namespace).Resource("events").Body(event).Do(ctx).Error()
		},
	}
	warner.Run(ctx)
}

func podsOf(client cache.Getter, node nodespec.Node) cache.ListerWatcher {
	return cache.NewListWatchFromClient(client, "pods", "", fields.OneTermEqualSelector("spec.nodeName", node.Name))
}

// holdAPIClients delays connections to this node's API server until release is called. If the
// connections cannot be delayed, the node still starts, but more slowly.
//
// Connections are only delayed on the first boot. On later boots, the kubelet queries the API for
// the volumes of its existing pods before it starts any pod, even the API server. A delayed
// connection would block that query, whereas a refused one makes the kubelet skip it.
func holdAPIClients(ctx context.Context, node nodespec.Node, log *slog.Logger) (release func(context.Context)) {
	addr, err := netip.ParseAddrPort(ownServer(node))
	if err != nil || node.KubeadmDefaults || !bootstrap.Pending("") {
		return func(context.Context) {}
	}
	stopHolding, err := apiproxy.Hold(ctx, addr)
	if err != nil {
		log.Error("cannot hold client connections until the API server is ready", "error", err)
		return func(context.Context) {}
	}
	return func(ctx context.Context) {
		if err := stopHolding(ctx); err != nil {
			log.Error("cannot remove the iptables rule that held API clients; the leftover rule is harmless", "error", err)
		}
	}
}

// gateEtcd must run before the kubelet starts. If it fails, the cluster still starts, but more slowly.
func gateEtcd(ctx context.Context, j *jobs, node nodespec.Node) {
	if len(node.APIServers) < 2 || !etcdgate.IsNeeded(ctx) {
		return
	}
	if err := etcdgate.Close(ctx); err != nil {
		j.log.Error("cannot refuse etcd's peers until it has started", "error", err)
		return
	}
	j.start(ctx, "admit etcd's peers", etcdgate.Open)
}

// ownServer returns the address of the API server on this node, or "".
func ownServer(node nodespec.Node) string {
	for _, server := range node.APIServers {
		if addr, err := netip.ParseAddrPort(server); err == nil && slices.Contains(node.Addrs, addr.Addr()) {
			return server
		}
	}
	return ""
}

// nearServer returns the node's own API server. If the node has none, it picks a server by hashing
// the node name. It returns the zero value if there are no servers.
func nearServer(node nodespec.Node) netip.AddrPort {
	server := ownServer(node)
	if n := len(node.APIServers); server == "" && n > 0 {
		server = node.APIServers[crc32.ChecksumIEEE([]byte(node.Name))%uint32(n)]
	}
	addr, _ := netip.ParseAddrPort(server)
	return addr
}

// runNetwork runs the default pod network and its NetworkPolicy enforcement, unless the cluster
// uses another CNI. On control planes it also serves LoadBalancer Services. It returns nil
// immediately if the node needs neither service.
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
	// Report readiness now to avoid a deadlock: the goroutines wait for the kubelet, and systemd
	// may not start the kubelet until this service is ready.
	notifyReady(ctx, log)
	return group.Wait()
}

// runPodNetwork runs the default pod network and enforces network policies on this node. It returns
// nil if ctx is canceled while it is still waiting to connect to the cluster.
func runPodNetwork(ctx context.Context, log *slog.Logger, node nodespec.Node, gate *netpol.Gate) error {
	route, err := hostnet.DefaultRoute()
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
		Kubeconfig: nodespec.AdminConf, Addrs: node.BalancerAddrs, Yields: node.BalancerYields, Log: log,
		Turn:    max(0, slices.Index(node.APIServers, ownServer(node))),
		Cluster: servicelb.Kubectl{Kubeconfig: nodespec.AdminConf, Manifests: nodespec.BalancerManifests},
	}
}

func runDevices(ctx context.Context, _ *slog.Logger) error {
	return deviceplugin.Serve(ctx, nodespec.DevicesFile, deviceplugin.RegistryDir)
}
