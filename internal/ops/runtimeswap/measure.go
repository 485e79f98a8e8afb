package runtimeswap

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/ops/workload/containerenv"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// parallelMeasurements limits the concurrent commands in nodes.
const parallelMeasurements = 4

// measurements holds the settings of each workload's containers before the swap, by container name.
type measurements map[workload.Ref]map[string]*containerenv.Settings

// measureAll measures one ready pod of each of the user's workloads. It leaves out the containers that
// it cannot measure, because they only matter if they break.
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
			containers := map[string]*containerenv.Settings{}
			all[ref] = containers
			group.Go(func() error {
				for _, c := range history.Statuses(pod) {
					containers[c.Name], _ = s.meter().Measure(ctx, pod, c)
				}
				return nil
			})
		}
	}
	_ = group.Wait()
	return all
}

func (s *swap) meter() containerenv.Meter {
	return containerenv.Meter{Provider: s.node.Provider, Node: s.node.Machine, Client: s.node.Client, PauseImage: s.pause}
}

// swapOf returns the swap that changes a pod's node.
func swapOf(pod *corev1.Pod, swaps []*swap) (*swap, bool) {
	return xslices.Find(swaps, func(s *swap) bool { return s.isDue() && s.node.Machine.Name == pod.Spec.NodeName })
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

// differences returns the settings that differ for the failing container of a broken workload.
func (m measurements) differences(ctx context.Context, b workload.Broken, swapped []*swap) containerenv.Differences {
	var none containerenv.Differences
	if b.Pod == nil {
		return none
	}
	s, isSwapped := swapOf(b.Pod, swapped)
	failing, found := suspectIn(b.Pod)
	if !isSwapped || !found {
		return none
	}
	before := m[b.Ref][failing.Name]
	if before == nil { // it was not running, like a CronJob or a workload that an earlier swap broke
		return none
	}

	after, err := s.meter().Measure(ctx, b.Pod, failing)
	if err != nil {
		return containerenv.Differences{Fitting: []string{fmt.Sprintf("cannot measure the settings of container %s: %v", failing.Name, err)}}
	}
	unseen := containerenv.Unseen{
		LosesIOUring: s.from.Features().IOUring && !s.to.Features().IOUring,
		LosesTun:     s.from.Features().Tun && !s.to.Features().Tun,
	}
	return containerenv.Compare(before, after, unseen, b.Cause+"\n"+b.Line)
}
