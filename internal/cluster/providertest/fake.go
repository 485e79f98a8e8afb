// Package providertest provides an in-memory provider.Provider for testing code that uses
// providers, and the contract tests that every provider must pass.
package providertest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/provider"
)

// Provider is an in-memory fake of provider.Provider. Set its fields before use. Its nodes store
// files in memory, and commands run in them are passed to the Handle callback.
type Provider struct {
	// HostInfo is returned by Host(), and From is returned by Access().
	HostInfo provider.Host
	From     provider.Access
	// HostCluster is returned as Abilities.HostCluster.
	HostCluster provider.HostCluster
	// Fail, if not nil, is called before every operation. It receives the method name, such as
	// "CreateNode", and the object's name ("" for list operations). If it returns an error, the
	// operation fails.
	Fail func(op, object string) error
	// Handle, if not nil, runs each command passed to Exec and returns its exit code.
	Handle func(ctx context.Context, node provider.Node, cmd provider.Command) int
	// ManifestIDs simulates the containerd image store, where an image's ID is not its config
	// digest.
	ManifestIDs bool
	// Local simulates an engine whose image files are stored locally, which enables OpenImage.
	Local bool
	// Uses, if not nil, returns the resource usage of a running node.
	Uses func(node provider.Node) provider.Use
	// Boot, if not nil, returns the text that a node logs when it starts.
	Boot func(node provider.Node) string

	// Pull is returned as Abilities.Pull.
	Pull func(ctx context.Context, ref string) error
	// ClockAhead is how far the provider says that the nodes' clock is ahead.
	ClockAhead time.Duration
	// Auth holds the values that Credentials returns, keyed by registry.
	Auth map[string]provider.Credentials

	mu       sync.Mutex
	serial   int
	calls    []string
	images   map[string]*fakeImage // by reference
	networks []provider.Network
	nodes    map[string]*fakeNode // by name
	records  map[string]provider.Record
}

type fakeImage struct {
	provider.Image
	content v1.Image
}

type fakeNode struct {
	provider.Node
	spec    provider.NodeSpec
	files   fileTree
	log     []logEntry
	volumes []string
	running context.Context // canceled when the node stops
	stop    context.CancelFunc
	stopped bool // StopNode was called since the last start
}

// logEntry is a timestamped log entry.
type logEntry struct {
	at   time.Time
	text string
}

var _ provider.Provider = (*Provider)(nil)

// New returns a Provider with no images, networks or nodes.
func New() *Provider {
	return &Provider{
		HostInfo: provider.Host{
			Engine: "Fake Engine 1.0.0", APIVersion: "1.41", Local: true,
			Endpoint: "fake://", Kernel: "6.1.0", Arch: "amd64", CPUs: 4, Memory: 8 << 30,
			CgroupVersion: 2, StorageDriver: "overlay2", DataRoot: "/var/lib/fake", DataFree: 100 << 30,
		},
		images:  map[string]*fakeImage{},
		nodes:   map[string]*fakeNode{},
		records: map[string]provider.Record{},
	}
}

// Calls returns the operations so far, in order, in the form "CreateNode a".
func (p *Provider) Calls() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.calls)
}

// begin records an operation and returns an error if the operation should fail.
func (p *Provider) begin(ctx context.Context, op, object string) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%s %q: %w", op, object, err)
	}
	p.mu.Lock()
	call := op
	if object != "" {
		call += " " + object
	}
	p.calls = append(p.calls, call)
	p.mu.Unlock()
	if p.Fail == nil {
		return nil
	}
	if err := p.Fail(op, object); err != nil {
		return fmt.Errorf("%s %q: %w", op, object, err)
	}
	return nil
}

// on records a call to op, and then runs the callback on the node while holding p.mu.
func (p *Provider) on(ctx context.Context, op, id string, do func(node *fakeNode) error) error {
	if err := p.begin(ctx, op, p.name(id)); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	node, err := p.find(id)
	if err == nil {
		err = do(node)
	}
	if err != nil {
		return fmt.Errorf("%s %q: %w", op, id, err)
	}
	return nil
}

// nextID returns a new ID. The caller must hold p.mu.
func (p *Provider) nextID(kind string) string {
	p.serial++
	return fmt.Sprintf("%s-%d", kind, p.serial)
}

// Host implements provider.Provider.
func (p *Provider) Host(ctx context.Context) (provider.Host, error) {
	return p.HostInfo, p.begin(ctx, "Host", "")
}

// Abilities implements provider.Provider.
func (p *Provider) Abilities() provider.Abilities {
	return provider.Abilities{
		Images: p, Stopper: p, Pauser: p, Meter: p, Connector: p, Builder: p, HostCluster: p.HostCluster, Credentials: p.Credentials,
		Pull:       p.Pull,
		ClockAhead: func(context.Context) time.Duration { return p.ClockAhead },
		Records:    fakeRecords{p},
		Volumes:    provider.Unable("the in-memory provider does not support shared volumes"),
	}
}

// Access implements provider.Provider.
func (p *Provider) Access(ctx context.Context) (provider.Access, error) {
	return p.From, p.begin(ctx, "Access", "")
}
