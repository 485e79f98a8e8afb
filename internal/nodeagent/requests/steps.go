package requests

import (
	"context"
	"encoding/json"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/edits"
	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// Handle runs the steps of a request.
func (n *Node) Handle(ctx context.Context, request agentapi.Request) agentapi.Reply {
	var reply agentapi.Reply
	if err := runSteps(ctx, request, n.actions(&reply), n.queries(&reply)); err != nil {
		return agentapi.Reply{Error: err.Error()}
	}
	return reply
}

// runSteps lets adjacent queries overlap, because every lease of a pool waits for them.
func runSteps(ctx context.Context, request agentapi.Request, actions, queries handlers) error {
	var running errgroup.Group
	for _, step := range request {
		if query, ok := queries[step.Kind]; ok {
			running.Go(func() error { return query(ctx, step.Args) })
			continue
		}
		if err := running.Wait(); err != nil {
			return err
		}

		action, ok := actions[step.Kind]
		if !ok {
			return fmt.Errorf("unknown step %q", step.Kind)
		}
		if err := action(ctx, step.Args); err != nil {
			return err
		}
	}
	return running.Wait()
}

// actions returns the handlers of the steps that run alone.
func (n *Node) actions(reply *agentapi.Reply) handlers {
	h := handlers{}
	handle(h, agentapi.StepSaveConfig, configFiles{n}.save)
	handle(h, agentapi.StepKeepConfig, configFiles{n}.keep)
	handle(h, agentapi.StepRepairConfig, configFiles{n}.repair)
	handle(h, agentapi.StepFollowSwap, n.followSwap)

	answer(h, agentapi.StepEtcd, &reply.Etcd, n.callEtcd)
	handle(h, agentapi.StepStageEtcd, controlPlane{n}.stageEtcd)
	handle(h, agentapi.StepSwapEtcd, controlPlane{n}.swapEtcd)
	handlePlain(h, agentapi.StepCheckControlPlane, controlPlane{n}.check)

	handlePlain(h, agentapi.StepTakeOver, n.takeOver)
	handle(h, agentapi.StepInstall, n.install)
	handle(h, agentapi.StepCommit, n.commit)
	handle(h, agentapi.StepRollBack, n.rollBack)
	handlePlain(h, agentapi.StepUnstage, n.unstage)

	handle(h, agentapi.StepRestart, n.restart)
	handle(h, agentapi.StepStopBinary, n.stopBinary)
	answer(h, agentapi.StepAwaitHealthy, &reply.Health, n.awaitHealthy)
	answer(h, agentapi.StepTryPod, &reply.Health, n.tryPod)
	answer(h, agentapi.StepTryPlugin, &reply.Health, n.tryPlugin)

	handle(h, agentapi.StepStopRuntime, n.phase(boot.StopRuntime))
	handle(h, agentapi.StepUseRuntime, n.phase(useRuntime))
	handle(h, agentapi.StepStartRuntime, n.phase(boot.StartRuntime))
	handle(h, agentapi.StepRecordRuntime, n.phase(recordRuntime))
	handlePlain(h, agentapi.StepRestoreRuntime, func(ctx context.Context) error { return boot.RestoreRuntime(ctx, n.machine()) })

	handle(h, agentapi.StepSuspend, podControl{n}.suspend)
	handle(h, agentapi.StepKill, podControl{n}.kill)
	handle(h, agentapi.StepForget, podControl{n}.forget)
	handle(h, agentapi.StepRelease, podControl{n}.release)
	handlePlain(h, agentapi.StepClearHistory, n.clearHistory)

	handle(h, agentapi.StepAddTodo, n.addTodo)
	handle(h, agentapi.StepDropTodo, n.dropTodo)
	handle(h, agentapi.StepHold, seeder{n}.hold)
	answer(h, agentapi.StepFill, &reply.Filled, seeder{n}.fill)
	handle(h, agentapi.StepUnhold, func(_ context.Context, seeds []agentapi.Seed) error { return seeder{n}.unhold(seeds...) })
	handle(h, agentapi.StepRecord, n.record)
	answer(h, agentapi.StepCompareFiles, &reply.Files, ownFiles{n}.compare)
	answer(h, agentapi.StepFindInitOnly, &reply.InitOnly, n.findInitOnly)

	answer(h, agentapi.StepTryPulls, &reply.Pulls, n.tryPulls)
	handle(h, agentapi.StepRecordLostPulls, n.recordLostPulls)
	handle(h, agentapi.StepRestorePulls, n.restorePulls)
	return h
}

// queries returns the handlers of the steps that change nothing.
func (n *Node) queries(reply *agentapi.Reply) handlers {
	h := handlers{}
	answer(h, agentapi.StepInspect, &reply.Node, n.inspect)
	answer(h, agentapi.StepInspectRuntime, &reply.Runtime, n.inspectRuntime)
	answer(h, agentapi.StepMeasure, &reply.Measured, n.measurePods)
	answer(h, agentapi.StepPID, &reply.PID, n.pidOf)
	answer(h, agentapi.StepMissingLibraries, &reply.MissingLibraries, n.missingLibraries)
	answer(h, agentapi.StepVolumes, &reply.Volumes, n.volumes)
	answerPlain(h, agentapi.StepUnusedSettings, &reply.UnusedSettings, n.unusedSettings)
	answerPlain(h, agentapi.StepPullSetup, &reply.PullSetup, n.pullSetup)
	answer(h, agentapi.StepDefaultOCI, &reply.DefaultOCI, n.defaultOCI)
	handlePlain(h, agentapi.StepCheckConfig, n.checkConfig)
	handlePlain(h, agentapi.StepGenerated, func(context.Context) error {
		reply.Generated = edits.Generated(n.Root)
		return nil
	})
	handlePlain(h, agentapi.StepConfig, func(context.Context) error {
		reply.Config = configFiles{n}.inspect()
		return nil
	})
	handlePlain(h, agentapi.StepImages, func(ctx context.Context) error {
		reply.Images, _ = n.imageIDs(ctx) // a broken runtime can still be swapped
		return nil
	})
	return h
}

func (n *Node) callEtcd(ctx context.Context, r agentapi.Etcd) (agentapi.EtcdReply, error) {
	return etcd.Do(ctx, n.Conf.Addrs[0], r)
}

// handlers maps kinds of steps to their functions.
type handlers map[string]func(ctx context.Context, args json.RawMessage) error

func handle[Args any](h handlers, kind agentapi.Kind[Args], run func(context.Context, Args) error) {
	h[string(kind)] = func(ctx context.Context, encoded json.RawMessage) error {
		var args Args
		if err := json.Unmarshal(encoded, &args); err != nil {
			return fmt.Errorf("reading the step %s: %w", kind, err)
		}
		return run(ctx, args)
	}
}

// answer is like handle, for a step that has a result.
func answer[Args, R any](h handlers, kind agentapi.Kind[Args], result *R, run func(context.Context, Args) (R, error)) {
	handle(h, kind, func(ctx context.Context, args Args) (err error) {
		*result, err = run(ctx, args)
		return err
	})
}

// handlePlain and answerPlain are for the steps that have no arguments.
func handlePlain(h handlers, step agentapi.Step, run func(context.Context) error) {
	h[step.Kind] = func(ctx context.Context, _ json.RawMessage) error { return run(ctx) }
}

func answerPlain[R any](h handlers, step agentapi.Step, result *R, run func(context.Context) (R, error)) {
	handlePlain(h, step, func(ctx context.Context) (err error) {
		*result, err = run(ctx)
		return err
	})
}
