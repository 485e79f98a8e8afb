package component

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// item is a component and the binary to install. A nil binary means restore the original.
type item struct {
	component
	binary *Binary
}

// job changes the components of one node. It changes all of them or none.
type job struct {
	*node
	opt    Options
	items  []item
	edits  []agentapi.Edit
	client kubernetes.Interface
	// failedBefore names the components whose test pod did not start before the change.
	failedBefore []string
	kept         error // health check failures that Options.NoRollback tolerated
}

// rollbackTimeout limits a rollback, including the wait for the components to become healthy.
const rollbackTimeout = 3 * time.Minute

func (j *job) has(name string) bool {
	return slices.ContainsFunc(j.items, func(it item) bool { return it.name == name })
}

func (j *job) changesAPI() bool {
	return slices.ContainsFunc(j.items, func(it item) bool { return j.result(it).InAPI() })
}

func (j *job) title() string {
	names := strings.Join(xslices.Map(j.items, func(it item) string { return it.name }), ", ")
	if j.items[0].binary == nil {
		return "Resetting " + names + " on " + j.Name
	}
	return "Installing " + names + " on " + j.Name
}

// prepare plans the file edits, and checks for conflicts with host mounts and RuntimeClasses.
func (j *job) prepare(ctx context.Context) (err error) {
	ctx, cancel := j.limit(ctx)
	defer cancel()
	slices.SortStableFunc(j.items, func(a, b item) int { return a.rank() - b.rank() })
	for _, it := range j.items {
		if it.handler != "" && it.binary != nil {
			if err := checkClass(ctx, j.client, it.name); err != nil {
				return err
			}
		}
	}
	if j.edits, err = j.planEdits(ctx); err != nil {
		return err
	}
	return j.checkMounts(j.edits)
}

func (j *job) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, j.opt.Timeout, cluster.ChangeTimeoutError(j.opt.Timeout))
}

func plan() []steps.Step[*job] {
	return []steps.Step[*job]{
		{Name: "patch kube-proxy", When: (*job).installsProxy, Limit: (*job).limit, Run: steps.Quiet((*job).prepareProxy)},
		{Name: "test pod", Run: steps.Quiet((*job).tryOldBinaries)},
		{Name: "switch", Limit: (*job).limit, Run: steps.Quiet((*job).begin), Undo: (*job).rollBack},
		{Name: "restart", Title: "Checking health", Run: steps.Quiet((*job).restartAll)},
		{Name: "commit", Run: steps.Quiet((*job).commit), NoReturn: true},
		{Name: "checkpoints", Run: steps.Quiet((*job).updateCheckpoints)},
	}
}

func (j *job) run(ctx context.Context) (err error) {
	if err := j.stage(ctx); err != nil {
		j.unstage(ctx)
		return fmt.Errorf("%w; the node was not changed", err)
	}
	whole := j.env.Reporter.Step(j.title(), 0)
	defer func() { whole.End(err) }()
	back := steps.Back{Title: "Rolling back", Time: rollbackTimeout, Untouched: "the node was not changed", Undone: "the node was rolled back"}
	if err = steps.Run(ctx, j, whole, back, plan()); j.session == nil {
		j.unstage(ctx)
	}
	if err == nil && j.kept != nil {
		return failure.With(j.kept, failure.Hint("the binary was left in place; to restore the stock one, run: kluster component reset --cluster %s", j.opt.Cluster))
	}
	return err
}

// stage copies the new binaries to the node and checks for missing shared libraries.
func (j *job) stage(ctx context.Context) error {
	var files []imageparts.File
	for _, it := range j.items {
		if it.binary != nil {
			files = append(files, imageparts.File{Name: it.name, Content: it.binary.content})
		}
	}
	if len(files) == 0 {
		return nil
	}
	title := strings.Join(xslices.Map(files, func(f imageparts.File) string { return f.Name }), ", ")
	if err := imageparts.Stage(ctx, title, j.Node, files...); err != nil {
		return err
	}
	for _, it := range j.items {
		if it.binary.loader == "" {
			continue
		}
		binary := agentapi.DynamicBinary{Path: staged(it.name), Loader: it.binary.loader}
		reply, err := agentclient.Call(ctx, j.Node, agentapi.StepMissingLibraries.With(binary))
		if err != nil {
			return err
		}
		if missing := strings.Join(reply.MissingLibraries, "\n"); missing != "" {
			return &cluster.InputError{Err: failure.With(fmt.Errorf("%s needs shared libraries that the node does not have", it.binary.Path),
				failure.Output(missing), failure.Hint("link it statically, or install the libraries in the node"))}
		}
	}
	return nil
}

func (j *job) installsProxy() bool { return j.has(kubeProxy) && j.items[0].binary != nil }

func (j *job) prepareProxy(ctx context.Context) error {
	if err := patchProxy(ctx, j.client, true); err != nil {
		return err
	}
	return awaitProxy(ctx, j.client, j.Name)
}

// running returns the job's components that the node still uses. A component can become unused when
// the node switches container runtimes.
func (j *job) running() []item {
	return xslices.Filter(j.items, func(it item) bool { return it.unusedOn(j.node) == "" })
}

// changesHandlers reports whether the job adds or removes a runtime handler.
func (j *job) changesHandlers() bool {
	return slices.ContainsFunc(j.items, func(it item) bool {
		old, _ := j.replacement(it.name)
		return it.handler != "" && (it.binary == nil || old.Handler != it.handler)
	})
}

// affected returns the components to restart or check, in that order.
func (j *job) affected() []item {
	items := j.running()
	if !j.changesHandlers() {
		return items
	}
	items = slices.DeleteFunc(items, func(it item) bool { return it.handler != "" && it.binary == nil })
	return slices.Insert(items, 0, item{component: j.runtimeComponent()})
}

func (j *job) begin(ctx context.Context) error {
	var undo agentapi.Request
	for _, it := range j.items { // the new binary may be hung
		undo = append(undo, agentapi.StepStopBinary.With(agentapi.StopBinary{Path: staged(it.name)}))
	}
	if j.changesHandlers() {
		undo = append(undo, j.reconfigure())
	}
	for _, it := range j.affected() {
		if it.isProcess() {
			undo = append(undo, it.undoStep())
		}
	}
	return j.node.begin(ctx, j.edits, undo...)
}

func (j *job) restartAll(ctx context.Context) error {
	// The agent applies the timeout. This one is for a node that hangs.
	limit := time.Duration(len(j.affected())) * (2*j.opt.Timeout + rollbackTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, cluster.ChangeTimeoutError(limit))
	defer cancel()

	if j.changesHandlers() {
		if _, err := j.session.Call(ctx, j.reconfigure()); err != nil {
			return fmt.Errorf("configuring %s: %w", j.runtime.Name, err)
		}
	}
	for _, it := range j.affected() {
		err := j.verify(ctx, it)
		if err != nil && (!j.opt.NoRollback || ctx.Err() != nil) {
			return err
		}
		j.kept = errors.Join(j.kept, err)
	}
	return nil
}

// verify puts a component into use, and checks that it works.
func (j *job) verify(ctx context.Context, it item) (err error) {
	var binary string
	if it.binary != nil {
		binary = it.bin()
	}
	checker := j.inSession(j.opt.Timeout)
	switch {
	case it.isProcess():
		err = checker.restart(ctx, it.component, binary)
	case it.kind == plugin:
		err = checker.check(ctx, it.name, agentapi.StepTryPlugin.With(agentapi.TryPlugin{Path: it.path, Timeout: j.opt.Timeout}))
	}

	switch {
	case err != nil:
		return err
	case it.startsPods():
		return j.tryPod(ctx, it.component)
	case it.binary != nil:
		return j.tryNetwork(ctx, it.component)
	}
	return nil
}

func (j *job) commit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout) // ignore Ctrl-C, so that the commit's outcome is known
	defer cancel()
	return j.node.commit(ctx)
}

// updateCheckpoints keeps "kluster reset" from undoing the change.
func (j *job) updateCheckpoints(ctx context.Context) error {
	var paths []string
	for _, it := range j.items {
		if it.static {
			paths = append(paths, agentapi.Manifest(it.name))
		}
	}
	if len(paths) == 0 {
		return nil
	}
	return agentclient.Do(ctx, j.Node, agentapi.StepKeepConfig.With(paths))
}

// rollBack restores the previous binaries and waits until they are healthy.
func (j *job) rollBack(ctx context.Context) error {
	if j.session == nil {
		return nil
	}
	err := j.node.rollBack(ctx)
	for _, it := range j.affected() {
		if err == nil && it.isProcess() {
			err = j.afterSession(rollbackTimeout/2).await(ctx, it.component, "")
		}
	}
	return err
}
