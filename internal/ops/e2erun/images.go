package e2erun

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/e2e/certify"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/preflight"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/testimages"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// knowsImages reports whether kluster has the list of test images for the run's Kubernetes version.
func knowsImages(kubernetes string) bool {
	_, err := nodeimage.ConformanceImages(kubernetes)
	return err == nil
}

// loadImages loads the test images into every kluster cluster and records them in the report.
func (r *run) loadImages(ctx context.Context, _ status.Step) error {
	if r.suite.Program == plan.Package && !r.usesFramework() {
		return nil
	}
	if r.suite.Program != plan.CRI && !knowsImages(r.version) {
		r.runner.Reporter.Note("kluster has no list of test images for Kubernetes %s, so the nodes pull them while the specs run", r.version)
		return nil
	}
	more, err := r.moreImages()
	if err != nil {
		return err
	}
	placed := make([][]testimages.Placed, len(r.clusters))
	group, each := errgroup.WithContext(ctx)
	for i, t := range r.clusters {
		if t.exec != nil {
			group.Go(func() (err error) {
				placed[i], err = loadImagesInto(each, r.runner, r.suite, t.name)
				if err == nil && len(more.Images) > 0 {
					placed[i] = append(placed[i], r.loadMore(each, t.name, more)...)
				}
				return err
			})
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	used := xslices.Filter(slices.Concat(placed...), func(image testimages.Placed) bool { return r.mayUse(image.Ref) })
	r.recordParts(xslices.Map(used, placedPart)...)
	if err := checkNoStandIns(r.opt, r.parts); err != nil {
		return err
	}
	if r.opt.Certification != nil && r.opt.Kubeconfig == "" {
		return r.checkUpstreamImages()
	}
	return nil
}

// loadMore loads images that few specs need, so a failure does not end the run.
func (r *run) loadMore(ctx context.Context, cluster string, set testimages.Set) []testimages.Placed {
	placed, err := r.runner.Clusters.LoadTestImages(ctx, cluster, set)
	if err != nil && ctx.Err() == nil {
		r.runner.Reporter.Note("warning: the nodes of %s must pull some test images, because loading them failed: %v", cluster, err)
	}
	return placed
}

// moreImages returns the images that the specs may need besides the cluster's conformance images: those
// of other specs, and those of a test binary of another version.
func (r *run) moreImages() (testimages.Set, error) {
	if r.images == nil {
		return testimages.Set{}, nil
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return testimages.Set{}, err
	}
	own, err := catalog.Find(r.version)
	if err != nil {
		return testimages.Set{}, err
	}
	usedOf := func(k nodeimage.KubernetesVersion) []nodeimage.ConformanceImage {
		images, _ := catalog.ConformanceImages(k) // not every version has a list
		if len(images) > 0 && r.hasOtherSpecs() {
			images = append(images, catalog.OtherTestImages(k)...)
		}
		return xslices.Filter(images, func(image nodeimage.ConformanceImage) bool { return r.mayUse(image.Ref) })
	}

	best := own
	if r.opt.TestBinary.String() != "" || r.suite.Program == plan.Package {
		best = slices.MaxFunc(append([]nodeimage.KubernetesVersion{own}, catalog.Kubernetes...), func(a, b nodeimage.KubernetesVersion) int {
			return cmp.Compare(len(usedOf(a)), len(usedOf(b)))
		})
	}
	loaded, _ := catalog.ConformanceImages(own)
	isNew := func(image nodeimage.ConformanceImage) bool { return !slices.Contains(refsOf(loaded), image.Ref) }
	return testimages.Set{Kubernetes: best.Version, Images: xslices.Filter(usedOf(best), isNew)}, nil
}

// hasOtherSpecs reports whether a planned spec may need more than the conformance images.
func (r *run) hasOtherSpecs() bool {
	isOther := func(s runner.Spec) bool { return !report.Spec{Name: s.Name, Labels: s.Labels}.Conformance() }
	return len(r.suite.Images) == 0 && slices.ContainsFunc(plannedSpecs(r.binaries), isOther)
}

// placedPart returns the report entry for an image in a kluster cluster. It checks the digest,
// because a mirror or KLUSTER_PINS can supply an image that differs from upstream's.
func placedPart(image testimages.Placed) report.Part {
	part := report.Part{Name: image.Ref, Digest: cmp.Or(image.Upstream, image.ID), StandIn: image.StandIn}
	if published := certify.Published(image.Ref); image.Upstream != "" && published != "" && published != image.Upstream {
		part.StandIn = "the downloaded image does not match upstream digest " + published
	}
	return part
}

// loadImagesInto loads the test images into a cluster and returns them.
func loadImagesInto(ctx context.Context, runs *Runner, suite plan.Suite, cluster string) ([]testimages.Placed, error) {
	if suite.Program == plan.CRI {
		return runs.Clusters.PrepareCRI(ctx, cluster)
	}
	if err := runs.Clusters.PrepareConformance(ctx, cluster, suite.UnusedImages); err != nil {
		return nil, err
	}
	return runs.Clusters.ConformanceImages(ctx, cluster)
}

// listTimeout is the timeout for listing the images on nodes.
const listTimeout = 15 * time.Second

// recordListedImages adds the test images of external clusters to the report. It reads them from
// each Node's status.
func (r *run) recordListedImages(ctx context.Context) error {
	if r.suite.Program == plan.Package || !knowsImages(r.version) {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, listTimeout, fmt.Errorf("timed out after %s", listTimeout))
	defer cancel()
	for _, t := range r.clusters {
		if t.exec != nil {
			continue
		}
		wanted, err := nodeimage.ConformanceImages(r.version)
		if err != nil {
			return err
		}
		listed, err := preflight.Listed(ctx, t.client)
		if err != nil {
			return fmt.Errorf("listing the images on the nodes of cluster %s: %w", t.name, err)
		}
		for _, names := range listed {
			for _, image := range wanted {
				if slices.Contains(names, image.Ref) && r.mayUse(image.Ref) {
					r.recordParts(listedPart(image.Ref, names))
				}
			}
		}
	}
	return nil
}

// listedPart returns the report entry for an image that a Node's status lists. The names argument
// holds the image's tags and any "name@sha256:..." digests.
func listedPart(ref string, names []string) report.Part {
	var digests []string
	for _, name := range names {
		if _, digest, ok := strings.Cut(name, "@"); ok {
			digests = append(digests, digest)
		}
	}
	part, published := report.Part{Name: ref}, certify.Published(ref)
	switch {
	case slices.Contains(digests, published):
		part.Digest = published
		return part
	case len(digests) > 0:
		part.Digest = digests[0]
	}
	if published != "" {
		part.StandIn = "the image on the nodes does not match upstream digest " + published
	}
	return part
}

// recordParts adds binaries and images to the report, omitting duplicates.
func (r *run) recordParts(parts ...report.Part) {
	r.parts = xslices.Distinct(append(r.parts, parts...))
}

func refsOf(images []nodeimage.ConformanceImage) []string {
	return xslices.Map(images, func(image nodeimage.ConformanceImage) string { return image.Ref })
}
