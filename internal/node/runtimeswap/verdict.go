package runtimeswap

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/load/clusterimages"
	"github.com/kluster-project/kluster/internal/logs/nodehistory"
	"github.com/kluster-project/kluster/internal/workload"
)

// swapAndCheck swaps the nodes, and gives each result the verdict on the workloads.
func swapAndCheck(ctx context.Context, env *cluster.Env, opt Options, swaps []*swap) ([]Swapped, error) {
	before, err := inspectWorkloads(ctx, env, opt, swaps)
	if err != nil {
		return nil, fmt.Errorf("%w; running workloads were not affected", err)
	}
	began := time.Now()
	done, err := swapEach(ctx, swaps)
	nodehistory.NoteCommand(ctx, env.Provider, opt.Cluster, "runtime swap", began)

	verdict, err := swaps[0].workloads.End(ctx, err, opt.Timeout)
	if verdict != nil && len(verdict.Broken) > 0 {
		swapped := xslices.Filter(swaps[:len(done)], (*swap).isDue)
		step := env.Reporter.Step("Comparing the settings of containers", 0)
		verdict.Broken = xslices.ParallelMap(verdict.Broken, func(b workload.Broken) workload.Broken {
			b.Changes = append(risksOf(b.Ref, swaps), before.changes(ctx, b, swapped)...)
			return b
		})
		step.End(context.Cause(ctx))
		verdict.Undo = undoCommands(swapped)
		err = wait.CauseOr(ctx, err)
	}
	verdict.Report(env.Reporter)
	for i := range done {
		done[i].Verdict = verdict
	}
	return done, err
}

// inspectWorkloads records the images, workloads and container settings before the first swap.
func inspectWorkloads(ctx context.Context, env *cluster.Env, opt Options, swaps []*swap) (measurements, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Timeout, cluster.ChangeTimeoutError(opt.Timeout))
	defer cancel()
	first := swaps[0].node
	images, err := clusterimages.Survey(ctx, env, first.Client, first.Cluster)
	if err != nil {
		return nil, err
	}
	workloads := workload.Begin(ctx, env, workload.Options{Cluster: opt.Cluster, Client: first.Client, Trial: true})
	for _, s := range swaps {
		s.images, s.workloads = images, workloads
		s.node.IsBroken = workloads.IsBroken
	}
	findRisks(workloads.Before(), swaps)
	for _, line := range Warnings(xslices.Map(swaps, (*swap).result)) {
		env.Reporter.Note("%s", line)
	}
	return measureAll(ctx, workloads.Before(), swaps), context.Cause(ctx)
}

// undoCommands returns one command for each combination of runtimes that the nodes had.
func undoCommands(swapped []*swap) []string {
	nodes := map[string][]string{}
	for _, s := range swapped {
		line := "kluster runtime swap --cluster " + s.opt.Cluster + " --to " + s.from.runtime.Name
		if ociName(s.from.oci) != ociName(s.to.oci) {
			line += " --oci-runtime " + ociName(s.from.oci)
		}
		nodes[line] = append(nodes[line], s.node.Machine.Name)
	}
	var commands []string
	for _, line := range slices.Sorted(maps.Keys(nodes)) {
		if len(nodes[line]) == len(swapped[0].node.Cluster) {
			commands = append(commands, line+" --all")
		} else {
			commands = append(commands, line+" --node "+strings.Join(nodes[line], ","))
		}
	}
	return commands
}
