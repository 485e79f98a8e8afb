package component

import (
	"context"
	_ "embed" // for the scripts
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

var (
	//go:embed node.sh
	nodeScript string
	//go:embed health.sh
	healthScript string

	stateDir = path.Dir(nodespec.ReplacedBin)
	// variables holds the environment variables that node.sh requires.
	variables = []string{"pending=" + stateDir + "/pending", "staged=" + imageparts.StagedDir, "units=/etc/systemd/system", "lock=/run/kluster-component"}
)

// node is a running node and the user-supplied binaries that are installed in it.
type node struct {
	apiservers.Member
	env      *cluster.Env
	runtime  cri.Runtime
	replaced []nodespec.Replacement
}

// openNodes returns the named nodes (default: all), control planes first. The caller must hold the
// cluster's lock, because openNodes rolls back any edits left by a killed kluster process.
func openNodes(ctx context.Context, env *cluster.Env, machines []cluster.Node, names []string) ([]*node, error) {
	var nodes []*node
	for _, m := range machines {
		switch named := slices.Contains(names, m.Name); {
		case named && m.IsLoadBalancer():
			return nil, &cluster.InputError{Err: fmt.Errorf("%s is the load balancer, not a node", m.Name)}
		case m.IsLoadBalancer(), len(names) > 0 && !named:
			continue
		case m.State != provider.StateRunning:
			return nil, cluster.PreconditionError(fmt.Errorf("node %s is %s", m.Name, m.State),
				"select other nodes with --node, or start it: kluster node start %s", m.Name)
		}
		n := &node{Member: apiservers.Member{Node: m}, env: env}
		if err := n.open(ctx); err != nil {
			return nil, fmt.Errorf("node %s: %w", m.Name, err)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

func (n *node) open(ctx context.Context) (err error) {
	if _, err = n.call(ctx, "settle"); err != nil {
		return err
	}
	if n.NodeConf, err = n.Config(ctx); err != nil {
		return err
	}
	if n.runtime, err = cri.Get(n.NodeConf.Runtime); err != nil {
		return err
	}
	if n.runtime.InKubelet() {
		return cluster.PreconditionError(fmt.Errorf("cannot replace components on a node whose container runtime is %s", n.runtime.Name), "use another container runtime")
	}
	n.replaced, err = n.Replacements(ctx)
	return err
}

// replacement looks up the user-supplied binary that is installed for the named component.
func (n *node) replacement(name string) (r nodespec.Replacement, ok bool) {
	i := slices.Index(cluster.ReplacedNames(n.replaced), name)
	if i < 0 {
		return r, false
	}
	return n.replaced[i], true
}

// scriptError holds the exit status and stderr of a shell command that failed in the node.
type scriptError struct {
	code   int
	output string
}

func (e *scriptError) Error() string {
	if e.output == "" {
		return fmt.Sprintf("exit status %d", e.code)
	}
	return e.output
}

// call runs a function of node.sh or health.sh, and returns its output.
func (n *node) call(ctx context.Context, words ...string) (string, error) {
	var out strings.Builder
	err := n.exec(ctx, provider.Command{Stdout: &out}, words...)
	return strings.TrimSpace(out.String()), err
}

func (n *node) exec(ctx context.Context, cmd provider.Command, words ...string) error {
	var stderr strings.Builder
	cmd.Args, cmd.Stderr = []string{"bash", "-c", cluster.SetUmask + `eval "$SCRIPT"`}, &stderr
	cmd.Env = append(slices.Clone(variables), "SCRIPT=unset SCRIPT\n"+nodeScript+healthScript+shellescape.QuoteCommand(words))
	err := n.Exec(ctx, cmd)
	if failed, ok := errors.AsType[*provider.ExecError](err); ok {
		return &scriptError{failed.Code, strings.TrimSpace(stderr.String())}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// unstage removes the binaries that were copied to the node but not installed. It ignores errors,
// because the next attempt to change a component also removes them.
func (n *node) unstage(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.InspectTimeout)
	defer cancel()
	_, _ = n.call(ctx, "settle")
}

func staged(name string) string { return path.Join(imageparts.StagedDir, name) }
