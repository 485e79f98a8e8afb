package runtimeswap

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// LostRegistry is a registry that workloads pulled from, and that the new runtime cannot pull from.
type LostRegistry struct {
	Registry  string         `json:"registry"`
	Workloads []workload.Ref `json:"workloads"`
	// Error is the new runtime's message.
	Error string `json:"error"`
}

// ImageCheck says what a swap has found out about an image.
type ImageCheck struct {
	// Image is as the pods name it.
	Image   string       `json:"image"`
	Outcome ImageOutcome `json:"outcome"`
	Reason  string       `json:"reason,omitempty"`
}

// ImageOutcome says whether a new node with the new runtime would get an image.
type ImageOutcome string

// The values of ImageOutcome, from the best to the worst.
const (
	ImageLoaded     ImageOutcome = "loaded"
	ImagePulled     ImageOutcome = "pulled"
	ImageNotChecked ImageOutcome = "not checked"
	ImageLost       ImageOutcome = "lost"
)

// failedPull is a pull that did not work with the new runtime.
type failedPull struct {
	*pull
	key, message string
	// excuse says why the failure may not be due to the swap. It is empty if the pull is lost.
	excuse string
}

// pullAfter amends the verdict. It runs after the wait for the workloads, because a registry may be one of them.
func (r *run) pullAfter(ctx context.Context, done []*swap, verdict *workload.Verdict) error {
	results := r.pullOn(ctx, done, "Pulling images with the new runtime")
	if len(done) == 0 || len(r.survey.subjects) == 0 || ctx.Err() != nil {
		return context.Cause(ctx)
	}

	subjects, err := currentSubjects(ctx, done[0].cluster.Client)
	if err != nil {
		return err
	}

	for _, s := range done {
		failed := s.failedPulls(r.pulls, results[s])
		s.lostRegistries = lostRegistries(failed)
		s.recordLostPulls(ctx, s.stillLost(failed))
		failed = append(failed, r.survey.skippedPulls()...)
		s.imageChecks = r.survey.checksOf(failed)
		for _, f := range failed {
			s.blame(verdict, f, subjects)
		}
	}
	return nil
}

func (s *swap) failedPulls(pulls map[string]*pull, results pullResults) []failedPull {
	var failed []failedPull
	for _, key := range slices.Sorted(maps.Keys(pulls)) {
		f := failedPull{pull: pulls[key], key: key, message: messageOf(results[key])}

		switch outcome := results[key].Outcome; {
		case outcome == agentapi.Pulled:
			continue
		case outcome == agentapi.RateLimited:
			f.excuse = "its registry limits the rate of pulls"
		case outcome != agentapi.PullFailed:
			f.excuse = "the pull did not finish"
		case !slices.Contains(s.expectedPulls(), key):
			f.excuse = "it could not be pulled before the swap either, and kluster has not loaded it"
			if old := messageOf(s.oldResults[key]); old != "" {
				f.message += "; before the swap: " + old
			}
		}
		failed = append(failed, f)
	}
	return failed
}

func messageOf(result agentapi.PullResult) string {
	return string(redact.Text([]byte(strings.ReplaceAll(result.Error, "\n", ": "))))
}

// skippedPulls returns the images that kluster has neither loaded nor tried to pull.
func (v *survey) skippedPulls() []failedPull {
	var skipped []failedPull
	for _, s := range v.subjects {
		for _, use := range imageUses(s.pod) {
			if v.needsPull(use) || v.isLoaded(use) {
				continue
			}
			p := &pull{ImagePull: agentapi.ImagePull{Image: use.image}, name: use.name, workloads: []workload.Ref{s.ref}}
			f := failedPull{pull: p, excuse: "its pull policy is Never, and kluster has not loaded it"}
			if use.name == "" {
				f.excuse = "its name is invalid"
			}
			skipped = append(skipped, f)
		}
	}
	return skipped
}

// checksOf returns one outcome for each image. Pods may pull it in several ways, of which the worst counts.
func (v *survey) checksOf(failed []failedPull) []ImageCheck {
	checks := map[string]ImageCheck{}
	for _, s := range v.subjects {
		for _, use := range imageUses(s.pod) {
			if v.needsPull(use) {
				checks[use.image] = ImageCheck{Image: use.image, Outcome: ImagePulled}
			} else if _, exists := checks[use.image]; !exists {
				checks[use.image] = ImageCheck{Image: use.image, Outcome: ImageLoaded}
			}
		}
	}
	for _, f := range failed {
		if f.excuse == "" {
			checks[f.Image] = ImageCheck{Image: f.Image, Outcome: ImageLost, Reason: f.message}
		} else if checks[f.Image].Outcome != ImageLost {
			checks[f.Image] = ImageCheck{Image: f.Image, Outcome: ImageNotChecked, Reason: f.excuse}
		}
	}
	return xslices.Map(slices.Sorted(maps.Keys(checks)), func(image string) ImageCheck { return checks[image] })
}

// expectedPulls returns the keys of the pulls that the node could do with the old runtime, or an earlier one.
func (s *swap) expectedPulls() []string { return slices.Concat(s.pulledBefore, s.lostBefore) }

func (s *swap) stillLost(failed []failedPull) []string {
	lost := xslices.Filter(failed, func(f failedPull) bool { return f.excuse == "" || slices.Contains(s.lostBefore, f.key) })
	return xslices.Map(lost, func(f failedPull) string { return f.key })
}

func lostRegistries(failed []failedPull) []LostRegistry {
	registries := map[string]LostRegistry{}
	for _, f := range failed {
		if name := registryOf(f.name); f.excuse == "" {
			users := xslices.Distinct(slices.Concat(registries[name].Workloads, f.workloads))
			registries[name] = LostRegistry{Registry: name, Workloads: users, Error: cmp.Or(registries[name].Error, f.message)}
		}
	}
	return xslices.Map(slices.Sorted(maps.Keys(registries)), func(name string) LostRegistry { return registries[name] })
}

// blame adds a failed pull to the verdict, for the workloads that run on the node or would.
func (s *swap) blame(verdict *workload.Verdict, f failedPull, subjects []subject) {
	for _, ref := range f.workloads {
		own := xslices.Filter(subjects, func(other subject) bool { return other.ref == ref })
		pods := xslices.Filter(own, func(other subject) bool { return other.pod.UID != "" })
		isHere := slices.ContainsFunc(own, func(other subject) bool { return other.isOn(s.node.Name) })
		hasFinished := ref.Kind == "Job" && len(pods) == 0
		if !isHere || hasFinished {
			continue
		}

		if f.excuse != "" {
			markNotChecked(verdict, workload.Warning{Ref: ref, Text: "the pull of " + f.Image + ": " + f.excuse, Line: f.message})
			continue
		}
		ready := xslices.Filter(pods, func(other subject) bool { return readiness.PodReady(other.pod) })
		markBroken(verdict, workload.Broken{
			Ref: ref, ReadyPods: len(ready), WantedPods: len(pods), Line: f.message,
			Cause: fmt.Sprintf("%s cannot pull its image from %s, so a new node could not run it", s.to.RuntimeText(), registryOf(f.name)),
		})
	}
}

func markNotChecked(v *workload.Verdict, w workload.Warning) {
	if !slices.ContainsFunc(v.NotChecked, func(known workload.Warning) bool { return known.Ref == w.Ref && known.Text == w.Text }) {
		v.NotChecked = append(v.NotChecked, w)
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
