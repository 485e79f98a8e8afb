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
	opt         Options
	items       []item
	edits       []edit
	client      kubernetes.Interface
	transaction *transaction
	kept        error // health check failures that Options.NoRollback tolerated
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
	if err = steps.Run(ctx, j, whole, back, plan()); j.transaction == nil {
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
		missing, err := j.call(ctx, "missing_libraries", staged(it.name), it.binary.loader)
		if err != nil {
			return err
		}
		if missing != "" {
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

func (j *job) begin(ctx context.Context) (err error) {
	var undo [][]string
	for _, it := range j.items {
		undo = append(undo, []string{"signal", "KILL", staged(it.name)}) // the new binary may be hung
	}
	if j.changesHandlers() {
		undo = append(undo, j.reconfigure(), j.function("restart", j.runtimeComponent()))
	}
	for _, it := range j.running() {
		if it.isProcess() {
			undo = append(undo, j.function("restart", it.component))
		}
	}
	j.transaction, err = j.node.begin(ctx, j.edits, append(undo, []string{"allow_api"}, []string{"remove_probes"}))
	return err
}

func (j *job) restartAll(ctx context.Context) error {
	items := j.running()
	if j.changesHandlers() {
		if _, err := j.call(ctx, j.reconfigure()...); err != nil {
			return fmt.Errorf("configuring %s: %w", j.runtime.Name, err)
		}
		items = slices.DeleteFunc(items, func(it item) bool { return it.handler != "" && it.binary == nil })
		items = slices.Insert(items, 0, item{component: j.runtimeComponent()})
	}
	for _, it := range items {
		var binary string
		if it.binary != nil {
			binary = it.bin()
		}
		limited, cancel := j.limit(ctx)
		err := j.restart(limited, it.component, binary)
		if err == nil && it.binary != nil {
			err = j.tryNetwork(limited, it.component)
		}
		cancel()
		if err != nil && j.opt.NoRollback && ctx.Err() == nil {
			j.kept = errors.Join(j.kept, err)
			_, err = j.call(ctx, "finish_restart", it.name) // the restart may have timed out halfway
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (j *job) commit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout) // ignore Ctrl-C, so that the commit's outcome is known
	defer cancel()
	return j.transaction.commit(ctx)
}

// updateCheckpoints keeps "kluster reset" from undoing the change.
func (j *job) updateCheckpoints(ctx context.Context) error {
	var paths []string
	for _, it := range j.items {
		if it.static {
			paths = append(paths, it.manifest())
		}
	}
	if len(paths) == 0 {
		return nil
	}
	return agentclient.Do(ctx, j.Node, agentapi.StepKeepConfig.With(paths))
}

// rollBack restores the previous binaries and waits until they are healthy.
func (j *job) rollBack(ctx context.Context) error {
	if j.transaction == nil {
		return nil
	}
	err := j.transaction.end(ctx)
	if err == nil && j.changesHandlers() {
		err = j.await(ctx, j.runtimeComponent(), "")
	}
	for _, it := range j.running() {
		if err == nil && it.isProcess() {
			err = j.await(ctx, it.component, "")
		}
	}
	return err
}
