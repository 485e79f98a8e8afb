package hostport

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	// portTimeout is the timeout for adding one port. portPoll is the interval between readiness
	// checks.
	portTimeout = 2 * time.Minute
	portPoll    = 50 * time.Millisecond
)

// Add forwards additional host ports to the Services of a running cluster and waits until they
// accept connections. If any port fails, none is added. A port that already forwards as requested is kept.
func Add(ctx context.Context, env *cluster.Env, name string, ports []clusterconfig.ServicePort) (added []Info, err error) {
	if env.HostCluster() != nil {
		return nil, cluster.PreconditionError(errors.New("host ports are not supported when nodes run as pods"), "use kubectl port-forward to reach Services")
	}
	if err := change.Recover(ctx, env, changespec.Port, name); err != nil {
		return nil, err
	}
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	a, err := newPortAddition(ctx, c)
	if err != nil {
		return nil, err
	}
	timeout := portTimeout * time.Duration(len(ports))
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %v", timeout))
	defer cancel()
	if added, ports, err = a.splitExisting(ctx, ports); err != nil {
		return nil, err
	}
	mappings := a.withAddresses(ports)
	if err := hostcheck.LowPorts(ctx, env.Provider, mappings); err != nil {
		return nil, err
	}
	if err := hostcheck.BalancerPorts(ctx, mappings); err != nil {
		return nil, err
	}
	ctx, unlock, err := clusterlock.Acquire(ctx, env, changespec.Port, name, c.Machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := clearPorts(ctx, env, name); err != nil {
		return nil, err
	}
	id := rand.Text()
	a.labels[cluster.PortLabel] = id
	for i, p := range ports {
		p.PortMapping = mappings[i]
		one, err := a.add(ctx, p)
		if err != nil {
			clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
			defer cancel()
			return nil, errors.Join(err, env.Provider.Remove(clean, provider.Selector{nodespec.LabelCluster: name, cluster.PortLabel: id}))
		}
		added = append(added, one...)
	}
	for _, note := range hostcheck.Exposed(clusterconfig.Networking{LoadBalancerPorts: mappings}) {
		env.Reporter.Note("%s", note)
	}
	findServices(ctx, c, added)
	return added, nil
}

// clearPorts removes the containers left behind by a process that was killed during Add.
func clearPorts(ctx context.Context, env *cluster.Env, name string) error {
	nodes, err := env.Select(ctx, provider.Selector{nodespec.LabelCluster: name, cluster.PortLabel: ""})
	for _, n := range nodes {
		if n.State == provider.StateCreated {
			err = errors.Join(err, removePort(ctx, env, name, n.Name))
		}
	}
	return err
}

func removePort(ctx context.Context, env *cluster.Env, name, machine string) error {
	return env.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: name, cluster.PortLabel: "", nodespec.LabelNode: machine})
}

type portAddition struct {
	*cluster.Cluster
	template cluster.Node // a running control plane, used as a template
	nodeConf nodespec.Node
	network  string
	labels   map[string]string
}

// newPortAddition checks that ports can be added to the cluster.
func newPortAddition(ctx context.Context, c *cluster.Cluster) (*portAddition, error) {
	created, err := clusterstate.IsMade(ctx, c.Provider, c.Machines)
	if err != nil {
		return nil, err
	}
	if !created {
		return nil, cluster.PreconditionError(fmt.Errorf("cluster %q has not been fully created", c.Name), "wait for kluster create to finish, or delete the cluster")
	}
	i := slices.IndexFunc(c.Machines, servesAPI)
	if i < 0 {
		return nil, cluster.PreconditionError(apiservers.ErrNoAPI, "start the cluster first: kluster start %s", c.Name)
	}
	a := &portAddition{Cluster: c, template: c.Machines[i], network: cluster.NetworkOf(c.Machines), labels: cluster.LabelsOfCreate(c.Machines[i])}
	a.labels[nodespec.LabelRole] = string(nodespec.RolePort)
	if a.nodeConf, err = a.template.Config(ctx); err != nil {
		return nil, err
	}
	if len(a.nodeConf.BalancerAddrs) == 0 {
		return nil, &cluster.InputError{Err: fmt.Errorf("cannot forward ports to cluster %q: its Services have no load balancer addresses (networking.loadBalancer is none)", c.Name)}
	}
	return a, nil
}

// hasFamily reports whether the cluster has a pod subnet of the given IP family.
func (a *portAddition) hasFamily(family func(netip.Addr) bool) bool {
	return slices.ContainsFunc(a.nodeConf.PodSubnets, func(p netip.Prefix) bool { return family(p.Addr()) })
}

// withAddresses defaults each port's listen address to loopback.
func (a *portAddition) withAddresses(ports []clusterconfig.ServicePort) []clusterconfig.PortMapping {
	loopback := "127.0.0.1"
	if !a.hasFamily(netip.Addr.Is4) {
		loopback = "::1"
	}
	var mappings []clusterconfig.PortMapping
	for _, p := range ports {
		p.ListenAddress = cmp.Or(p.ListenAddress, loopback)
		mappings = append(mappings, p.PortMapping)
	}
	return mappings
}

// add creates the container for one port and waits until it accepts connections.
func (a *portAddition) add(ctx context.Context, p clusterconfig.ServicePort) (added []Info, err error) {
	name := a.labels[nodespec.LabelCluster]
	labels := maps.Clone(a.labels)
	if labels[nodespec.LabelNode], err = portName(ctx, a.Env, name); err != nil {
		return nil, err
	}
	step := a.Reporter.Step(fmt.Sprintf("Forwarding to Service port %d", p.ContainerPort), 0)
	defer func() { step.End(err) }()
	if p.Service.Name != "" {
		labels[serviceLabel] = p.Service.String()
	}
	addrs, err := a.targetOf(ctx, p)
	if err != nil {
		return nil, err
	}
	cfg := loadbalancer.Config{IPv6: a.hasFamily(netip.Addr.Is6), Services: []loadbalancer.Service{{
		Listen: nodespec.FirstServicePort, Port: p.ContainerPort, Addrs: addrs,
	}}}
	var node cluster.Node
	undo := func(ctx context.Context) error { return removePort(ctx, a.Env, name, labels[nodespec.LabelNode]) }
	err = hostcheck.OnFreePorts(ctx, p.HostPort == 0, undo, func(ctx context.Context) error {
		ports, err := hostcheck.HostPorts(ctx, a.Provider, []clusterconfig.PortMapping{p.PortMapping})
		if err != nil {
			return err
		}
		ports[0].NodePort = nodespec.FirstServicePort
		if node, err = a.CreateNode(ctx, apiservers.BalancerSpec(labels, a.network, a.template.Image, ports)); err != nil {
			return err
		}
		files, err := apiservers.BalancerFiles(node, cfg)
		if err != nil {
			return err
		}
		if err := node.PutFiles(ctx, files...); err != nil {
			return err
		}
		return a.Provider.StartNode(ctx, node.ID)
	})
	if err != nil {
		return nil, err
	}
	if err := awaitPort(ctx, node); err != nil {
		return nil, err
	}
	return portsOf(ctx, node)
}

// portName returns an unused name for a port container. The caller must hold the cluster lock.
func portName(ctx context.Context, env *cluster.Env, clusterName string) (string, error) {
	nodes, err := cluster.PortMachines(ctx, env, clusterName)
	names := cluster.NodeNames(nodes)
	for i := 1; ; i++ {
		if name := fmt.Sprintf("%s-port-%d", clusterName, i); !slices.Contains(names, name) {
			return name, err
		}
	}
}

// awaitPort waits until haproxy is listening.
func awaitPort(ctx context.Context, n cluster.Node) error {
	connect := provider.Command{Args: []string{"bash", "-c", fmt.Sprintf("</dev/tcp/127.0.0.1/%d", nodespec.FirstServicePort)}}
	connects := func(ctx context.Context) error { return n.Exec(ctx, connect) }
	if err := wait.Until(ctx, wait.Steady(portPoll), connects); err != nil {
		return fmt.Errorf("waiting for %s: %w: %w", n.Name, context.Cause(ctx), err)
	}
	return nil
}

// Remove removes host ports from a cluster and returns their names. A port without an address
// matches every address. Ports published at cluster creation cannot be removed. If any such port is
// requested, Remove fails without removing anything.
func Remove(ctx context.Context, env *cluster.Env, name string, ports []netip.AddrPort) ([]string, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	have, err := configured(ctx, env, name, c.Machines)
	if err != nil {
		return nil, err
	}
	selected, err := portsNamed(have, ports)
	if err != nil {
		return nil, err
	}
	ctx, unlock, err := clusterlock.Acquire(ctx, env, changespec.Port, name, c.Machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	var gone []string
	for _, p := range selected {
		if err := removePort(ctx, env, name, p.container); err != nil {
			return gone, err
		}
		gone = append(gone, p.Name())
	}
	return gone, nil
}

// portsNamed looks up the requested ports. It fails if any of them is missing or cannot be removed.
func portsNamed(have []Info, wanted []netip.AddrPort) ([]Info, error) {
	var names []string
	for _, p := range have {
		names = append(names, p.Name())
	}
	var selected []Info
	for _, w := range wanted {
		found := slices.DeleteFunc(slices.Clone(have), func(p Info) bool {
			return p.HostPort != int(w.Port()) || w.Addr().IsValid() && p.Address != w.Addr().String()
		})
		if len(found) == 0 {
			return nil, failure.New(fmt.Sprintf("host port %d is not forwarded to this cluster", w.Port()),
				failure.Hint("forwarded ports: %s", cmp.Or(strings.Join(names, ", "), "none")), failure.Exit(failure.CodeUsage))
		}
		for _, p := range found {
			if !p.Removable {
				return nil, failure.New(fmt.Sprintf("cannot remove port %s: it was published when the cluster was created; nothing was removed", p.Name()),
					failure.Hint("recreate the cluster without this port; the load balancer's ports cannot be changed"), failure.Exit(failure.CodeUsage))
			}
			if !slices.ContainsFunc(selected, func(s Info) bool { return s.Name() == p.Name() }) {
				selected = append(selected, p)
			}
		}
	}
	return selected, nil
}
