package reset

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// This file adds Options.Load to a reset. The pods that use the images start again like any others.

func openImages(ctx context.Context, env *cluster.Env, all []load.Options) ([]imagestream.Source, error) {
	var sources []imagestream.Source
	for _, opt := range all {
		source, err := load.Open(ctx, env, opt)
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	return sources, nil
}

// checkReplaceable refuses to replace a checkpoint's volume data with the current data.
func checkReplaceable(from *source, opt Options) error {
	if len(opt.Load) == 0 || !opt.KeepVolumes || !from.hasVolumes() {
		return nil
	}
	return failure.New(fmt.Sprintf("%s has volumes, and saving it again would replace their saved data", from.title),
		failure.Exit(failure.CodeUsage), failure.Hint("omit --volumes=false, so that the reset restores that data first"))
}

// replacesCheckpoint is false in a pool, whose checkpoint never changes.
func (r *reset) replacesCheckpoint() bool { return len(r.result.Restarted) > 0 && !r.opt.pooled }

func (r *reset) loadImages(ctx context.Context, step status.Step) error {
	for _, source := range r.images {
		if err := load.SendToMembers(ctx, r.target.Env, r.target.nodes, source, step); err != nil {
			return err
		}
		load.WarnOfLatest(step, source)
	}
	r.plan.images = namesIn(r.images)
	r.loadedTags = append(r.loadedTags, r.plan.images...)
	r.result.Finished = r.goal.saved.finishedWith(r.plan.images, r.from.Finished)
	return r.look(ctx)
}

// finishedWith returns the names of the pods that ran one of the images, and will not run again.
func (b *baseline) finishedWith(images []string, recorded []FinishedPod) []string {
	for _, o := range slices.Concat(b.under(pods), slices.Collect(maps.Values(b.expiring))) {
		if o.is(pods) && hasFinished(as[corev1.Pod](o)) {
			recorded = append(recorded, finishedPod(as[corev1.Pod](o)))
		}
	}
	names := sets.New[string]()
	for _, pod := range recorded {
		if anyImage(pod.Images, images) {
			names.Insert(pod.Name)
		}
	}
	return sets.List(names)
}

func finishedPod(pod *corev1.Pod) FinishedPod {
	return FinishedPod{Name: nameOf(pod), Images: imagesOf(pod)}
}

func imagesOf(pod *corev1.Pod) []string {
	used := xslices.Map(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) string { return c.Image })
	for _, v := range pod.Spec.Volumes {
		if v.Image != nil {
			used = append(used, v.Image.Reference)
		}
	}
	return used
}

func anyImage(used, qualified []string) bool {
	return slices.ContainsFunc(used, func(image string) bool {
		name, err := imagestream.QualifiedName(image)
		return err == nil && slices.Contains(qualified, name)
	})
}

func (p plan) reloads(pod *corev1.Pod) bool {
	return len(p.images) > 0 && anyImage(imagesOf(pod), p.images)
}

// saveAgain replaces the checkpoint with the state that the new pods have reached.
func (r *reset) saveAgain(ctx context.Context) error {
	info := Info{Name: r.from.Name, Replaced: r.from.Name == Created, Mounts: r.from.Mounts, Finished: r.from.Finished, NotReady: r.from.NotReady}
	if _, err := r.target.saveWithMounts(ctx, info); err != nil {
		return err
	}
	return r.target.collectGarbage(ctx)
}
