package runtimeswap

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agent"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/workload"
)

// A swap copies images to the new runtime, which in a real migration would have to pull them. This file
// finds out whether it could.

// The new runtime gets more time and a second attempt, so that a slow registry is not reported as lost.
const (
	oldProbeTimeout = 10 * time.Second
	newProbeTimeout = 15 * time.Second
)

// LostRegistry is a registry that workloads pulled from, and that the new runtime cannot pull from.
type LostRegistry struct {
	Registry  string         `json:"registry"`
	Workloads []workload.Ref `json:"workloads"`
	// Error is the new runtime's message.
	Error string `json:"error"`
}

// pulledImages returns the names of the images that workloads got from a registry.
func (v *survey) pulledImages() []string {
	return xslices.Distinct(xslices.FlatMap(v.subjects, func(s subject) []string { return v.pulledBy(s.pod) }))
}

func (v *survey) pulledBy(pod *corev1.Pod) []string {
	var names []string
	for _, use := range imageUses(pod) {
		if use.policy != corev1.PullNever && v.isPulled(use.name) {
			names = append(names, use.name)
		}
	}
	return names
}

// isPulled is also true for an image that no node has yet, like that of a nightly CronJob, if its
// registry is in use.
func (v *survey) isPulled(name string) bool {
	if image, exists := v.images[name]; exists {
		return image.IsPulled
	}
	for other, image := range v.images {
		if image.IsPulled && registryOf(other) == registryOf(name) {
			return true
		}
	}
	return false
}

// registryOf takes the fully qualified name of an image or a repository.
func registryOf(name string) string {
	registry, _, _ := strings.Cut(name, "/")
	return registry
}

func repositoryOf(image string) string {
	named, err := reference.ParseNamed(image)
	if err != nil {
		return ""
	}
	return named.Name()
}

// probe returns no results if the node does not answer.
func (s *swap) probe(ctx context.Context, repositories []string, timeout time.Duration) map[string]agentapi.RegistryProbe {
	if len(repositories) == 0 {
		return nil
	}
	request := &agentapi.ProbeRegistries{Repositories: repositories, Timeout: timeout}
	reply, err := agent.Call(ctx, s.node.Env, s.node.Machine, agentapi.Request{ProbeRegistries: request})
	if err != nil && ctx.Err() == nil {
		s.node.Reporter.Note("warning: cannot check the registries of %s: %v", s.node.Machine.Name, err)
	}
	return reply.Registries
}

// measureAccess records how far the old runtime gets in each repository. What an earlier swap has lost
// is still expected, or the next runtime, or a repeated command, would look like the cure.
func (v *survey) measureAccess(ctx context.Context, s *swap) error {
	s.pulled = v.pulledImages()
	earlier := v.nodes[s.node.Machine.Name].LostAccess
	if !s.isDue() {
		s.access = earlier
		return nil
	}

	s.access = map[string]agentapi.Access{}
	repositories := xslices.Distinct(xslices.Map(v.pulledImages(), repositoryOf))
	for repository, result := range s.probe(ctx, repositories, oldProbeTimeout) {
		access := result.Access
		if access.IsBelow(earlier[repository]) {
			access = earlier[repository]
		}
		if access != agentapi.Unreachable {
			s.access[repository] = access
		}
	}
	return context.Cause(ctx)
}

// compareAccess returns the repositories in which the new runtime gets less far, and records them in the node.
func (s *swap) compareAccess(ctx context.Context) map[string]agentapi.RegistryProbe {
	lost := s.probeWorse(ctx, slices.Sorted(maps.Keys(s.access)))
	lost = s.probeWorse(ctx, slices.Sorted(maps.Keys(lost)))

	lostAccess := map[string]agentapi.Access{}
	for repository := range lost {
		lostAccess[repository] = s.access[repository]
	}
	s.recordPulls(ctx, lostAccess)
	return lost
}

func (s *swap) recordPulls(ctx context.Context, lost map[string]agentapi.Access) {
	record := &agentapi.RecordPulls{Images: s.pulled, LostAccess: lost}
	if err := agent.Do(ctx, s.node.Env, s.node.Machine, agentapi.Request{RecordPulls: record}); err != nil && ctx.Err() == nil {
		s.node.Reporter.Note("warning: the next swap may not check the registries: %v", err)
	}
}

func (s *swap) probeWorse(ctx context.Context, repositories []string) map[string]agentapi.RegistryProbe {
	results := s.probe(ctx, repositories, newProbeTimeout)
	maps.DeleteFunc(results, func(repository string, result agentapi.RegistryProbe) bool {
		return !result.Access.IsBelow(s.access[repository])
	})
	return results
}

// lostRegistries groups the workloads that need one of the lost repositories.
func (v *survey) lostRegistries(lost map[string]agentapi.RegistryProbe) []LostRegistry {
	registries := map[string]LostRegistry{}
	for _, s := range v.subjects {
		for _, repository := range xslices.Map(v.pulledBy(s.pod), repositoryOf) {
			result, isLost := lost[repository]
			// The kubelet sends the pod's own credentials to any runtime.
			if !isLost || result.Access == agentapi.Denied && len(s.pod.Spec.ImagePullSecrets) > 0 {
				continue
			}

			name := registryOf(repository)
			users := xslices.Distinct(append(registries[name].Workloads, s.ref))
			message := redact.Text([]byte(strings.ReplaceAll(result.Error, "\n", ": ")))
			registries[name] = LostRegistry{Registry: name, Workloads: users, Error: string(message)}
		}
	}
	return xslices.Map(slices.Sorted(maps.Keys(registries)), func(name string) LostRegistry { return registries[name] })
}

// checkRegistries sets and reports the lost registries of the swapped nodes, and amends the verdict if
// there is one. It runs after the wait for the workloads, because a registry may be one of them.
func (r *run) checkRegistries(ctx context.Context, verdict *workload.Verdict) {
	swapped := xslices.Filter(r.swaps[:len(r.took)], func(s *swap) bool { return s.isDue() || len(s.access) > 0 })
	if len(swapped) == 0 || len(r.survey.pulledImages()) == 0 || ctx.Err() != nil {
		return
	}
	c := swapped[0].cluster
	ctx, cancel := context.WithTimeout(ctx, 2*newProbeTimeout+c.Timeout)
	defer cancel()

	step := c.Reporter.Step("Checking the registries", 0)
	step.End(xslices.Parallel(ctx, swapped, func(ctx context.Context, s *swap) error {
		s.lostRegistries = r.survey.lostRegistries(s.compareAccess(ctx))
		return context.Cause(ctx)
	}))

	warnings := registryWarnings(swapped)
	for _, line := range warnings {
		c.Reporter.Note("%s", line)
	}
	if len(warnings) == 0 || verdict == nil || verdict.Error != "" {
		return
	}

	subjects, err := currentSubjects(ctx, c.Client)
	if err != nil {
		verdict.Ready, verdict.Error = false, err.Error()
		return
	}
	for _, s := range swapped {
		s.blameRegistries(verdict, subjects)
	}
}

// blameRegistries marks the workloads as broken that run on the node, or would, only with a copied image.
func (s *swap) blameRegistries(verdict *workload.Verdict, subjects []subject) {
	for _, lost := range s.lostRegistries {
		cause := fmt.Sprintf("%s cannot pull its image from %s; only the copy that kluster made can run",
			s.to.runtime.Name, lost.Registry)

		for _, ref := range lost.Workloads {
			own := xslices.Filter(subjects, func(other subject) bool { return other.ref == ref })
			pods := xslices.Filter(own, func(other subject) bool { return other.pod.UID != "" })
			isHere := slices.ContainsFunc(own, func(other subject) bool { return other.isOn(s.node.Machine.Name) })
			hasFinished := ref.Kind == "Job" && len(pods) == 0

			if isHere && !hasFinished {
				ready := xslices.Filter(pods, func(other subject) bool { return condition.PodReady(other.pod) })
				markBroken(verdict, workload.Broken{Ref: ref, ReadyPods: len(ready), WantedPods: len(pods), Cause: cause})
			}
		}
	}
}

// markBroken adds a broken workload to a verdict. One that is already broken keeps its cause.
func markBroken(v *workload.Verdict, b workload.Broken) {
	i, exists := slices.BinarySearchFunc(v.Broken, b, func(a, b workload.Broken) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	if exists {
		if known := &v.Broken[i]; known.Cause != b.Cause && !slices.Contains(known.Changes, b.Cause) {
			known.Changes = append(known.Changes, b.Cause)
		}
		return
	}

	v.Broken = slices.Insert(v.Broken, i, b)
	v.Ready, v.NothingTested, v.Workloads = false, false, max(v.Workloads, len(v.Broken))
	for i, result := range v.All {
		if result.Ref == b.Ref {
			v.All[i].Status, v.All[i].Reason = workload.StatusBroken, b.Cause
		}
	}
}
