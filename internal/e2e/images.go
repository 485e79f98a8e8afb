package e2e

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
	"github.com/kluster-project/kluster/internal/cluster/suiteimages"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// placeImages ensures that every cluster of kluster's own has the images of the specs,
// and names these in the report.
func (r *run) placeImages(ctx context.Context, _ status.Step) error {
	if r.suite.Program == plan.Package {
		return nil
	}
	placed := make([][]suiteimages.Placed, len(r.clusters))
	group, each := errgroup.WithContext(ctx)
	for i, t := range r.clusters {
		if t.exec != nil {
			group.Go(func() (err error) {
				placed[i], err = r.placeIn(each, t.name)
				return err
			})
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, image := range slices.Concat(placed...) {
		r.notePart(placedPart(image))
	}
	return r.refuseStandIns()
}

// placedPart names a kluster cluster's image in the report. A mirror or KLUSTER_PINS
// can deliver another image than upstream's.
func placedPart(image suiteimages.Placed) report.Part {
	part := report.Part{Name: image.Ref, Digest: cmp.Or(image.Upstream, image.ID), StandIn: image.StandIn}
	if published := certify.Published(image.Ref); image.Upstream != "" && published != "" && published != image.Upstream {
		part.StandIn = "it was downloaded, but upstream published it as " + published
	}
	return part
}

// placeIn gives a cluster the images of the specs, and lists them.
func (r *run) placeIn(ctx context.Context, cluster string) ([]suiteimages.Placed, error) {
	if r.suite.Program == plan.CRI {
		return r.Clusters.PrepareCRI(ctx, cluster)
	}
	if err := r.Clusters.PrepareConformance(ctx, cluster); err != nil {
		return nil, err
	}
	return r.Clusters.ConformanceImages(ctx, cluster)
}

// listTime bounds the question for the images that nodes list.
const listTime = 15 * time.Second

// noteListed names the images of clusters that kluster did not make, as far as their
// API lists them.
func (r *run) noteListed(ctx context.Context) error {
	if r.suite.Program == plan.Package {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, listTime, fmt.Errorf("no answer within %s", listTime))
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
			return fmt.Errorf("asking which images the nodes of %s have: %w", t.name, err)
		}
		for _, names := range listed {
			for _, image := range wanted {
				if slices.Contains(names, image.Ref) {
					r.notePart(listedPart(image.Ref, names))
				}
			}
		}
	}
	return nil
}

// listedPart is an image with these names on a node: tags, and "name@sha256:...",
// the digest by which it was pulled.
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
		part.StandIn = "nodes have it without the digest " + published + ", under which upstream published it"
	}
	return part
}

// notePart names a part in the report, once.
func (r *run) notePart(part report.Part) {
	if !slices.Contains(r.parts, part) {
		r.parts = append(r.parts, part)
	}
}
