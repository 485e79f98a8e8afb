// Command flanneld is a Flannel daemon for Kubernetes that supports only VXLAN and nftables.
// Upstream's command also links a cloud provider's SDK, which the Go module proxy does not serve.
// It accepts the flags that upstream's manifest uses.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/flannel-io/flannel/pkg/backend"
	_ "github.com/flannel-io/flannel/pkg/backend/vxlan"
	"github.com/flannel-io/flannel/pkg/ip"
	"github.com/flannel-io/flannel/pkg/ipmatch"
	"github.com/flannel-io/flannel/pkg/lease"
	"github.com/flannel-io/flannel/pkg/subnet"
	"github.com/flannel-io/flannel/pkg/subnet/kube"
	"github.com/flannel-io/flannel/pkg/trafficmngr/nftables"
	"github.com/flannel-io/flannel/pkg/version"
	"k8s.io/klog/v2"
)

const (
	// networkFile is the network configuration from the manifest's ConfigMap.
	networkFile = "/etc/kube-flannel/net-conf.json"
	// subnetFile publishes the node's subnets to other processes on the node.
	subnetFile = "/run/flannel/subnet.env"
	// annotations is the prefix of the node annotations through which daemons discover each other.
	annotations = "flannel.alpha.coreos.com"
	// retry is the interval between attempts to get the node's subnets.
	retry = 500 * time.Millisecond
)

func main() {
	masquerade := flag.Bool("ip-masq", false, "masquerade traffic that leaves the pod network")
	blackhole := flag.Bool("ip-blackhole-route", false, "drop traffic to unused addresses in the node's subnets")
	inKubernetes := flag.Bool("kube-subnet-mgr", false, "get subnets from the Kubernetes Node objects (required)")
	health := flag.Int("healthz-port", 0, "`port` for /healthz and /readyz; 0 to disable")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if !*inKubernetes {
		klog.Exit("--kube-subnet-mgr is required: only the Kubernetes subnet manager is supported")
	}
	d := &daemon{masquerade: *masquerade, blackhole: *blackhole}
	if *health > 0 {
		go func() { klog.Exit(d.serve(*health)) }()
	}
	if err := d.run(ctx); err != nil && ctx.Err() == nil {
		klog.Exit(err)
	}
}

type daemon struct {
	masquerade, blackhole bool

	ready atomic.Bool // the node has joined the network
}

// serve answers the kubelet's probes.
func (d *daemon) serve(port int) error {
	answers := http.NewServeMux()
	answers.HandleFunc("/healthz", func(http.ResponseWriter, *http.Request) {})
	answers.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !d.ready.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	server := http.Server{Addr: fmt.Sprint(":", port), Handler: answers, ReadHeaderTimeout: time.Second}
	return server.ListenAndServe()
}

// run joins the node to the network and watches other nodes until ctx is done. It leaves devices,
// routes and rules in place, so that running pods stay connected.
func (d *daemon) run(ctx context.Context) error {
	klog.Infof("flannel %s", version.Version)
	manager, err := kube.NewSubnetManager(ctx, "", "", annotations, networkFile, true)
	if err != nil {
		return err
	}
	config, err := manager.GetNetworkConfig(ctx)
	if err != nil {
		return err
	}
	if !config.EnableNFTables {
		return errors.New(networkFile + ": EnableNFTables must be true")
	}
	var running sync.WaitGroup
	network, err := register(ctx, manager, config, &running)
	if err != nil {
		return err
	}
	if err := d.setRules(ctx, config, network.Lease()); err != nil {
		return err
	}
	own := network.Lease()
	if err := manager.HandleSubnetFile(subnetFile, config, d.masquerade, own.Subnet, own.IPv6Subnet, network.MTU()); err != nil {
		return err
	}
	d.ready.Store(true)
	running.Go(func() { network.Run(ctx) })
	err = manager.CompleteLease(ctx, own, &running)
	running.Wait()
	return err
}

// register creates the node's tunnels, retrying until Kubernetes has assigned its subnets.
func register(ctx context.Context, manager subnet.Manager, config *subnet.Config, running *sync.WaitGroup) (backend.Network, error) {
	families, err := ipmatch.GetIPFamily(config.EnableIPv4, config.EnableIPv6)
	if err != nil {
		return nil, err
	}
	public, publicIPv6 := manager.GetStoredPublicIP(ctx)
	device, err := ipmatch.LookupExtIface(public, "", "", families, ipmatch.PublicIPOpts{PublicIP: public, PublicIPv6: publicIPv6})
	if err != nil {
		return nil, err
	}
	kind, err := backend.NewManager(ctx, manager, device).GetBackend(config.BackendType)
	if err != nil {
		return nil, err
	}
	for {
		network, err := kind.RegisterNetwork(ctx, running, config)
		if err == nil {
			return network, nil
		}
		klog.Warningf("node has not joined the network yet: %v", err)
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(retry):
		}
	}
}

// setRules installs the masquerade and forwarding rules and the blackhole routes.
func (d *daemon) setRules(ctx context.Context, config *subnet.Config, own *lease.Lease) error {
	rules := &nftables.NFTablesManager{}
	if err := rules.Init(ctx); err != nil {
		return err
	}
	if d.masquerade {
		err := rules.SetupAndEnsureMasqRules(ctx, config.Network, ip.IP4Net{}, ip.IP4Net{}, config.IPv6Network, ip.IP6Net{}, ip.IP6Net{}, own, 0, false)
		if err != nil {
			return err
		}
	}
	rules.SetupAndEnsureForwardRules(ctx, config.Network, config.IPv6Network, 0)
	if !d.blackhole {
		return nil
	}
	var err error
	if config.EnableIPv4 {
		err = ip.AddBlackholeV4Route(own.Subnet.ToIPNet())
	}
	if config.EnableIPv6 {
		err = errors.Join(err, ip.AddBlackholeV6Route(own.IPv6Subnet.ToIPNet()))
	}
	return err
}
