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

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/loadbalancer"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

const (
	// portTime bounds the add of a port, and portPoll is how often it is looked whether it
	// answers.
	portTime = 2 * time.Minute
	portPoll = 50 * time.Millisecond
)

// AddPorts leads further ports of the host to the Services of a cluster that runs, and
// returns when they answer. If one cannot, none is added.
func (m *Manager) AddPorts(ctx context.Context, name string, ports []config.PortMapping) (added []Info, err error) {
	if m.HostCluster() != nil {
		return nil, cluster.UnfitError(errors.New("nodes that are pods cannot have ports of this machine"), "kubectl port-forward reaches Services")
	}
	machines, err := m.Existing(ctx, name)
	if err != nil {
		return nil, err
	}
	a, err := m.newPortAddition(ctx, machines)
	if err != nil {
		return nil, err
	}
	ports = a.withAddresses(ports)
	if err := cluster.CheckBalancerPorts(ctx, ports); err != nil {
		return nil, err
	}
	longest := portTime * time.Duration(len(ports))
	ctx, cancel := context.WithTimeoutCause(ctx, longest, fmt.Errorf("not done within %v", longest))
	defer cancel()
	ctx, unlock, err := m.Lock(ctx, cluster.PortWork, name, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := m.clearPorts(ctx, name); err != nil {
		return nil, err
	}
	id := rand.Text()
	a.labels[cluster.PortLabel] = id
	for _, p := range ports {
		one, err := a.add(ctx, p)
		if err != nil {
			clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTime)
			defer cancel()
			return nil, errors.Join(err, m.Provider.Remove(clean, provider.Selector{nodespec.LabelCluster: name, cluster.PortLabel: id}))
		}
		added = append(added, one...)
	}
	for _, note := range cluster.Exposed(config.Networking{LoadBalancerPorts: ports}) {
		m.Reporter.Note("%s", note)
	}
	return added, nil
}

// clearPorts removes what an add that was killed has left.
func (m *Manager) clearPorts(ctx context.Context, name string) error {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: name, cluster.PortLabel: ""})
	for _, n := range nodes {
		if n.State == provider.StateCreated {
			err = errors.Join(err, m.removePort(ctx, name, n.Name))
		}
	}
	return err
}

func (m *Manager) removePort(ctx context.Context, name, machine string) error {
	return m.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: name, cluster.PortLabel: "", nodespec.LabelNode: machine})
}

// portAddition adds ports to a cluster.
type portAddition struct {
	m        *Manager
	like     provider.Node // a control plane
	nodeConf nodespec.Node
	network  string
	labels   map[string]string
}

// newPortAddition checks that the cluster can take ports.
func (m *Manager) newPortAddition(ctx context.Context, machines []provider.Node) (*portAddition, error) {
	clusterName := machines[0].Labels[nodespec.LabelCluster]
	made, err := m.IsMade(ctx, machines)
	if err != nil {
		return nil, err
	}
	if !made {
		return nil, cluster.UnfitError(fmt.Errorf("cluster %q is not complete", clusterName), "wait until its create has ended, or delete it")
	}
	i := slices.IndexFunc(machines, func(n provider.Node) bool { return cluster.IsControlPlane(n) && n.State == provider.StateRunning })
	if i < 0 {
		return nil, cluster.UnfitError(cluster.ErrNoAPI, "start the cluster first: kluster start %s", clusterName)
	}
	a := &portAddition{m: m, like: machines[i], network: cluster.NetworkOf(machines), labels: cluster.LabelsOfCreate(machines[i])}
	a.labels[nodespec.LabelRole] = string(nodespec.RolePort)
	if a.nodeConf, err = m.NodeConf(ctx, a.like); err != nil {
		return nil, err
	}
	if len(a.nodeConf.BalancerAddrs) == 0 {
		return nil, &cluster.InputError{Err: fmt.Errorf("cluster %q gives its Services no addresses that a port could lead to (networking.loadBalancer is none)", clusterName)}
	}
	return a, nil
}

// has reports whether pods have addresses of a family.
func (a *portAddition) has(family func(netip.Addr) bool) bool {
	return slices.ContainsFunc(a.nodeConf.PodSubnets, func(p netip.Prefix) bool { return family(p.Addr()) })
}

// withAddresses gives ports without an address of the host its loopback address.
func (a *portAddition) withAddresses(ports []config.PortMapping) []config.PortMapping {
	loopback := "127.0.0.1"
	if !a.has(netip.Addr.Is4) {
		loopback = "::1"
	}
	ports = slices.Clone(ports)
	for i := range ports {
		if ports[i].ListenAddress == "" {
			ports[i].ListenAddress = loopback
		}
	}
	return ports
}

// add makes the machine of one port, and returns when that answers.
func (a *portAddition) add(ctx context.Context, p config.PortMapping) (added []Info, err error) {
	name := a.labels[nodespec.LabelCluster]
	labels := maps.Clone(a.labels)
	if labels[nodespec.LabelNode], err = a.m.portName(ctx, name); err != nil {
		return nil, err
	}
	step := a.m.Reporter.Step(fmt.Sprintf("port %d", p.ContainerPort), 0)
	defer func() { step.End(err) }()
	cfg := loadbalancer.Config{IPv6: a.has(netip.Addr.Is6), Services: []loadbalancer.Service{{
		Listen: nodespec.FirstServicePort, Port: p.ContainerPort, Addrs: cluster.FirstAddrs(a.nodeConf.BalancerAddrs),
	}}}
	var node provider.Node
	undo := func(ctx context.Context) error { return a.m.removePort(ctx, name, labels[nodespec.LabelNode]) }
	err = cluster.OnFreePorts(ctx, p.HostPort == 0, undo, func(ctx context.Context) error {
		ports, err := a.m.HostPorts(ctx, []config.PortMapping{p})
		if err != nil {
			return err
		}
		ports[0].NodePort = nodespec.FirstServicePort
		if node, err = a.m.Provider.CreateNode(ctx, cluster.BalancerSpec(labels, a.network, a.like.Image, ports)); err != nil {
			return err
		}
		files, err := cluster.BalancerFiles(node, cfg)
		if err != nil {
			return err
		}
		if err := a.m.PutFiles(ctx, node, files...); err != nil {
			return err
		}
		return a.m.Provider.StartNode(ctx, node.ID)
	})
	if err != nil {
		return nil, err
	}
	if err := a.m.awaitPort(ctx, node); err != nil {
		return nil, err
	}
	return a.m.portsOf(ctx, node)
}

// portName is a name for one more machine. The lock keeps others from taking it.
func (m *Manager) portName(ctx context.Context, clusterName string) (string, error) {
	nodes, err := m.PortMachines(ctx, clusterName)
	names := cluster.NodeNames(nodes)
	for i := 1; ; i++ {
		if name := fmt.Sprintf("%s-port-%d", clusterName, i); !slices.Contains(names, name) {
			return name, err
		}
	}
}

// awaitPort returns when haproxy listens.
func (m *Manager) awaitPort(ctx context.Context, n provider.Node) error {
	connect := provider.Command{Args: []string{"bash", "-c", fmt.Sprintf("</dev/tcp/127.0.0.1/%d", nodespec.FirstServicePort)}}
	for {
		err := m.Provider.Exec(ctx, n.ID, connect)
		if err == nil {
			return nil
		}
		if !wait.For(ctx, portPoll) {
			return fmt.Errorf("waiting for %s: %w: %w", n.Name, context.Cause(ctx), err)
		}
	}
}

// RemovePorts takes ports of the host from a cluster again, and names them. One without an
// address is all of that number. Those of a create cannot go; then none does.
func (m *Manager) RemovePorts(ctx context.Context, name string, ports []netip.AddrPort) ([]string, error) {
	have, err := m.Ports(ctx, name)
	if err != nil {
		return nil, err
	}
	going, err := portsNamed(have, ports)
	if err != nil {
		return nil, err
	}
	machines, err := m.Existing(ctx, name)
	if err != nil {
		return nil, err
	}
	ctx, unlock, err := m.Lock(ctx, cluster.PortWork, name, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	var gone []string
	for _, p := range going {
		if err := m.removePort(ctx, name, p.machine); err != nil {
			return gone, err
		}
		gone = append(gone, p.Name())
	}
	return gone, nil
}

// portsNamed are those that can be removed among the ports of a cluster.
func portsNamed(have []Info, wanted []netip.AddrPort) ([]Info, error) {
	var names []string
	for _, p := range have {
		names = append(names, p.Name())
	}
	var going []Info
	for _, w := range wanted {
		found := slices.DeleteFunc(slices.Clone(have), func(p Info) bool {
			return p.HostPort != int(w.Port()) || w.Addr().IsValid() && p.Address != w.Addr().String()
		})
		if len(found) == 0 {
			return nil, failure.New(fmt.Sprintf("no port %d of the host leads to this cluster", w.Port()),
				failure.Hint("there is: %s", cmp.Or(strings.Join(names, ", "), "none")), failure.Exit(failure.CodeUsage))
		}
		for _, p := range found {
			if !p.Removable {
				return nil, failure.New(fmt.Sprintf("port %s is of the cluster's create, and stays as long as the cluster; nothing was removed", p.Name()),
					failure.Hint("the load balancer has it, whose ports were settled when it was made"), failure.Exit(failure.CodeUsage))
			}
			if !slices.Contains(going, p) {
				going = append(going, p)
			}
		}
	}
	return going, nil
}
