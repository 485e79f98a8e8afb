package fault

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// inNodes injects a fault that the nodes will undo themselves.
func (h *injection) inNodes(ctx context.Context) error {
	orders, err := h.orders(ctx)
	if err != nil {
		return err
	}
	return h.start(ctx, orders)
}

// start sends groups of requests to their nodes, one group after another. No node applies the fault
// until all nodes have passed a preflight check.
func (h *injection) start(ctx context.Context, groups ...[]faultspec.Order) error {
	if err := h.sendOrders(ctx, "check", slices.Concat(groups...)); err != nil {
		return failure.With(fmt.Errorf("%w; nothing was changed", err), failure.Exit(checkExitCode(err)))
	}
	for _, orders := range groups {
		if err := h.sendOrders(ctx, "start", orders); err != nil {
			return errors.Join(err, h.rollBack(ctx))
		}
	}
	return nil
}

func (h *injection) rollBack(ctx context.Context) error {
	undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), UndoTimeout(h.Kind))
	defer cancel()
	return undoInNodes(undo, h.env, h.Active)
}

// checkExitCode returns failure.CodeHost if a node rejected the fault, and err's own exit code
// otherwise.
func checkExitCode(err error) int {
	if failed, ok := errors.AsType[*provider.ExecError](err); ok && failed.Code == faultspec.CodeRefused {
		return failure.CodeHost
	}
	return failure.Code(err)
}

// sendOrders sends the fault requests to their nodes in parallel.
func (h *injection) sendOrders(ctx context.Context, act string, orders []faultspec.Order) error {
	ahead := provider.ClockAhead(ctx, h.env.Provider)
	errs := xslices.ParallelMap(orders, func(o faultspec.Order) error {
		o.Active = shifted(o.Active, ahead)
		return runAgent(ctx, h.node(o.Node), encode.JSON(o), nil, act)
	})
	return errors.Join(errs...)
}

// shifted converts a fault's times between the clocks of this host and of the nodes.
func shifted(a faultspec.Active, by time.Duration) faultspec.Active {
	a.Since, a.Until = a.Since.Add(by), a.Until.Add(by)
	return a
}

func (h *injection) node(name string) cluster.Node {
	return h.machines[slices.IndexFunc(h.machines, func(n cluster.Node) bool { return n.Name == name })]
}

// agentUnknown is the exit status if kluster-node is too old to have the "fault" command.
const agentUnknown = 2

var errFaultsUnsupported = errors.New("the node image is too old to support faults")

// runAgent runs "kluster-node fault" in a node. If answer is not nil, it decodes the JSON output
// into answer.
func runAgent(ctx context.Context, n cluster.Node, stdin []byte, answer any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, execTimeout)
	defer cancel()
	var stdout bytes.Buffer
	err := n.Exec(ctx, provider.Command{
		Args: append([]string{nodespec.NodeBinary, "fault"}, args...), Stdin: bytes.NewReader(stdin), Stdout: &stdout,
	})
	if failed, ok := errors.AsType[*provider.ExecError](err); ok {
		return agentError(n, failed)
	}
	if err == nil && answer != nil {
		if err = json.Unmarshal(stdout.Bytes(), answer); err != nil {
			err = fmt.Errorf("parsing fault command output from %s: %w", n.Name, err)
		}
	}
	return err
}

// agentError returns the agent's error message without the command line.
func agentError(n cluster.Node, failed *provider.ExecError) error {
	if failed.Code == agentUnknown {
		return failure.With(fmt.Errorf("%s: %w", n.Name, errFaultsUnsupported),
			failure.Exit(failure.CodeHost), failure.Hint("recreate the cluster; kluster create builds an up-to-date node image"))
	}
	return &agentFailure{node: n.Name, cause: failed}
}

// agentFailure is an error reported by a node's agent.
type agentFailure struct {
	node  string
	cause *provider.ExecError
}

func (e *agentFailure) Error() string { return e.node + ": " + logMessage(e.cause.Output) }

func (e *agentFailure) Unwrap() error { return e.cause }

// logMessage extracts the message from a kluster-node log line.
func logMessage(output string) string {
	text := strings.TrimSpace(output)
	if _, msg, ok := strings.Cut(text, "msg="); ok && !strings.Contains(text, "\n") {
		var plain string
		if json.Unmarshal([]byte(msg), &plain) == nil {
			return plain
		}
		return msg
	}
	return text
}

// orders returns one request for each node that must apply the fault.
func (h *injection) orders(ctx context.Context) ([]faultspec.Order, error) {
	if h.info.Between {
		return h.ordersBetween(ctx)
	}
	var orders []faultspec.Order
	for _, n := range h.targets {
		orders = append(orders, faultspec.Order{Active: h.Active, Node: n.Name})
	}
	return orders, nil
}

// ordersBetween returns the per-node requests for a network fault. Normally each target applies the
// fault itself. The load balancer lacks the privileges for that, so the nodes that it talks to
// apply the fault for it, with ingress and egress swapped.
func (h *injection) ordersBetween(ctx context.Context) ([]faultspec.Order, error) {
	others, err := h.otherSide()
	if err != nil {
		return nil, err
	}
	in, out := h.Params[faultspec.ParamDirection] != faultspec.Out, h.Params[faultspec.ParamDirection] != faultspec.In
	peers := map[string][]faultspec.Peer{}
	for _, t := range h.targets {
		for _, o := range others {
			at, peer, inbound, outbound := t, o, in, out
			if t.IsLoadBalancer() {
				at, peer, inbound, outbound = o, t, out, in
			}
			addrs, err := h.addrsOf(ctx, peer)
			if err != nil {
				return nil, err
			}
			if len(addrs) > 0 {
				peers[at.Name] = append(peers[at.Name], faultspec.Peer{Name: peer.Name, Addrs: addrs, In: inbound, Out: outbound})
			}
		}
	}
	var orders []faultspec.Order
	for _, n := range h.machines {
		if len(peers[n.Name]) == 0 {
			continue
		}
		if n.State != provider.StateRunning {
			return nil, fmt.Errorf("%w; nothing was changed", cluster.RequireRunning(n))
		}
		orders = append(orders, faultspec.Order{Active: h.Active, Node: n.Name, Peers: peers[n.Name]})
	}
	if len(orders) == 0 {
		return nil, &cluster.InputError{Err: errors.New("a network fault needs at least one running peer besides its target nodes")}
	}
	return orders, nil
}

// mayHaveFault reports whether the fault may be active in n. That is the case if n is a target, or
// if n applies a network fault on behalf of the load balancer.
func mayHaveFault(n cluster.Node, a faultspec.Active) bool {
	facts, _ := cluster.FactsOf([]cluster.Node{n}) // on error, assume default node names
	switch info, err := faultspec.Get(a.Kind); {
	case n.IsLoadBalancer():
		return false
	case slices.Contains(a.Nodes, n.Name):
		return true
	case err != nil || !info.Between || !slices.Contains(a.Nodes, facts.Naming.LoadBalancer(a.Cluster)):
		return false
	}
	from := faultspec.Names(a.Params[faultspec.ParamFrom])
	return from == nil || slices.ContainsFunc(from, func(name string) bool { return isNamed(n, a.Cluster, name) })
}

// otherSide returns the machines at the other end of a network fault: those named by --from, or by
// default all machines except the targets.
func (h *injection) otherSide() ([]cluster.Node, error) {
	isTarget := func(n cluster.Node) bool { return slices.Contains(h.Nodes, n.Name) }
	names := faultspec.Names(h.Params[faultspec.ParamFrom])
	if names == nil {
		return slices.DeleteFunc(slices.Clone(h.machines), isTarget), nil
	}
	others, err := pick(h.Cluster, h.machines, names)
	if err == nil && slices.ContainsFunc(others, isTarget) {
		err = &cluster.InputError{Err: errors.New("a node cannot be both a target and listed in --from")}
	}
	return others, err
}

// addrsOf returns a machine's IP addresses. The load balancer's addresses are assigned when it
// starts, so addrsOf must query them. A stopped load balancer has no addresses.
func (h *injection) addrsOf(ctx context.Context, n cluster.Node) ([]netip.Addr, error) {
	if len(n.Addrs) > 0 || n.State != provider.StateRunning {
		return n.Addrs, nil
	}
	var addrs []netip.Addr
	err := runAgent(ctx, n, nil, &addrs, "addresses")
	return addrs, err
}

// nodeFaults asks the running nodes for the faults that are active inside them. If some nodes do
// not respond, it returns partial results and an error that names those nodes.
func nodeFaults(ctx context.Context, env *cluster.Env, clusterName string) ([]faultspec.Active, error) {
	nodes, err := cluster.Machines(ctx, env, clusterName)
	if err != nil {
		return nil, err
	}
	return faultsIn(ctx, env, nodes)
}

// faultsIn asks the given nodes for their active faults and removes duplicates.
func faultsIn(ctx context.Context, env *cluster.Env, nodes []cluster.Node) ([]faultspec.Active, error) {
	found := make([][]faultspec.Order, len(nodes))
	err := inEach(ctx, env, nodes, func(i int, n cluster.Node) (err error) {
		found[i], err = faultsOf(ctx, n)
		return err
	})
	var all []faultspec.Active
	records := slices.Concat(found...)
	for _, o := range records {
		if !slices.ContainsFunc(all, hasID(o.ID)) { // several nodes may report the same fault
			a := describe(xslices.Filter(records, isRecordOf(o.ID)), nodes)
			all = append(all, shifted(a, -provider.ClockAhead(ctx, env.Provider)))
		}
	}
	return all, err
}

func isRecordOf(id string) func(faultspec.Order) bool {
	return func(o faultspec.Order) bool { return o.ID == id }
}

// runsFaults reports whether n is a running node.
func runsFaults(n cluster.Node) bool {
	return !n.IsLoadBalancer() && n.State == provider.StateRunning
}

// inEach calls a function in parallel for each running node. It skips load balancers.
func inEach(ctx context.Context, env *cluster.Env, machines []cluster.Node, do func(i int, n cluster.Node) error) error {
	errs := make([]error, len(machines))
	var group sync.WaitGroup
	for i, n := range machines {
		if runsFaults(n) {
			group.Go(func() { errs[i] = do(i, n) })
		}
	}
	group.Wait()
	return joinNodeErrors(ctx, env, machines, errs)
}

// faultsOf asks a node for the faults that are active inside it.
func faultsOf(ctx context.Context, n cluster.Node) ([]faultspec.Order, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, listTimeout, fmt.Errorf("timed out after %v", listTimeout))
	defer cancel()
	var found []faultspec.Order
	err := runAgent(ctx, n, nil, &found, "list")
	if err == nil {
		return found, nil
	}
	return nil, &listError{node: n.Name, cause: steps.WithCause(ctx, err)}
}

// listError reports that a running node failed to list its faults.
type listError struct {
	node  string
	cause error
}

func (e *listError) Error() string {
	return fmt.Sprintf("listing faults on %s: %v", e.node, e.cause)
}

func (e *listError) Unwrap() error { return e.cause }

// Hint tells the user how to clear the node's faults.
func (e *listError) Hint() string {
	return fmt.Sprintf("wait for the faults on %s to expire, or clear them now: kluster node restart %s", e.node, e.node)
}

// joinNodeErrors joins the errors of the nodes that are still running. It drops errors from nodes
// that were stopped, paused or deleted in the meantime, and from nodes too old to support faults.
func joinNodeErrors(ctx context.Context, env *cluster.Env, nodes []cluster.Node, errs []error) error {
	for i, err := range errs {
		if errors.Is(err, errFaultsUnsupported) {
			errs[i] = nil
		}
	}
	if errors.Join(errs...) == nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	now, err := env.Select(ctx, provider.Selector{nodespec.LabelCluster: nodes[0].Labels[nodespec.LabelCluster]})
	if err != nil {
		return err
	}
	for i, n := range nodes {
		runs := slices.ContainsFunc(now, func(other cluster.Node) bool { return other.ID == n.ID && other.State == provider.StateRunning })
		if !runs {
			errs[i] = nil
		}
	}
	return errors.Join(errs...)
}
