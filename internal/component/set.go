package component

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// DefaultTimeout is the default for Options.Timeout.
const DefaultTimeout = time.Minute

// Options selects the nodes to change.
type Options struct {
	Cluster string
	// Nodes names the nodes. If it is empty, all nodes that run a component are changed.
	Nodes []string
	// NoRollback keeps a binary that does not become healthy.
	NoRollback bool
	// Timeout is how long each component may take to become healthy.
	Timeout time.Duration
}

// Replaced is a local binary in a node.
type Replaced struct {
	Node string `json:"node"`
	nodespec.Replacement
}

// InAPI reports whether the replacement depends on objects in the Kubernetes API.
func (r Replaced) InAPI() bool { return r.Name == kubeProxy || r.Handler != "" }

// List returns the local binaries in a cluster's nodes, including stopped nodes.
func List(ctx context.Context, env *cluster.Env, name string) ([]Replaced, error) {
	machines, err := env.Existing(ctx, name)
	if err != nil {
		return nil, err
	}
	return ListIn(ctx, env, machines)
}

// ListIn is like List for the given machines.
func ListIn(ctx context.Context, env *cluster.Env, machines []provider.Node) ([]Replaced, error) {
	all := []Replaced{}
	for _, n := range slices.DeleteFunc(slices.Clone(machines), cluster.IsLoadBalancer) {
		replaced, err := env.Replacements(ctx, n)
		if err != nil {
			return nil, err
		}
		for _, r := range replaced {
			all = append(all, Replaced{n.Name, r})
		}
	}
	return all, nil
}

// Set replaces components with local binaries, one node at a time. A node that does not become
// healthy is rolled back, and the remaining nodes are not changed. Set returns the finished
// replacements even on error.
func Set(ctx context.Context, env *cluster.Env, opt Options, binaries Binaries) ([]Replaced, error) {
	return install(ctx, env, opt, binaries, func(b *Binary, nodes []*node) (component, error) {
		for _, n := range nodes {
			if r, ok := n.replacement(b.Name); ok {
				return componentOf(r)
			}
		}
		c, err := componentOf(nodespec.Replacement{Name: b.Name})
		return c, failure.With(err, failure.Hint("to add a new runtime, run: kluster component add %s=PATH", b.Name))
	})
}

// Add is like Set for OCI runtimes and shims that have no stock binary. It also registers a handler
// and creates a RuntimeClass for each.
func Add(ctx context.Context, env *cluster.Env, opt Options, binaries Binaries) ([]Replaced, error) {
	return install(ctx, env, opt, binaries, func(b *Binary, _ []*node) (component, error) {
		c := component{name: b.Name, kind: runtime, handler: nodespec.HandlerOCI}
		if strings.HasPrefix(filepath.Base(b.Path), "containerd-shim-") {
			c.handler = nodespec.HandlerShim
		}
		return c, CheckNewName(b.Name)
	})
}

func install(ctx context.Context, env *cluster.Env, opt Options, binaries Binaries, find func(*Binary, []*node) (component, error)) ([]Replaced, error) {
	return run(ctx, env, opt, func(jobs []*job) error {
		nodes := xslices.Map(jobs, func(j *job) *node { return j.node })
		for _, b := range binaries {
			c, err := find(b, nodes)
			if err != nil {
				return err
			}
			if c.kind == pod && b.loader != "" {
				return &cluster.InputError{Err: failure.With(fmt.Errorf("%s is dynamically linked, but the image of %s has no shared libraries for it", b.Path, c.name),
					failure.Hint("build it with CGO_ENABLED=0, or pass the directory of its main package"))}
			}
			if err := assign(jobs, item{c, b}, len(opt.Nodes) > 0); err != nil {
				return err
			}
		}
		return nil
	})
}

// assign adds an item to the jobs of the nodes that run it. If strict is true, all nodes must.
func assign(jobs []*job, it item, strict bool) error {
	var unused []error
	for _, j := range jobs {
		if why := it.unusedOn(j.node); why != "" {
			unused = append(unused, fmt.Errorf("node %s cannot run %s: %s", j.Name, it.name, why))
		} else {
			j.items = append(j.items, it)
		}
	}
	if len(unused) == len(jobs) || strict && len(unused) > 0 {
		return &cluster.InputError{Err: unused[0]}
	}
	return nil
}

// Reset restores the stock binaries of the named components, or of all components, and removes
// added runtimes. It returns the replacements that it removed.
func Reset(ctx context.Context, env *cluster.Env, opt Options, names []string) ([]Replaced, error) {
	return run(ctx, env, opt, func(jobs []*job) error {
		var added []string
		for _, j := range jobs {
			for _, r := range j.replaced {
				c, err := componentOf(r)
				if err != nil {
					return err
				}
				if added = append(added, r.Name); len(names) == 0 || slices.Contains(names, r.Name) {
					j.items = append(j.items, item{component: c})
				}
			}
		}
		for _, name := range names {
			if err := CheckName(name); err != nil && !slices.Contains(added, name) {
				return err
			}
		}
		return nil
	})
}

// run locks the cluster, calls plan to assign items to the nodes, and changes one node at a time.
func run(ctx context.Context, env *cluster.Env, opt Options, plan func([]*job) error) (done []Replaced, err error) {
	machines, err := env.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	ctx, unlock, err := env.Lock(ctx, cluster.ComponentWork, opt.Cluster, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	jobs, err := planJobs(ctx, env, opt, machines, plan)
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was changed", err)
	}
	// With no jobs, a reset still removes the objects that a snapshot or a killed command left.
	if len(jobs) == 0 || slices.ContainsFunc(jobs, func(j *job) bool { return j.client != nil }) {
		defer func() { err = errors.Join(err, syncAPI(ctx, env, opt.Cluster)) }()
	}
	for _, j := range jobs {
		if err := j.run(ctx); err != nil {
			return done, fmt.Errorf("node %s: %w", j.Name, err)
		}
		done = append(done, xslices.Map(j.items, j.result)...)
	}
	return done, nil
}

// planJobs returns the jobs that have work to do. It changes nothing.
func planJobs(ctx context.Context, env *cluster.Env, opt Options, machines []provider.Node, plan func([]*job) error) ([]*job, error) {
	nodes, err := openNodes(ctx, env, machines, opt.Nodes)
	if err != nil {
		return nil, err
	}
	opt.Timeout = cmp.Or(opt.Timeout, DefaultTimeout)
	jobs := xslices.Map(nodes, func(n *node) *job { return &job{node: n, opt: opt} })
	if err := plan(jobs); err != nil {
		return nil, err
	}
	jobs = xslices.Filter(jobs, func(j *job) bool { return len(j.items) > 0 })
	for _, j := range jobs {
		if err := j.prepare(ctx); err != nil {
			return nil, fmt.Errorf("node %s: %w", j.Name, err)
		}
	}
	return jobs, nil
}
