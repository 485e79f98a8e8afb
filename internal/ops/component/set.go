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
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// DefaultTimeout is the default for Options.Timeout.
const DefaultTimeout = time.Minute

// Options selects the nodes to change.
type Options struct {
	Cluster string
	// Nodes lists the nodes to change. It defaults to all nodes that run the component.
	Nodes []string
	// NoRollback leaves the new binary installed even if the component fails its health check.
	NoRollback bool
	// Force allows restarting etcd even if it then loses its quorum for a while.
	Force bool
	// Timeout is how long each component may take to become healthy.
	Timeout time.Duration
}

// Replaced describes a user-supplied binary that Set or Add installed in a node.
type Replaced struct {
	Node string `json:"node"`
	nodespec.Replacement
}

// InAPI reports whether installing the binary also changes Kubernetes objects: a RuntimeClass or
// the kube-proxy DaemonSet.
func (r Replaced) InAPI() bool { return r.Name == kubeProxy || r.Handler != "" }

// Result is the result of Set, Add and Reset.
type Result struct {
	Done []Replaced
	outcome.Outcome
}

// List returns the user-supplied binaries installed in a cluster's nodes, including stopped nodes.
func List(ctx context.Context, env *cluster.Env, name string) ([]Replaced, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	return ListIn(ctx, c.Machines)
}

// ListIn is like List, but inspects only the given nodes.
func ListIn(ctx context.Context, machines []cluster.Node) ([]Replaced, error) {
	all := []Replaced{}
	for _, n := range slices.DeleteFunc(slices.Clone(machines), cluster.Node.IsLoadBalancer) {
		replaced, err := n.Replacements(ctx)
		if err != nil {
			return nil, err
		}
		for _, r := range replaced {
			all = append(all, Replaced{n.Name, r})
		}
	}
	return all, nil
}

// Set replaces components with the user's binaries, one node at a time. If a node does not become
// healthy, Set rolls it back and stops. It returns the completed replacements even on error.
func Set(ctx context.Context, env *cluster.Env, opt Options, binaries Binaries) (Result, error) {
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

// Add is like Set, but installs new OCI runtimes or containerd shims. It also registers a runtime
// handler and creates a RuntimeClass for each.
func Add(ctx context.Context, env *cluster.Env, opt Options, binaries Binaries) (Result, error) {
	return install(ctx, env, opt, binaries, func(b *Binary, _ []*node) (component, error) {
		c := component{name: b.Name, kind: runtime, handler: nodespec.HandlerOCI}
		if strings.HasPrefix(filepath.Base(b.Path), "containerd-shim-") {
			c.handler = nodespec.HandlerShim
		}
		return c, CheckNewName(b.Name)
	})
}

func install(ctx context.Context, env *cluster.Env, opt Options, binaries Binaries, find func(*Binary, []*node) (component, error)) (Result, error) {
	return run(ctx, env, opt, func(jobs []*job) error {
		nodes := xslices.Map(jobs, func(j *job) *node { return j.node })
		for _, b := range binaries {
			c, err := find(b, nodes)
			if err != nil {
				return err
			}
			if c.kind == pod && b.loader != "" {
				return &cluster.InputError{Err: failure.With(fmt.Errorf("%s is dynamically linked, but the %s image lacks the required shared libraries", b.Path, c.name),
					failure.Hint("build it with CGO_ENABLED=0, or pass the directory of its main package"))}
			}
			if err := assign(jobs, item{c, b}, len(opt.Nodes) > 0); err != nil {
				return err
			}
		}
		return nil
	})
}

// assign adds a component to the job of each node that can run it. It fails if no node can. In
// strict mode, every node must be able to run the component.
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

// Reset undoes Set and Add for the named components (default: all). It returns the user-supplied
// binaries that it removed.
func Reset(ctx context.Context, env *cluster.Env, opt Options, names []string) (Result, error) {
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

// run locks the cluster and updates one node at a time. The plan callback chooses the components to
// change on each node.
func run(ctx context.Context, env *cluster.Env, opt Options, plan func([]*job) error) (result Result, err error) {
	opt.Timeout = cmp.Or(opt.Timeout, DefaultTimeout)
	how := change.Options{Kind: changespec.Component, Cluster: opt.Cluster, Force: opt.Force, Timeout: opt.Timeout}
	result.Outcome, err = change.Run(ctx, env, how, func(ctx context.Context, c *change.Change) error {
		jobs, err := planJobs(ctx, c, opt, plan)
		if err != nil {
			return fmt.Errorf("%w; nothing was changed", err)
		}
		result.Done, err = runJobs(ctx, c, jobs)
		return err
	})
	if len(failure.Outputs(err)) > 0 { // a component's log; the API is back only after the rollback
		err = logs.HideSecrets(ctx, env, opt.Cluster, err)
	}
	return result, err
}

func runJobs(ctx context.Context, c *change.Change, jobs []*job) (done []Replaced, err error) {
	c.Disturbed = len(jobs) > 0
	// Sync even if no node needs changes: a restored snapshot or a killed kluster process may have
	// left stale RuntimeClasses or a patched kube-proxy DaemonSet.
	if len(jobs) == 0 || slices.ContainsFunc(jobs, (*job).changesAPI) {
		defer func() { err = errors.Join(err, syncAPI(ctx, c)) }()
	}
	for _, j := range jobs {
		began := time.Now()
		if err := j.run(ctx); err != nil {
			return done, fmt.Errorf("node %s: %w", j.Name, err)
		}
		ready.ReleaseLeases(ctx, c.Cluster, j.Node, began, xslices.Map(j.running(), func(it item) string { return it.name })...)
		done = append(done, xslices.Map(j.items, j.result)...)
	}
	return done, nil
}

// planJobs prepares a job for each node that needs changes. It does not run the jobs.
func planJobs(ctx context.Context, c *change.Change, opt Options, plan func([]*job) error) ([]*job, error) {
	nodes, err := openNodes(ctx, c.Env, c.Machines, opt.Nodes)
	if err != nil {
		return nil, err
	}
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}
	jobs := xslices.Map(nodes, func(n *node) *job { return &job{node: n, opt: opt, client: c.Client} })
	if err := plan(jobs); err != nil {
		return nil, err
	}
	jobs = xslices.Filter(jobs, func(j *job) bool { return len(j.items) > 0 })
	for _, j := range jobs {
		if err := j.prepare(ctx); err != nil {
			return nil, fmt.Errorf("node %s: %w", j.Name, err)
		}
	}
	if len(jobs) == 0 {
		c.Skip()
		return nil, nil
	}
	restartEtcd := xslices.Filter(jobs, func(j *job) bool { return j.has("etcd") })
	return jobs, c.Begin(ctx, xslices.Map(restartEtcd, func(j *job) string { return j.Name })...)
}
