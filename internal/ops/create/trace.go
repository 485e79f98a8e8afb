package create

import (
	"context"
	"io"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// engineLane is the row of the trace timeline for calls that are not specific to one node.
const engineLane = "engine"

// tracedProvider records each provider call as a trace span, grouped by node. It gets the trace
// recorder from the call's context.
type tracedProvider struct {
	provider.Provider
	names sync.Map // node ID to name
}

// traced returns a copy of env that traces provider calls, or env itself if ctx has no recorder.
func traced(ctx context.Context, env *cluster.Env) *cluster.Env {
	if trace.FromContext(ctx) == nil {
		return env
	}
	traced := *env
	traced.Provider = &tracedProvider{Provider: env.Provider}
	return &traced
}

// act starts a span and returns the function that ends it.
func act(ctx context.Context, lane, what string) func(*error) {
	span := trace.Start(ctx, trace.Act, lane, what)
	return func(err *error) { span.EndWith(*err) }
}

func (p *tracedProvider) lane(id string) string {
	if name, ok := p.names.Load(id); ok {
		return name.(string)
	}
	return id
}

func (p *tracedProvider) learn(nodes ...provider.Node) {
	for _, n := range nodes {
		p.names.Store(n.ID, n.Name)
	}
}

func (p *tracedProvider) Host(ctx context.Context) (h provider.Host, err error) {
	defer act(ctx, engineLane, "describe the host")(&err)
	return p.Provider.Host(ctx)
}

func (p *tracedProvider) Image(ctx context.Context, ref string) (i provider.Image, err error) {
	defer act(ctx, engineLane, "look at image "+ref)(&err)
	return p.Provider.Image(ctx, ref)
}

func (p *tracedProvider) Networks(ctx context.Context, sel provider.Selector) (l []provider.Network, err error) {
	defer act(ctx, engineLane, "list networks")(&err)
	return p.Provider.Networks(ctx, sel)
}

func (p *tracedProvider) CreateNetwork(ctx context.Context, spec provider.NetworkSpec) (n provider.Network, err error) {
	defer act(ctx, engineLane, "create network "+spec.Name)(&err)
	return p.Provider.CreateNetwork(ctx, spec)
}

func (p *tracedProvider) Nodes(ctx context.Context, sel provider.Selector) (l []provider.Node, err error) {
	defer func() { p.learn(l...) }()
	defer act(ctx, engineLane, "list nodes")(&err)
	return p.Provider.Nodes(ctx, sel)
}

func (p *tracedProvider) CreateNode(ctx context.Context, spec provider.NodeSpec) (n provider.Node, err error) {
	defer func() { p.learn(n) }()
	defer act(ctx, spec.Name, "create")(&err)
	return p.Provider.CreateNode(ctx, spec)
}

func (p *tracedProvider) StartNode(ctx context.Context, id string) (err error) {
	defer act(ctx, p.lane(id), "start")(&err)
	return p.Provider.StartNode(ctx, id)
}

func (p *tracedProvider) CopyTo(ctx context.Context, id, dir string, tar io.Reader) (err error) {
	defer act(ctx, p.lane(id), "copy files to it")(&err)
	return p.Provider.CopyTo(ctx, id, dir, tar)
}

func (p *tracedProvider) CopyFrom(ctx context.Context, id, file string) (r io.ReadCloser, err error) {
	defer act(ctx, p.lane(id), "look for "+file)(&err)
	return p.Provider.CopyFrom(ctx, id, file)
}

func (p *tracedProvider) Stat(ctx context.Context, id, file string) (err error) {
	defer act(ctx, p.lane(id), "look for "+file)(&err)
	return p.Provider.Stat(ctx, id, file)
}

func (p *tracedProvider) Remove(ctx context.Context, sel provider.Selector) (err error) {
	defer act(ctx, engineLane, "remove")(&err)
	return p.Provider.Remove(ctx, sel)
}

// Exec implements provider.Provider.
func (p *tracedProvider) Exec(ctx context.Context, id string, cmd provider.Command) (err error) {
	defer act(ctx, p.lane(id), execName(cmd.Args))(&err)
	return p.Provider.Exec(ctx, id, cmd)
}

// maxWord is the maximum length of an argument in a span name. The limit keeps inline scripts out
// of the name.
const maxWord = 30

// execName returns a short span name for a command, without flags and paths.
func execName(args []string) string {
	var words []string
	for _, a := range args {
		if len(words) < 5 && len(a) <= maxWord && !strings.HasPrefix(a, "-") && !strings.HasPrefix(a, "/") {
			words = append(words, a)
		}
	}
	return "run " + strings.Join(words, " ")
}
