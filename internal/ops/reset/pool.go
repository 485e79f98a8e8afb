package reset

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// This file has what a pool needs beyond a reset: the cluster must not differ in anything that is known.

// PoolOptions configures Recycle.
type PoolOptions struct {
	// Unused is true if no test has run since the last reset.
	Unused bool
	// Prepared holds the images to load again if a test has changed one of the checkpoint's tags. If
	// Deferred is true, they are not known yet, and such a change causes ErrImagesChanged.
	Prepared []load.Options
	Deferred bool
	// OtherBuild is true if Options.Load differs from the images that the checkpoint was saved with.
	// Those may have written its volumes, which is accepted only with AnyData.
	OtherBuild, AnyData bool
	// AwaitLoad, if set, waits for more than the pods of the loaded images.
	AwaitLoad func(context.Context, status.Step) error
}

// ErrImagesChanged means that a reset needs PoolOptions.Prepared.
var ErrImagesChanged = errors.New("an image of the cluster was replaced, removed or pushed again")

// Recycle resets a pool's cluster to its state right after cluster creation, and deletes all
// checkpoints saved since then. It fails if a reset cannot return the cluster to that state.
func Recycle(ctx context.Context, env *cluster.Env, opt Options) (*Result, error) {
	opt.pooled = true
	return run(ctx, env, opt, func(t *target, ctx context.Context) (*source, error) {
		from, err := t.loadWith(ctx, "get_only", Created)
		if err == nil && from.Replaced {
			err = fmt.Errorf("%s was overwritten and no longer holds the cluster's initial state", from.title)
		}
		return from, err
	})
}

// hasOtherImages is also true for a cluster of an older release, whose nodes have no proof yet.
func (r *reset) hasOtherImages() bool {
	for _, n := range r.seen.nodes {
		if r.opt.pooled && (n.Proofs[r.goal.id].Images == nil || len(r.goal.changedImages(n)) > 0) {
			return true
		}
	}
	return false
}

// restoreImages makes the checkpoint's tags name the prepared images again.
func (r *reset) restoreImages(ctx context.Context, step status.Step) error {
	if r.opt.Pool.Deferred {
		return ErrImagesChanged
	}
	sources, err := openImages(ctx, r.target.Env, r.opt.Pool.Prepared)
	if err != nil {
		return err
	}
	prepared := namesIn(sources)
	r.loadedTags = append(r.loadedTags, prepared...)
	for _, n := range r.seen.nodes {
		for _, tag := range r.goal.changedImages(n) {
			if !slices.Contains(prepared, tag) {
				return fmt.Errorf("%w: %s", ErrImagesChanged, tag)
			}
		}
	}
	for _, source := range sources {
		if err := load.SendToMembers(ctx, r.target.Env, r.target.nodes, source, step); err != nil {
			return err
		}
	}
	return r.look(ctx)
}

func namesIn(sources []imagestream.Source) []string {
	var names []string
	for _, source := range sources {
		for _, image := range source.Images() {
			names = append(names, image.Names...)
		}
	}
	return names
}

// checkOtherBuild returns an error if the checkpoint holds results of an earlier build of some images.
func (s *source) checkOtherBuild(saved *baseline, images []string, anyData bool) error {
	if finished := saved.finishedWith(images, s.Finished); len(finished) > 0 {
		return fmt.Errorf("pod %s must run again with the new image", finished[0])
	}
	hasData := s.hasVolumes() || len(s.volumes.emptyDirs) > 0
	ranThem := slices.ContainsFunc(saved.userPods(), func(pod *corev1.Pod) bool { return anyImage(imagesOf(pod), images) })
	if hasData && ranThem && !anyData {
		return errors.New("its volumes may hold data of another build; to accept that, use --reuse")
	}
	return nil
}

// checkRestored returns an error if an emptyDir volume is left without its saved data. A lease has
// accepted another build before it gets here.
func checkRestored(volumes []VolumeResult) error {
	harmless := []VolumeAction{VolumeRestored, VolumeEmptied}
	for _, v := range volumes {
		if v.Pod != "" && !slices.Contains(harmless, v.Action) {
			return fmt.Errorf("emptyDir %q of pod %s cannot get its data back", path.Base(v.Path), v.Pod)
		}
	}
	return nil
}

// checkLikeNew returns an error if the pods that started again may differ from those of a new cluster.
func (r *reset) checkLikeNew() error {
	for _, n := range r.seen.nodes {
		for _, tag := range r.goal.changedImages(n) {
			if !slices.Contains(r.loadedTags, tag) { // a restarted pod has pulled another build
				return fmt.Errorf("%w: %s", ErrImagesChanged, tag)
			}
		}
	}
	for _, pod := range r.restartedUserPods() {
		if n, isReal := r.seen.nodes[pod.Spec.NodeName]; isReal && n.Proofs[r.goal.id].Pods == nil {
			return fmt.Errorf("an older kluster created it, and did not record the files of pod %s", nameOf(pod))
		}
	}
	if len(r.result.NotListening) > 0 {
		return fmt.Errorf("pod %s does not listen on all of its ports again", r.result.NotListening[0])
	}
	return checkRestored(r.emptyDirResults())
}

// preparedNames returns the fully qualified names of the prepared images, except for those in files.
func (o PoolOptions) preparedNames() []string {
	var names []string
	for _, source := range o.Prepared {
		for _, image := range source.Images {
			if name, err := imagestream.QualifiedName(image); err == nil {
				names = append(names, name)
			}
		}
	}
	return names
}
