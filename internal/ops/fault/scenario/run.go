package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// Cluster is the cluster that a scenario runs against.
type Cluster interface {
	Name() string
	Machines(ctx context.Context) ([]Machine, error)
	// Leader returns the name of the node that runs the etcd leader.
	Leader(ctx context.Context) (string, error)
	Fault(ctx context.Context, spec faultspec.Spec) (*faultspec.Active, error)
	Faults(ctx context.Context) ([]faultspec.Active, error)
	// Clear undoes faults, ignoring any that are already undone.
	Clear(ctx context.Context, ids []string) error

	// Unready returns the Nodes that are not Ready, as a map from name to reason.
	Unready(ctx context.Context) (map[string]string, error)
	// Answers checks API server readiness through the given control plane node or load balancer. Write
	// checks that an API write through it succeeds.
	Answers(ctx context.Context, by Machine) error
	Write(ctx context.Context, by Machine) error
	// PodsReady returns nil if at least one pod matches and all matching pods are Ready.
	PodsReady(ctx context.Context, pods Pods) error
	// Command runs a command on the host and returns its exit status and the tail of its output.
	Command(ctx context.Context, args []string) (code int, output string, err error)
	// CleanUp removes the objects that Write created.
	CleanUp(ctx context.Context) error
}

// Timing holds the poll interval (Poll), the timeout for one check (Ask) and the cleanup timeout
// (CleanUp).
type Timing struct {
	Poll, Ask, CleanUp time.Duration
}

// DefaultTiming is the Timing for real clusters.
var DefaultTiming = Timing{Poll: 500 * time.Millisecond, Ask: 5 * time.Second, CleanUp: 2 * time.Minute}

type run struct {
	cluster Cluster
	timing  Timing

	mu       sync.Mutex
	injected []string            // IDs of injected faults
	names    map[string][]string // names of the selected nodes, keyed by Fault.As
	wrote    bool
}

// Run runs a scenario and returns a report of all its steps, including skipped ones. The error
// explains why the scenario failed.
func Run(ctx context.Context, s *Scenario, c Cluster, t Timing, reporter status.Reporter) (*Report, error) {
	began := time.Now()
	r := &run{cluster: c, timing: t, names: map[string][]string{}}
	report := &Report{Scenario: s.Name, Cluster: c.Name(), Steps: Plan(s.Steps)}
	err := r.scenario(ctx, s, report.Steps, reporter)
	clean := &StepReport{Name: "clean up", State: Skipped}
	if len(r.injected) > 0 || r.wrote { // all steps have returned, so no lock is needed
		cleanErr := r.cleanUp(context.WithoutCancel(ctx), clean, reporter)
		report.Steps = append(report.Steps, clean)
		err = errors.Join(err, cleanErr)
	}
	report.Passed, report.Seconds = err == nil, seconds(began)
	return report, err
}

func (r *run) scenario(ctx context.Context, s *Scenario, reports []*StepReport, reporter status.Reporter) error {
	limit := duration(cmp.Or(s.Timeout, DefaultTimeout))
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("scenario %s timed out after %v", s.Name, limit))
	defer cancel()
	machines, err := r.cluster.Machines(ctx)
	if err != nil {
		return err
	}
	if err := s.Needs.meets(machines); err != nil {
		return failure.With(fmt.Errorf("scenario %s: %w", s.Name, err), failure.Exit(failure.CodeUsage))
	}
	for i := range s.Steps {
		if err := r.step(ctx, &s.Steps[i], reports[i], reporter); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) step(ctx context.Context, s *Step, report *StepReport, reporter status.Reporter) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	began := time.Now()
	progress := reporter.Step(report.Name, duration(s.estimate()))
	err := r.do(ctx, s, report, progress)
	if ctx.Err() != nil && err != nil {
		err = context.Cause(ctx)
	}
	if err != nil && s.Parallel == nil {
		err = fmt.Errorf("%s: %w", report.Name, err)
	}
	progress.End(err)
	report.end(began, err)
	return err
}

func (r *run) do(ctx context.Context, s *Step, report *StepReport, progress status.Step) error {
	switch {
	case s.Fault != nil:
		return r.fault(ctx, s.Fault, report)
	case s.Clear:
		return r.clear(ctx)
	case s.Wait != nil && s.Wait.Until == nil:
		if !wait.For(ctx, duration(s.Wait.For)) {
			return context.Cause(ctx)
		}
		return nil
	case s.Wait != nil:
		return r.until(ctx, *s.Wait.Until, duration(cmp.Or(s.Wait.Timeout, DefaultWait)), progress)
	case s.Check != nil:
		within := duration(s.Check.Within)
		if err := r.until(ctx, *s.Check.That, within, progress); err != nil {
			return err
		}
		return r.keepsHolding(ctx, *s.Check.That, within, duration(s.Check.During))
	}
	return r.parallel(ctx, s.Parallel, report.Steps, progress)
}

// parallel runs steps concurrently. A failing step does not cancel the others.
func (r *run) parallel(ctx context.Context, steps []Step, reports []*StepReport, reporter status.Reporter) error {
	errs := make([]error, len(steps))
	var all sync.WaitGroup
	for i := range steps {
		all.Go(func() { errs[i] = r.step(ctx, &steps[i], reports[i], reporter) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// spec returns the fault without the nodes that its selectors stand for.
func (f *Fault) spec() (faultspec.Spec, error) {
	spec := faultspec.Spec{Kind: faultspec.Kind(f.Kind), For: duration(f.For), Params: f.Params}
	spec, err := spec.WithPods(f.Pods, f.FromPods)
	if err == nil && f.Pods != nil && len(f.From) > 0 {
		spec.Params[faultspec.ParamFrom] = strings.Join(f.From, ",")
	}
	return spec, err
}

// resolve returns the fault with the nodes that match its selectors now.
func (r *run) resolve(ctx context.Context, f *Fault) (faultspec.Spec, error) {
	spec, err := f.spec()
	if err != nil || spec.TargetsPods() {
		return spec, err
	}
	machines, err := r.find(ctx, f.Nodes)
	if err != nil {
		return spec, err
	}
	spec.Nodes = names(machines)
	if len(f.From) == 0 {
		return spec, nil
	}
	from, err := r.find(ctx, f.From)
	if err != nil {
		return spec, err
	}
	from = pick(from, func(m Machine) bool { return !slices.Contains(spec.Nodes, m.Name) })
	if len(from) == 0 {
		return spec, errors.New(`"from" must select at least one node that is not in "nodes"`)
	}
	spec.Params[faultspec.ParamFrom] = strings.Join(names(from), ",")
	return spec, nil
}

func (r *run) fault(ctx context.Context, f *Fault, report *StepReport) error {
	spec, err := r.resolve(ctx, f)
	if err != nil {
		return err
	}
	report.Nodes = spec.Nodes
	active, err := r.cluster.Fault(ctx, spec)
	if err != nil {
		return err
	}
	report.Fault, report.Nodes = active.ID, active.Nodes
	r.mu.Lock()
	defer r.mu.Unlock()
	if active.Lasts() {
		r.injected = append(r.injected, active.ID)
	}
	if f.As != "" {
		r.names[f.As] = active.Nodes
	}
	return nil
}

// clear undoes the faults that the scenario has injected.
func (r *run) clear(ctx context.Context) error {
	r.mu.Lock()
	ids := slices.Clone(r.injected)
	r.mu.Unlock()
	if len(ids) == 0 {
		return nil
	}
	if err := r.cluster.Clear(ctx, ids); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.injected = slices.DeleteFunc(r.injected, func(id string) bool { return slices.Contains(ids, id) })
	return nil
}

// cleanUp undoes the scenario's faults and removes its test writes.
func (r *run) cleanUp(ctx context.Context, report *StepReport, reporter status.Reporter) error {
	ctx, cancel := context.WithTimeout(ctx, r.timing.CleanUp)
	defer cancel()
	began := time.Now()
	progress := reporter.Step(report.Name, 0)
	err := r.clear(ctx)
	if r.wrote {
		err = errors.Join(err, r.cluster.CleanUp(ctx))
	}
	if err != nil {
		err = fmt.Errorf("cleaning up: %w", err)
	}
	progress.End(err)
	report.end(began, err)
	return err
}
