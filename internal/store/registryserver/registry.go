// Package registryserver manages the registries that all clusters share: a local registry and
// pull-through caches. The host and the nodes reach the local registry under the same name. Each
// registry is a separate container that runs the distribution registry from a node image.
// Registries outlive clusters and are attached to the network of every cluster that uses them.
package registryserver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Servers manages the registries of one provider.
type Servers struct {
	provider provider.Provider
	reporter status.Reporter
}

// New returns a manager for the registry containers that run on provider p.
func New(p provider.Provider, r status.Reporter) *Servers { return &Servers{provider: p, reporter: r} }

// CheckConflicts returns an error if any of the registries already exists with other settings.
func (m *Servers) CheckConflicts(ctx context.Context, specs []Spec) error {
	for _, s := range specs {
		if _, err := m.find(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return nil
}

// ensureTries limits Ensure's attempts. It retries if another process creates the registry and then
// removes it again.
const ensureTries = 3

// Ensure creates and starts a registry if needed, and waits until it responds. The image function
// returns the node image to use, and is called only if the registry must be created. On failure,
// Ensure removes a registry that it created, unless other processes may already be using it.
func (m *Servers) Ensure(ctx context.Context, s Spec, image func(context.Context) (string, error)) error {
	for try := 1; ; try++ {
		created, err := m.ensure(ctx, s, image)
		// Retry if the container has disappeared: another process created it, then failed or was
		// interrupted, and removed it again.
		taken := !created && errors.Is(err, provider.ErrNotFound)
		if !taken || try == ensureTries || ctx.Err() != nil {
			return err
		}
	}
}

// ensure makes one attempt, and reports whether it created the container.
func (m *Servers) ensure(ctx context.Context, s Spec, image func(context.Context) (string, error)) (created bool, err error) {
	node, err := m.find(ctx, s)
	if err != nil {
		return false, fmt.Errorf("%s: %w", s, err)
	}
	if node == nil {
		if node, created, err = m.create(ctx, s, image); err != nil {
			return true, fmt.Errorf("creating the %s: %w", s, err)
		}
	}
	if err = m.start(ctx, *node, s); err == nil {
		if created {
			m.checkUpstream(ctx, *node, s)
		}
		return created, nil
	}
	err = fmt.Errorf("starting the %s: %w", s, portHint(err))
	if !created {
		return false, err
	}
	return true, errors.Join(err, m.rollBack(ctx, *node))
}

// rollBack removes a registry container after a failed start. If kluster was merely interrupted, a
// running container is kept, because other processes may be using it.
func (m *Servers) rollBack(ctx context.Context, node provider.Node) error {
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	if ctx.Err() != nil {
		now, err := m.provider.Nodes(clean, provider.Selector{Label: "", nodespec.LabelNode: node.Name})
		if err == nil && len(now) == 1 && now[0].State == provider.StateRunning {
			return nil
		}
	}
	return m.remove(clean, node)
}

// portHint adds a hint to a port conflict error.
func portHint(err error) error {
	if !errors.Is(err, provider.ErrPortTaken) {
		return err
	}
	return failure.With(err, failure.Hint("choose another port with kluster registry create --port, or with registries.local.hostPort in the config file"), failure.Exit(failure.CodeHost))
}

// find returns a registry's container, or nil if it does not exist. It is an error if the container
// has a different Spec.
func (m *Servers) find(ctx context.Context, s Spec) (*provider.Node, error) {
	nodes, err := m.provider.Nodes(ctx, provider.Selector{Label: ""})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(nodes, func(n provider.Node) bool { return n.Name == s.Name() })
	if i < 0 {
		return nil, nil
	}
	had, err := specOf(nodes[i])
	if err != nil {
		return nil, err
	}
	if had != s {
		return nil, failure.New(fmt.Sprintf("%s already exists as the %s", s.Name(), had),
			failure.Hint("use the existing registry, or delete it and its images: kluster registry delete %s", s.Name()), failure.Exit(failure.CodeHost))
	}
	return &nodes[i], nil
}

// create creates the registry's container. If another process created it first, create returns that
// container with created set to false. Either process may then start it.
func (m *Servers) create(ctx context.Context, s Spec, image func(context.Context) (string, error)) (node *provider.Node, created bool, err error) {
	ref, err := image(ctx)
	if err != nil {
		return nil, false, err
	}
	spec, err := m.containerSpec(ctx, s, ref)
	if err != nil {
		return nil, false, err
	}
	own, err := m.provider.CreateNode(ctx, spec)
	if err == nil {
		return &own, true, nil
	}
	if errors.Is(err, provider.ErrNameTaken) {
		if other, ferr := m.find(ctx, s); other != nil || ferr != nil {
			return other, false, ferr
		}
		return nil, false, failure.With(err, failure.Hint("remove or rename the container with that name, which kluster did not create"), failure.Exit(failure.CodeHost))
	}
	return nil, false, err
}

// containerSpec returns the spec of a registry's container. It uses the container engine's default
// network for outbound traffic, because a cluster's network disappears with the cluster.
func (m *Servers) containerSpec(ctx context.Context, s Spec, image string) (provider.NodeSpec, error) {
	host, err := m.provider.Host(ctx)
	if err != nil {
		return provider.NodeSpec{}, err
	}
	spec := provider.NodeSpec{
		Name: s.Name(), Image: image, Restart: true, StopSignal: "SIGTERM", Confined: true,
		Labels:  map[string]string{Label: string(encode.JSON(s)), nodespec.LabelNode: s.Name()},
		Command: []string{binary, "serve", configFile}, Volumes: []string{dataDir},
		Env: map[string]string{"OTEL_TRACES_EXPORTER": "none"}, // by default the registry exports traces to a collector
	}
	if s.IsCache() {
		for name, value := range host.ProxyEnv {
			spec.Env[name], spec.Env[strings.ToLower(name)] = value, value
		}
	} else {
		spec.Ports = []provider.Port{{NodePort: port, HostPort: s.HostPort, Protocol: "tcp", HostAddr: loopback}}
	}
	return spec, nil
}

// Connect attaches a registry to a network. The registry's host name there is the one in Endpoint.
func (m *Servers) Connect(ctx context.Context, s Spec, network string) error {
	node, err := m.existing(ctx, s)
	if err != nil {
		return err
	}
	return m.provider.Abilities().Connector.Connect(ctx, node.ID, network, []string{s.host()})
}

// existing is like find, but fails if the registry does not exist.
func (m *Servers) existing(ctx context.Context, s Spec) (*provider.Node, error) {
	node, err := m.find(ctx, s)
	if err == nil && node == nil {
		err = notFound(s.Name())
	}
	return node, err
}

// StartFor starts the stopped or paused registries on a network and returns their names.
func (m *Servers) StartFor(ctx context.Context, network string) ([]string, error) {
	nodes, err := m.provider.Nodes(ctx, provider.Selector{Label: ""})
	if err != nil {
		return nil, err
	}
	var started []string
	var errs []error
	for _, n := range nodes {
		if n.State == provider.StateRunning || !slices.Contains(n.Networks, network) {
			continue
		}
		s, err := specOf(n)
		if err == nil && n.State == provider.StatePaused {
			n.State = provider.StateRunning
			err = m.provider.Abilities().Pauser.UnpauseNode(ctx, n.ID)
		}
		if err == nil {
			err = m.start(ctx, n, s)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("starting %s: %w", n.Name, err))
			continue
		}
		started = append(started, n.Name)
	}
	return started, errors.Join(errs...)
}

// Disconnect detaches a registry from a network, if it is attached.
func (m *Servers) Disconnect(ctx context.Context, s Spec, network string) error {
	node, err := m.existing(ctx, s)
	if err != nil {
		return err
	}
	return m.provider.Abilities().Connector.Disconnect(ctx, node.ID, network)
}

// Info describes the current state of a registry.
type Info struct {
	Name     string   `json:"name"`
	Kind     string   `json:"kind"`               // "registry" or "cache"
	Address  string   `json:"address,omitempty"`  // local registry only, such as "localhost:5001"
	Upstream string   `json:"upstream,omitempty"` // caches only
	URL      string   `json:"url,omitempty"`      // the URL of a cache's upstream
	User     string   `json:"user,omitempty"`     // the user name of a cache's login, if it has one
	Endpoint string   `json:"endpoint"`           // the URL for nodes and pods
	State    string   `json:"state"`
	Clusters []string `json:"clusters"` // the connected clusters
	Bytes    int64    `json:"bytes"`    // disk usage; 0 if not running
	Image    string   `json:"image"`
	Spec     Spec     `json:"-"`
}

// List returns all registries, sorted by name.
func (m *Servers) List(ctx context.Context) ([]Info, error) {
	nodes, err := m.provider.Nodes(ctx, provider.Selector{Label: ""})
	if err != nil {
		return nil, err
	}
	used, err := m.usedNetworks(ctx)
	if err != nil {
		return nil, err
	}
	infos := make([]Info, 0, len(nodes))
	for _, n := range nodes {
		s, err := specOf(n)
		if err != nil {
			return nil, err
		}
		info := Info{
			Name: n.Name, Kind: "registry", Address: s.Address(), Upstream: s.Upstream, URL: s.URL, Endpoint: s.Endpoint(),
			State: string(n.State), Clusters: []string{}, Image: n.Image, Spec: s, Bytes: m.size(ctx, n),
		}
		if s.IsCache() {
			info.Kind = "cache"
			if info.User, err = m.userOf(ctx, n); err != nil {
				return nil, err
			}
		}
		for _, u := range used {
			if isAttached(n, u.network) {
				info.Clusters = append(info.Clusters, u.cluster)
			}
		}
		slices.Sort(info.Clusters)
		info.Clusters = slices.Compact(info.Clusters)
		infos = append(infos, info)
	}
	return infos, nil
}

// usedNetwork is a network that a cluster's nodes are attached to.
type usedNetwork struct {
	network provider.Network
	cluster string
}

// usedNetworks returns the networks that clusters use. A cluster's own network is found by its
// label. A network that clusters share has no such label, and is found through its nodes.
func (m *Servers) usedNetworks(ctx context.Context) ([]usedNetwork, error) {
	networks, err := m.provider.Networks(ctx, nil)
	if err != nil {
		return nil, err
	}
	machines, err := m.provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: ""})
	if err != nil {
		return nil, err
	}
	var used []usedNetwork
	for _, network := range networks {
		if owner := network.Labels[nodespec.LabelCluster]; owner != "" {
			used = append(used, usedNetwork{network, owner})
			continue
		}
		for _, n := range machines {
			if isAttached(n, network) {
				used = append(used, usedNetwork{network, n.Labels[nodespec.LabelCluster]})
			}
		}
	}
	return used, nil
}

// Delete removes the named registries and their images, and returns the removed names. An empty
// list selects all registries. If a cluster uses any of them, nothing is removed unless force is
// true.
func (m *Servers) Delete(ctx context.Context, names []string, force bool) ([]string, error) {
	chosen, err := m.Choose(ctx, names)
	if err != nil {
		return nil, err
	}
	for _, i := range chosen {
		if len(i.Clusters) > 0 && !force {
			return nil, failure.New(fmt.Sprintf("%s is used by %s", i.Name, strings.Join(i.Clusters, ", ")),
				failure.Hint("use --force to delete it anyway; those clusters will fail to pull its images"), failure.Exit(failure.CodeHost))
		}
	}
	var gone []string
	for _, i := range chosen {
		if err := m.remove(ctx, provider.Node{Name: i.Name}); err != nil {
			return gone, err
		}
		gone = append(gone, i.Name)
	}
	return gone, nil
}

func (m *Servers) remove(ctx context.Context, n provider.Node) error {
	return m.provider.Remove(ctx, provider.Selector{Label: "", nodespec.LabelNode: n.Name})
}

// Choose returns the named registries, or all of them if names is empty. A name is a container name
// or a cache's upstream.
func (m *Servers) Choose(ctx context.Context, names []string) ([]Info, error) {
	infos, err := m.List(ctx)
	if err != nil || len(names) == 0 {
		return infos, err
	}
	known := map[string]Info{}
	for _, i := range infos {
		known[i.Name] = i
		if i.Upstream != "" {
			known[i.Upstream] = i
		}
	}
	chosen := map[string]Info{}
	for _, name := range names {
		i, ok := known[name]
		if !ok {
			return nil, notFound(name, slices.Sorted(maps.Keys(known))...)
		}
		chosen[i.Name] = i
	}
	return slices.SortedFunc(maps.Values(chosen), func(a, b Info) int { return strings.Compare(a.Name, b.Name) }), nil
}

func notFound(name string, known ...string) error {
	hint := "create one with: kluster registry create"
	if len(known) > 0 {
		hint = "existing registries: " + strings.Join(known, ", ")
	}
	return failure.New(fmt.Sprintf("registry %q not found", name), failure.Hint("%s", hint), failure.Exit(failure.CodeUsage))
}
