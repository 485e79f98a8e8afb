package runtimeswap

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// A swap keeps or copies the images that a new node would have to pull. So the old runtime pulls each of them
// before the swap, and the new one after it.

// pull is the pull of an image with one list of pull secrets.
type pull struct {
	agentapi.ImagePull
	// name is fully qualified.
	name      string
	workloads []workload.Ref
}

// pullResults is keyed like survey.pulls.
type pullResults map[string]agentapi.PullResult

// findPulls returns the pulls that the workloads need. A key names the image and the secrets.
func (v *survey) findPulls(ctx context.Context, client kubernetes.Interface) (map[string]*pull, error) {
	pulls := map[string]*pull{}
	secrets := secretReader{client: client, accounts: map[string][]corev1.LocalObjectReference{}, contents: map[string][]byte{}}
	for _, s := range v.subjects {
		for _, use := range xslices.Filter(imageUses(s.pod), v.needsPull) {
			names, contents, err := secrets.of(ctx, s)
			if err != nil {
				return nil, err
			}

			key := strings.Join(append([]string{use.image}, names...), " ")
			if pulls[key] == nil {
				pulls[key] = &pull{ImagePull: agentapi.ImagePull{Image: use.image, Secrets: contents}, name: use.name}
			}
			pulls[key].workloads = xslices.Distinct(append(pulls[key].workloads, s.ref))
		}
	}
	return pulls, nil
}

// needsPull is also true for an image that no node has yet, like that of a nightly CronJob.
func (v *survey) needsPull(use imageUse) bool {
	return use.name != "" && use.policy != corev1.PullNever && !v.isLoaded(use)
}

// isLoaded reports whether a pod uses the build that kluster has loaded.
func (v *survey) isLoaded(use imageUse) bool {
	return use.policy != corev1.PullAlways && v.loaded.Has(use.name)
}

// registryOf takes the fully qualified name of an image.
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

// pullBefore finds out what the old runtimes can pull. What an earlier swap has lost is still expected, or the
// next runtime, or a repeated command, would look like the cure.
func (r *run) pullBefore(ctx context.Context) error {
	var err error
	if r.pulls, err = r.survey.findPulls(ctx, r.swaps[0].cluster.Client); err != nil {
		return err
	}

	results := r.pullOn(ctx, xslices.Filter(r.swaps, (*swap).isDue), "Pulling images with the old runtime")
	for _, s := range r.swaps {
		s.oldResults = results[s]
		lost := r.survey.nodes[s.node.Name].LostPulls
		for key, p := range r.pulls {
			if slices.Contains(lost, key) || slices.Contains(lost, repositoryOf(p.name)) {
				s.lostBefore = append(s.lostBefore, key)
			}
			if results[s][key].Outcome == agentapi.Pulled {
				s.pulledBefore = append(s.pulledBefore, key)
			}
		}
	}
	return context.Cause(ctx)
}

// pullOn tries all pulls on one of each group of nodes that pull in the same way, and gives all of them its results.
func (r *run) pullOn(ctx context.Context, swaps []*swap, title string) map[*swap]pullResults {
	if len(swaps) == 0 || len(r.pulls) == 0 {
		return nil
	}
	step := r.env.Reporter.Step(title, 0)
	defer func() { step.End(context.Cause(ctx)) }()

	setups := xslices.ParallelMap(swaps, func(s *swap) string { return s.pullSetup(ctx) })
	distinct := xslices.Distinct(setups)
	tried := xslices.ParallelMap(distinct, func(setup string) pullResults {
		return swaps[slices.Index(setups, setup)].tryTwice(ctx, r.pulls)
	})

	results := map[*swap]pullResults{}
	for i, s := range swaps {
		results[s] = tried[slices.Index(distinct, setups[i])]
	}
	return results
}

// pullSetup is the same for nodes with the same software and configuration.
func (s *swap) pullSetup(ctx context.Context) string {
	reply, err := agentclient.Call(ctx, s.node, agentapi.StepPullSetup)
	if err != nil {
		return s.node.Name
	}
	return fmt.Sprint(s.from.Versions, s.to.Versions, reply.PullSetup)
}

// tryTwice repeats the pulls that fail, so that one lost connection does not decide.
func (s *swap) tryTwice(ctx context.Context, pulls map[string]*pull) pullResults {
	results := s.try(ctx, pulls)

	failed := maps.Clone(pulls)
	maps.DeleteFunc(failed, func(key string, _ *pull) bool { return results[key].Outcome != agentapi.PullFailed })
	if len(failed) > 0 {
		maps.Copy(results, s.try(ctx, failed))
	}
	return results
}

func (s *swap) try(ctx context.Context, pulls map[string]*pull) pullResults {
	request := agentapi.TryPulls{Pulls: map[string]agentapi.ImagePull{}, Timeout: s.cluster.Timeout}
	for key, p := range pulls {
		request.Pulls[key] = p.ImagePull
	}
	reply, err := agentclient.Call(ctx, s.node, agentapi.StepTryPulls.With(request))

	results := pullResults{}
	maps.Copy(results, reply.Pulls)
	if err != nil {
		for key := range pulls {
			results[key] = agentapi.PullResult{Outcome: agentapi.PullUnknown, Error: err.Error()}
		}
	}
	return results
}

func (s *swap) recordLostPulls(ctx context.Context, lost []string) {
	if len(s.expectedPulls()) == 0 {
		return
	}
	err := agentclient.Do(ctx, s.node, agentapi.StepRecordLostPulls.With(lost))
	if err != nil && ctx.Err() == nil {
		s.cluster.Reporter.Note("warning: the next swap may not check the registries: %v", err)
	}
}
