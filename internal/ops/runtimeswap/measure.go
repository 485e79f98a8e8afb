package runtimeswap

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/ops/workload/containerenv"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// parallelMeasurements limits the concurrent commands in nodes.
const parallelMeasurements = 4

// measurements holds the settings of each workload's containers before the swap, by container name.
type measurements map[workload.Ref]map[string]measurement

// measurement has an error that only matters if the container breaks.
type measurement struct {
	settings *containerenv.Settings
	err      error
}

// measureAll measures one ready pod of each of the user's workloads.
func measureAll(ctx context.Context, now *workload.State, swaps []*swap) measurements {
	all := measurements{}
	var group errgroup.Group
	group.SetLimit(parallelMeasurements)
	for _, ref := range now.Workloads() {
		for _, pod := range now.Pods(ref) {
			s, isSwapped := swapOf(pod, swaps)
			if !isSwapped || !readiness.PodReady(pod) || now.IsSystem(ref) || all[ref] != nil {
				continue
			}
			containers := map[string]measurement{}
			all[ref] = containers
			group.Go(func() error {
				for _, c := range history.Statuses(pod) {
					settings, err := s.meter().Measure(ctx, pod, c)
					containers[c.Name] = measurement{settings, err}
				}
				return nil
			})
		}
	}
	_ = group.Wait()
	return all
}

func (s *swap) meter() containerenv.Meter {
	return containerenv.Meter{Node: s.node, Client: s.cluster.Client, PauseImage: s.pause}
}

// swapOf returns the swap that changes a pod's node.
func swapOf(pod *corev1.Pod, swaps []*swap) (*swap, bool) {
	return xslices.Find(swaps, func(s *swap) bool { return s.isDue() && s.node.Name == pod.Spec.NodeName })
}

// suspectIn returns the container that most likely broke a pod. A broken pod may be Ready.
func suspectIn(pod *corev1.Pod) (corev1.ContainerStatus, bool) {
	created := xslices.Filter(history.Statuses(pod), func(c corev1.ContainerStatus) bool { return c.ContainerID != "" })
	unready := xslices.Filter(created, func(c corev1.ContainerStatus) bool { return !c.Ready })
	restarted := xslices.Filter(created, func(c corev1.ContainerStatus) bool { return c.RestartCount > 0 })
	main := xslices.Filter(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running != nil })

	suspects := slices.Concat(unready, restarted, main)
	if len(suspects) == 0 {
		return corev1.ContainerStatus{}, false
	}
	return suspects[0], true
}

// differences returns the settings that differ for the failing container of a pod. line is from its log.
func (m measurements) differences(ctx context.Context, ref workload.Ref, pod *corev1.Pod, line string, swapped []*swap) containerenv.Differences {
	var none containerenv.Differences
	if pod == nil {
		return none
	}
	s, isSwapped := swapOf(pod, swapped)
	failing, found := suspectIn(pod)
	before, wasRunning := m[ref][failing.Name] // unlike a CronJob, or a workload that an earlier swap broke
	if !isSwapped || !found || !wasRunning {
		return none
	}

	after, err := s.meter().Measure(ctx, pod, failing)
	if err := cmp.Or(before.err, err); err != nil {
		s.cluster.Reporter.Note("warning: cannot compare the settings of container %s of %s: %v", failing.Name, ref, err)
		return none
	}
	unseen := containerenv.Unseen{
		LosesIOUring: s.from.Features().IOUring && !s.to.Features().IOUring,
		LosesTun:     s.from.Features().Tun && !s.to.Features().Tun,
	}
	return containerenv.Compare(before.settings, after, unseen, line)
}

// mountChanges compares the mount tables of the working workloads. Each line names those that it concerns.
func (m measurements) mountChanges(ctx context.Context, c *change.Change, verdict *workload.Verdict, swapped []*swap) []string {
	working := xslices.Filter(verdict.All, func(r workload.Result) bool { return r.Status == workload.StatusWorking && m[r.Ref] != nil })
	found := make([][]string, len(working))
	var group errgroup.Group
	group.SetLimit(parallelMeasurements)
	for i, r := range working {
		group.Go(func() error {
			found[i] = m.mountChangesOf(ctx, r.Ref, c.Workloads.Latest().Pods(r.Ref), swapped)
			return nil
		})
	}
	_ = group.Wait()

	affected := map[string][]string{}
	for i, lines := range found {
		for _, line := range xslices.Distinct(lines) {
			affected[line] = append(affected[line], working[i].String())
		}
	}
	const mostNames = 3
	return xslices.Map(slices.Sorted(maps.Keys(affected)), func(line string) string {
		return status.Few(affected[line], mostNames) + ": " + line
	})
}

// mountChangesOf measures the running containers of one pod on a swapped node.
func (m measurements) mountChangesOf(ctx context.Context, ref workload.Ref, pods []*corev1.Pod, swapped []*swap) []string {
	for _, pod := range xslices.Filter(pods, readiness.PodReady) {
		s, isSwapped := swapOf(pod, swapped)
		if !isSwapped {
			continue
		}
		var lines []string
		for _, container := range history.Statuses(pod) {
			before := m[ref][container.Name].settings
			if before == nil || container.State.Running == nil {
				continue
			}
			after, err := s.meter().Measure(ctx, pod, container)
			if err != nil {
				return []string{"cannot compare the mounts: " + err.Error()}
			}
			lines = append(lines, containerenv.CompareMounts(before, after)...)
		}
		return lines
	}
	return nil
}
