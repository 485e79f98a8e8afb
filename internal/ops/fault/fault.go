package fault

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	// execTimeout is the timeout for one "kluster-node fault" command.
	execTimeout = time.Minute
	// listTimeout is the timeout for listing the faults of one node.
	listTimeout = 20 * time.Second
	// undoTimeout is the timeout for undoing a fault, which is normally instant.
	undoTimeout = 30 * time.Second
	// gracePeriod is how long Await keeps waiting after a fault has expired.
	gracePeriod = time.Minute
)

type injection struct {
	startGuard guardStarter
	env        *cluster.Env
	info       faultspec.Info
	faultspec.Active
	targets  []cluster.Node
	machines []cluster.Node // all machines in the cluster
	pods     *podSides      // nil if the targets are nodes
}

// Inject injects a fault and returns once it is in effect. The fault is undone when it expires,
// even if this process has exited. An unsupported fault is rejected without changing the cluster.
func Inject(ctx context.Context, env *cluster.Env, name string, spec faultspec.Spec) (*faultspec.Active, error) {
	return inject(ctx, env, startGuardProcess, name, spec)
}

// guardStarter starts a guard, the background process that applies a fault and later undoes it.
type guardStarter func(env *cluster.Env, order []byte) (guardProcess, error)

func inject(ctx context.Context, env *cluster.Env, start guardStarter, name string, spec faultspec.Spec) (*faultspec.Active, error) {
	spec, err := spec.Complete()
	if err != nil {
		return nil, err
	}
	info, err := faultspec.Get(spec.Kind)
	if err != nil {
		return nil, err
	}
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	var pods *podSides
	if spec.TargetsPods() {
		pods, err = findPods(ctx, c, spec.Params)
		if err != nil {
			return nil, err
		}
		spec.Nodes = pods.targetNodes()
	}
	targets, err := pick(name, c.Machines, spec.Nodes)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(checkTargets(info, targets), checkProvider(spec.Kind, targets), checkProcess(spec, targets)); err != nil {
		return nil, err
	}
	h := &injection{env: env, startGuard: start, info: info, targets: targets, machines: c.Machines, pods: pods, Active: faultspec.Active{
		ID: newFaultID(), Cluster: name, Kind: spec.Kind, Nodes: cluster.NodeNames(targets), Params: spec.Params, Undo: info.Undo,
	}}
	noteStart(ctx, h, spec.For) // first, because the fault may stop the c.Machines
	h.Since = time.Now().Round(time.Millisecond)
	h.Until = h.Since.Add(spec.For)
	apply := h.inNodes // blocks until the fault is in effect, and rolls back on failure
	if info.Undo == faultspec.ByGuard {
		apply = h.underGuard
	} else if pods != nil {
		apply = h.inPods
	}
	if err := apply(ctx); err != nil {
		noteEnd(ctx, env, h.Active)
		if failure.Code(err) == failure.CodeFailed {
			err = failure.With(err, failure.Hint("check the health of the c.Machines: kluster top"))
		}
		return nil, fmt.Errorf("fault %s: %w", h, err)
	}
	return &h.Active, nil
}

// newFaultID returns a random ID that is short enough to type.
func newFaultID() string { return strings.ToLower(rand.Text()[:8]) }

// pick looks up machines by name. The cluster prefix is optional.
func pick(clusterName string, machines []cluster.Node, names []string) ([]cluster.Node, error) {
	var found []cluster.Node
	var errs []error
	for _, name := range names {
		i := slices.IndexFunc(machines, func(n cluster.Node) bool { return isNamed(n, clusterName, name) })
		switch {
		case i < 0:
			errs = append(errs, &cluster.NotFoundError{Kind: "node", Name: name, Known: cluster.NodeNames(machines)})
		case slices.ContainsFunc(found, func(n cluster.Node) bool { return n.Name == machines[i].Name }):
			errs = append(errs, &cluster.InputError{Err: fmt.Errorf("node %q is specified more than once", machines[i].Name)})
		default:
			found = append(found, machines[i])
		}
	}
	return found, errors.Join(errs...)
}

// isNamed reports whether name refers to n, with or without the cluster prefix.
func isNamed(n cluster.Node, cluster, name string) bool {
	return n.Name == name || n.Name == cluster+"-"+name
}

// checkTargets checks that the targets are running and that the fault kind supports their roles.
func checkTargets(info faultspec.Info, targets []cluster.Node) error {
	var errs []error
	for _, n := range targets {
		role := n.Labels[nodespec.LabelRole]
		switch {
		case !info.TakesRole(nodespec.Role(role)):
			errs = append(errs, &cluster.InputError{Err: fmt.Errorf("fault %s cannot target %s (role %s)", info.Kind, n.Name, role)})
		case n.Service != "":
			errs = append(errs, cluster.ServiceError(n))
		case n.State != provider.StateRunning:
			errs = append(errs, fmt.Errorf("%w; nothing was changed", cluster.RequireRunning(n)))
		}
	}
	return errors.Join(errs...)
}

// checkProvider fails if the provider cannot apply the fault to one of the targets.
func checkProvider(kind faultspec.Kind, targets []cluster.Node) error {
	if remedy, ok := faultrecord.Remedies[kind]; ok {
		for _, n := range targets {
			if err := remedy.Forbids(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkProcess checks that the targets run the process to be killed.
func checkProcess(spec faultspec.Spec, targets []cluster.Node) error {
	p, ok := faultspec.GetProcess(spec.Params[faultspec.ParamProcess])
	if !ok {
		return nil
	}
	var errs []error
	for _, n := range targets {
		balancer := n.IsLoadBalancer()
		switch {
		case p.Balancer != balancer, p.ControlPlane && n.Labels[nodespec.LabelRole] != string(nodespec.RoleControlPlane):
			errs = append(errs, &cluster.InputError{Err: fmt.Errorf("%s (role %s) does not run %s", n.Name, n.Labels[nodespec.LabelRole], p.Name)})
		case balancer && spec.For > 0:
			errs = append(errs, &cluster.InputError{Err: fmt.Errorf("cannot keep %s down on load balancer %s; omit the duration to kill it once", p.Name, n.Name)})
		}
	}
	return errors.Join(errs...)
}

// List returns a cluster's active faults, oldest first. If some running nodes do not respond, it
// returns the known faults along with an error that names those nodes.
func List(ctx context.Context, env *cluster.Env, cluster string) ([]faultspec.Active, error) {
	guarded, err := listGuarded(ctx, env, cluster)
	if err != nil {
		return nil, err
	}
	inside, err := nodeFaults(ctx, env, cluster)
	all := append(guarded, inside...)
	slices.SortStableFunc(all, func(a, b faultspec.Active) int { return a.Since.Compare(b.Since) })
	return all, err
}

// listGuarded returns the cluster's faults that a background process on the host will undo.
func listGuarded(ctx context.Context, env *cluster.Env, cluster string) ([]faultspec.Active, error) {
	records, err := faultrecord.Guarded(ctx, env, cluster)
	var all []faultspec.Active
	for _, g := range records {
		all = append(all, g.Active)
	}
	return all, err
}

// Clear immediately undoes the faults with the given IDs, or all faults if there are no IDs, and
// returns the cleared faults. It continues past faults that cannot be listed or undone.
func Clear(ctx context.Context, env *cluster.Env, cluster string, ids ...string) ([]faultspec.Active, error) {
	guarded, err := listGuarded(ctx, env, cluster)
	if err != nil {
		return nil, err
	}
	if err := checkIDs(ctx, env, cluster, guarded, ids); err != nil {
		return nil, err
	}
	// Clear host-side faults first. One of them may have paused a node, and faults inside a node
	// cannot be cleared while it is paused.
	cleared, errs := clearAll(ctx, env, guarded, ids)
	if onlyGuarded(guarded, ids) {
		return cleared, errors.Join(errs...)
	}
	inside, err := nodeFaults(ctx, env, cluster)
	more, failed := clearAll(ctx, env, inside, ids)
	return append(cleared, more...), errors.Join(slices.Concat(errs, failed, []error{err})...)
}

// checkIDs checks that every ID names an active fault. It searches the given host-side faults
// first, and queries the nodes only if necessary.
func checkIDs(ctx context.Context, env *cluster.Env, name string, guarded []faultspec.Active, ids []string) error {
	if len(ids) == 0 || onlyGuarded(guarded, ids) {
		return nil
	}
	inside, listErr := nodeFaults(ctx, env, name)
	var known []string
	for _, a := range slices.Concat(guarded, inside) {
		known = append(known, a.ID)
	}
	for _, id := range ids {
		switch {
		case slices.Contains(known, id):
		case listErr != nil:
			return fmt.Errorf("looking up fault %s: %w", id, listErr)
		default:
			return &cluster.NotFoundError{Kind: "fault", Name: id, Known: known}
		}
	}
	return nil
}

// onlyGuarded reports whether all IDs name host-side faults. It returns false if there are no IDs.
func onlyGuarded(guarded []faultspec.Active, ids []string) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id string) bool {
		return !slices.ContainsFunc(guarded, hasID(id))
	})
}

func hasID(id string) func(faultspec.Active) bool {
	return func(a faultspec.Active) bool { return a.ID == id }
}

// clearAll undoes the faults with the given IDs, or all faults if ids is empty.
func clearAll(ctx context.Context, env *cluster.Env, all []faultspec.Active, ids []string) (cleared []faultspec.Active, errs []error) {
	for _, a := range all {
		if len(ids) > 0 && !slices.Contains(ids, a.ID) {
			continue
		}
		if err := clearOne(ctx, env, a); err != nil {
			errs = append(errs, fmt.Errorf("undoing fault %s: %w", a, err))
			continue
		}
		noteEnd(ctx, env, a)
		cleared = append(cleared, a)
	}
	return cleared, errs
}

func clearOne(ctx context.Context, env *cluster.Env, a faultspec.Active) error {
	if a.Undo == faultspec.ByGuard {
		return faultrecord.UndoGuarded(ctx, env, a.Cluster, a.ID)
	}
	return undoInNodes(ctx, env, a)
}

// Await blocks until a fault is undone, whether it expires or is cleared.
func Await(ctx context.Context, env *cluster.Env, a faultspec.Active) error {
	for last := a.Until.Add(gracePeriod); ; {
		active, err := exists(ctx, env, a)
		_, listErr := errors.AsType[*listError](err)
		switch {
		case err != nil && (!listErr || ctx.Err() != nil || time.Now().After(last)):
			return err
		case err != nil: // keep waiting: a node under a fault may be slow to respond
		case !active:
			return nil
		case time.Now().After(last):
			return failure.New(fmt.Sprintf("fault %s should have been undone at %s", a, a.Until.Local().Format(time.TimeOnly)),
				failure.Hint("undo it now: kluster fault clear %s", a.ID))
		}
		if !wait.For(ctx, pollInterval(a)) {
			return context.Cause(ctx)
		}
	}
}

// Poll slowly until the fault is due to expire, because each poll adds load to the node.
const (
	slowPoll = 5 * time.Second
	fastPoll = 250 * time.Millisecond
)

func pollInterval(a faultspec.Active) time.Duration {
	return max(fastPoll, min(slowPoll, time.Until(a.Until)))
}

// exists reports whether a fault is still active. It returns false if the cluster is gone.
func exists(ctx context.Context, env *cluster.Env, a faultspec.Active) (bool, error) {
	if a.Undo == faultspec.ByGuard {
		guarded, err := faultrecord.Guarded(ctx, env, a.Cluster)
		return slices.ContainsFunc(guarded, func(g faultrecord.GuardedFault) bool { return g.ID == a.ID }), err
	}
	nodes, err := cluster.Machines(ctx, env, a.Cluster)
	if err != nil {
		return false, err
	}
	// Query only the nodes that may have this fault, so that an unrelated hung node causes no delay.
	if a.Params[faultspec.ParamPods] == "" {
		nodes = slices.DeleteFunc(nodes, func(n cluster.Node) bool { return !mayHaveFault(n, a) })
	}
	inside, err := faultsIn(ctx, env, nodes)
	if slices.ContainsFunc(inside, hasID(a.ID)) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return isPaused(ctx, env, a)
}

// isPaused reports whether any node that the fault may affect is paused. A paused node cannot
// answer queries or undo the fault.
func isPaused(ctx context.Context, env *cluster.Env, a faultspec.Active) (bool, error) {
	nodes, err := cluster.Machines(ctx, env, a.Cluster)
	return slices.ContainsFunc(nodes, func(n cluster.Node) bool { return n.State == provider.StatePaused && mayHaveFault(n, a) }), err
}
