package providertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/kluster-project/kluster/provider"
)

// Nodes implements provider.Provider.
func (p *Provider) Nodes(ctx context.Context, sel provider.Selector) ([]provider.Node, error) {
	if err := p.begin(ctx, "Nodes", ""); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	nodes := []provider.Node{}
	for _, name := range slices.Sorted(maps.Keys(p.nodes)) {
		if node := p.nodes[name].Node; sel.Matches(node.Labels) {
			nodes = append(nodes, node)
		}
	}
	return nodes, nil
}

// CreateNode implements provider.Provider.
func (p *Provider) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	if err := p.begin(ctx, "CreateNode", spec.Name); err != nil {
		return provider.Node{}, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, taken := p.nodes[spec.Name]; taken {
		return provider.Node{}, fmt.Errorf("creating node %q: %w", spec.Name, provider.ErrNameTaken)
	}
	img, held := p.images[spec.Image]
	if !held {
		return provider.Node{}, fmt.Errorf("creating node %q: image %q: %w", spec.Name, spec.Image, provider.ErrNotFound)
	}
	files, err := treeOf(img.content)
	if err != nil {
		return provider.Node{}, fmt.Errorf("creating node %q: %w", spec.Name, err)
	}
	node := &fakeNode{spec: spec, files: files, Node: provider.Node{
		ID: p.nextID("node"), Name: spec.Name, Image: spec.Image, Labels: joinLabels(img.Labels, spec.Labels),
		State: provider.StateCreated, Addrs: slices.Clone(spec.Addrs), Ports: slices.Clone(spec.Ports),
		Created: time.Now(),
	}}
	if spec.Network != "" {
		node.Networks = []string{spec.Network}
	}
	for range spec.Volumes {
		node.volumes = append(node.volumes, p.nextID("volume"))
	}
	p.nodes[spec.Name] = node
	return node.Node, nil
}

// joinLabels merges an image's labels with a node's own, which take precedence.
func joinLabels(image, own map[string]string) map[string]string {
	labels := map[string]string{}
	maps.Copy(labels, image)
	maps.Copy(labels, own)
	return labels
}

// find returns a node by ID or name. The caller must hold p.mu.
func (p *Provider) find(id string) (*fakeNode, error) {
	for _, node := range p.nodes {
		if node.ID == id || node.Name == id {
			return node, nil
		}
	}
	return nil, fmt.Errorf("node %q: %w", id, provider.ErrNotFound)
}

// name resolves a node ID to the node's name. It returns any other string unchanged.
func (p *Provider) name(id string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if node, err := p.find(id); err == nil {
		return node.Name
	}
	return id
}

// StartNode implements provider.Provider.
func (p *Provider) StartNode(ctx context.Context, id string) error {
	return p.on(ctx, "StartNode", id, p.start)
}

// start starts a node. The caller must hold p.mu.
func (p *Provider) start(node *fakeNode) error {
	switch node.State {
	case provider.StateRunning:
		return nil
	case provider.StatePaused:
		return errors.New("node is paused")
	}
	if err := p.canStart(node); err != nil {
		return err
	}
	node.State, node.ExitCode, node.stopped = provider.StateRunning, 0, false
	node.running, node.stop = context.WithCancel(context.Background())
	if p.Boot != nil {
		node.log = append(node.log, logEntry{time.Now(), p.Boot(node.Node)})
	}
	return nil
}

// RestartEngine simulates an engine restart. It stops all nodes and then starts the ones with
// NodeSpec.Restart set, unless StopNode stopped them.
func (p *Provider) RestartEngine() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(p.nodes)) {
		node := p.nodes[name]
		node.halt(0)
		if node.spec.Restart && !node.stopped {
			errs = append(errs, p.start(node))
		}
	}
	return errors.Join(errs...)
}

// canStart returns an error if a node's network is missing or its host port is taken. The caller
// must hold p.mu.
func (p *Provider) canStart(node *fakeNode) error {
	for _, name := range node.Networks {
		id := node.NetworkIDs[name]
		if !slices.ContainsFunc(p.networks, func(n provider.Network) bool { return n.Name == name && (id == "" || n.ID == id) }) {
			return fmt.Errorf("network %q: %w", name, provider.ErrNotFound)
		}
	}
	for _, other := range p.nodes {
		if other == node || !other.isAlive() {
			continue
		}
		for _, port := range node.Ports {
			if slices.ContainsFunc(other.Ports, func(q provider.Port) bool {
				return q.HostPort == port.HostPort && q.HostAddr == port.HostAddr && q.Protocol == port.Protocol
			}) {
				return fmt.Errorf("%w: port %d is used by node %q", provider.ErrPortTaken, port.HostPort, other.Name)
			}
		}
	}
	return nil
}

// StopNode implements provider.Stopper.
func (p *Provider) StopNode(ctx context.Context, id string, _ time.Duration) error {
	return p.on(ctx, "StopNode", id, func(node *fakeNode) error {
		node.halt(0)
		node.stopped = true
		return nil
	})
}

// exitCodes maps each signal that stops a node to the node's exit code. Other signals are ignored.
var exitCodes = map[string]int{"KILL": 137, "SIGKILL": 137, "TERM": 0, "SIGTERM": 0}

// KillNode implements provider.Stopper.
func (p *Provider) KillNode(ctx context.Context, id, signal string) error {
	code, ends := exitCodes[signal]
	if !ends {
		return p.begin(ctx, "KillNode", p.name(id))
	}
	return p.on(ctx, "KillNode", id, func(node *fakeNode) error {
		if !node.halt(code) {
			return provider.ErrNotRunning
		}
		return nil
	})
}

// PauseNode implements provider.Pauser.
func (p *Provider) PauseNode(ctx context.Context, id string) error {
	return p.on(ctx, "PauseNode", id, func(node *fakeNode) error {
		if !node.isAlive() {
			return provider.ErrNotRunning
		}
		node.State = provider.StatePaused
		return nil
	})
}

// UnpauseNode implements provider.Pauser.
func (p *Provider) UnpauseNode(ctx context.Context, id string) error {
	return p.on(ctx, "UnpauseNode", id, func(node *fakeNode) error {
		if node.State == provider.StatePaused {
			node.State = provider.StateRunning
		}
		return nil
	})
}

// isAlive reports whether a node is running or paused.
func (n *fakeNode) isAlive() bool {
	return n.State == provider.StateRunning || n.State == provider.StatePaused
}

// halt stops a running or paused node and reports whether it did.
func (n *fakeNode) halt(code int) bool {
	if !n.isAlive() {
		return false
	}
	n.State, n.ExitCode = provider.StateStopped, code
	n.stop()
	return true
}

// Logs implements provider.Provider.
func (p *Provider) Logs(ctx context.Context, id string, opt provider.LogOptions, w io.Writer) error {
	var log []logEntry
	var running <-chan struct{} // nil unless following
	err := p.on(ctx, "Logs", id, func(node *fakeNode) error {
		log = slices.Clone(node.log)
		if opt.Follow && node.isAlive() {
			running = node.running.Done()
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, entry := range log {
		if entry.at.Before(opt.Since) {
			continue
		}
		if _, err := io.WriteString(w, entry.text); err != nil {
			return err
		}
	}
	if running == nil {
		return nil
	}
	select {
	case <-running:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("reading logs of node %q: %w", id, context.Cause(ctx))
	}
}

// Use implements provider.Meter.
func (p *Provider) Use(ctx context.Context, id string) (use provider.Use, err error) {
	err = p.on(ctx, "Use", id, func(node *fakeNode) error {
		now := time.Now()
		switch {
		case node.State != provider.StateRunning:
		case p.Uses != nil:
			use = p.Uses(node.Node)
		default:
			use = provider.Use{At: now, CPU: now.Sub(node.Created), Memory: 64 << 20, MemoryLimit: p.HostInfo.Memory}
		}
		return nil
	})
	return use, err
}
