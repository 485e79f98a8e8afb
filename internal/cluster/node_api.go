package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/loadbalancer"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Member is a machine with its configuration.
type Member struct {
	provider.Node
	NodeConf nodespec.Node
}

// Members are a cluster's nodes, without its load balancer, each with its configuration;
// the addresses are in the order of the cluster's families.
func (m *Manager) Members(ctx context.Context, machines []provider.Node) ([]Member, error) {
	nodes := slices.DeleteFunc(slices.Clone(machines), IsLoadBalancer)
	all := make([]Member, len(nodes))
	group, ctx := errgroup.WithContext(ctx)
	for i, n := range nodes {
		group.Go(func() error {
			nodeConf, err := m.NodeConf(ctx, n)
			if err != nil {
				return err
			}
			n.Addrs = nodeConf.Addrs
			all[i] = Member{n, nodeConf}
			return nil
		})
	}
	return all, group.Wait()
}

// MachinesIn are the machines of members.
func MachinesIn(members []Member) []provider.Node {
	var nodes []provider.Node
	for _, n := range members {
		nodes = append(nodes, n.Node)
	}
	return nodes
}

// APIServersOf are where the control planes among members serve the API.
func APIServersOf(members []Member) []loadbalancer.Backend {
	var all []loadbalancer.Backend
	for _, n := range members {
		if IsControlPlane(n.Node) {
			all = append(all, loadbalancer.Backend{Name: n.Name, Addr: netip.AddrPortFrom(n.Addrs[0], nodespec.APIServerPort)})
		}
	}
	return all
}

// AddrsOf are the addresses of API servers, as nodes are told of them.
func AddrsOf(servers []loadbalancer.Backend) []string {
	var addrs []string
	for _, s := range servers {
		addrs = append(addrs, s.Addr.String())
	}
	return addrs
}

// TellAPIServers tells every node's proxy and the load balancer that these are the API
// servers, now and at later starts. Nobody is cut off: one that has gone from the list
// gets no new sessions.
func (m *Manager) TellAPIServers(ctx context.Context, members []Member, balancer []provider.Node, servers []loadbalancer.Backend) error {
	addrs := AddrsOf(servers)
	var group sync.WaitGroup // one that cannot be told does not keep the others from it
	errs := make([]error, len(members)+len(balancer))
	for i, n := range members {
		if !slices.Equal(n.NodeConf.APIServers, addrs) {
			group.Go(func() { errs[i] = m.tellNode(ctx, n, addrs) })
		}
	}
	for i, lb := range balancer {
		group.Go(func() { errs[len(members)+i] = m.tellBalancer(ctx, lb, servers) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// Unpaused refuses a change of the API servers while machines are paused: what runs in them
// cannot be told, and goes on with the old ones when it is resumed.
func Unpaused(cluster string, machines []provider.Node) error {
	paused := slices.DeleteFunc(slices.Clone(machines), func(n provider.Node) bool { return n.State != provider.StatePaused })
	if len(paused) == 0 {
		return nil
	}
	return UnfitError(fmt.Errorf("paused nodes cannot be told of the API servers: %s", strings.Join(NodeNames(paused), ", ")),
		"let them go on first: kluster resume %s", cluster)
}

// tellNode tells one node; one that does not run reads it when it starts. None is paused
// (see unpaused).
func (m *Manager) tellNode(ctx context.Context, n Member, servers []string) error {
	if n.State == provider.StateRunning {
		args := append([]string{nodespec.NodeBinary, "api-servers"}, servers...)
		if err := m.Provider.Exec(ctx, n.ID, provider.Command{Args: args}); err != nil {
			return fmt.Errorf("telling %s of the API servers: %w", n.Name, err)
		}
		return nil
	}
	nodeConf := n.NodeConf
	nodeConf.APIServers = servers
	return m.PutFiles(ctx, n.Node, nodespec.File{Path: nodespec.NodeFile, Mode: 0o644, Data: encode.Indented(nodeConf)})
}

// SendClientsTo has the load balancers lead to these API servers alone, now and at later starts.
// Sessions with others are cut.
func (m *Manager) SendClientsTo(ctx context.Context, balancers []provider.Node, servers []loadbalancer.Backend) error {
	for _, lb := range balancers {
		if err := m.tellBalancer(ctx, lb, servers, "cut"); err != nil {
			return err
		}
	}
	return nil
}

// tellBalancer tells the load balancer: its file, and what runs. For how see SettleBalancer.
func (m *Manager) tellBalancer(ctx context.Context, lb provider.Node, servers []loadbalancer.Backend, how ...string) error {
	kind := BalancerKind(lb)
	config, err := m.ReadFile(ctx, lb.ID, kind.File)
	if err != nil {
		return err
	}
	if config, err = kind.SetBackends(config, servers); err != nil {
		return err
	}
	if err := m.PutFiles(ctx, lb, nodespec.File{Path: kind.File, Mode: 0o644, Data: config}); err != nil {
		return err
	}
	return m.SettleBalancer(ctx, lb, how...)
}

// SettleBalancer makes the load balancer that runs do what its file says; with "cut" sessions end
// whose server is not in it.
func (m *Manager) SettleBalancer(ctx context.Context, lb provider.Node, how ...string) error {
	if lb.State != provider.StateRunning {
		return nil
	}
	args := append([]string{nodespec.NodeBinary, "balancer"}, how...)
	if err := m.Provider.Exec(ctx, lb.ID, provider.Command{Args: args}); err != nil {
		return fmt.Errorf("telling %s of the API servers: %w", lb.Name, err)
	}
	return nil
}

// PutFiles puts files into a node, running or not.
func (m *Manager) PutFiles(ctx context.Context, n provider.Node, files ...nodespec.File) error {
	archive, err := TarOf(files, time.Now())
	if err != nil {
		return fmt.Errorf("packing files of %s: %w", n.Name, err)
	}
	return m.Provider.CopyTo(ctx, n.ID, "/", archive)
}

// Balancers are the load balancers among machines that kluster configures.
func Balancers(machines []provider.Node) []provider.Node {
	return slices.DeleteFunc(slices.Clone(machines), func(n provider.Node) bool { return !IsLoadBalancer(n) || n.Service != "" })
}

// ErrNoAPI is a cluster none of whose API servers can be asked.
var ErrNoAPI = errors.New("no control plane of the cluster runs")

// OwnAPIServes asks a control plane's own API server, which is ready when its etcd, the
// only one that it asks, has a quorum.
func (m *Manager) OwnAPIServes(ctx context.Context, n provider.Node) error {
	ctx, cancel := context.WithTimeout(ctx, RequestTime)
	defer cancel()
	return m.Provider.Exec(ctx, n.ID, provider.Command{Args: []string{
		"kubectl", "--kubeconfig", AdminConf, "--server", "https://127.0.0.1:6443", "get", "--raw", "/readyz",
	}})
}
