package e2erun

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/e2e/certify"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// Certification describes the Certified Kubernetes submission bundle to write after a run.
type Certification struct {
	Dir     string // output directory
	Product certify.Product
}

// checkCertification rejects options that are incompatible with certification.
func checkCertification(opt Options, suite plan.Suite) error {
	if opt.Certification == nil {
		return nil
	}
	f := opt.Filter
	switch {
	case opt.Expectations != nil:
		return usageError(errors.New("a certification run cannot have expected failures"), "remove --expectations")
	case opt.TestBinary.String() != "":
		return usageError(errors.New("certification requires the e2e.test of the cluster's version"), "remove --test-binary")
	case redirection(opt.Args) != "":
		return usageError(fmt.Errorf("cannot certify with the images that %s selects", redirection(opt.Args)),
			"use upstream's image names, with a registry mirror on the nodes if necessary")
	case !suite.Complete:
		return usageError(errors.New("certification requires the conformance suite"), "use --suite conformance")
	case f.Labels != "" || len(f.Focus) > 0 || len(f.Skip) > 0 || opt.RerunFailed > 0 || opt.Resume || len(opt.Create) > 1,
		opt.Shard != nil:
		return usageError(errors.New("a certification run must cover the whole conformance suite in one attempt on one cluster"),
			"remove --label-filter, --focus, --skip, --rerun-failed, --resume, --shard and --clusters")
	}
	return certify.CheckDir(opt.Certification.Dir)
}

// checkImagesVerifiable rejects a certification run whose test images are not upstream's, before anything is built.
// A kluster cluster must use downloaded images. An external cluster must not list others in its Node status.
func (r *run) checkImagesVerifiable(ctx context.Context, _ status.Step) error {
	if r.opt.Certification == nil {
		return nil
	}
	images, err := nodeimage.ConformanceImages(r.version)
	if err != nil {
		return err
	}
	if r.opt.Kubeconfig == "" {
		return r.checkNoSourceBuild(ctx, images)
	}
	return errors.Join(r.recordListedImages(ctx), checkNoStandIns(r.opt, r.parts))
}

// checkBinaryCertifiable rejects a certification run whose test binary is a stand-in.
func (r *run) checkBinaryCertifiable(context.Context, status.Step) error {
	return checkNoStandIns(r.opt, r.parts)
}

// certifiedImages returns the conformance images that the test binary uses.
func (r *run) certifiedImages() ([]string, error) {
	images, err := nodeimage.ConformanceImages(r.version)
	return xslices.Filter(refsOf(images), r.mayUse), err
}

// checkNoSourceBuild rejects a run whose test images would be built from source, because such
// images differ from the upstream ones.
func (r *run) checkNoSourceBuild(ctx context.Context, images []nodeimage.ConformanceImage) error {
	opts, err := r.runner.Clusters.BuildOptions(ctx, status.Discard)
	if err != nil {
		return err
	}
	// Offline mode does not imply a source build: the official images may be available locally.
	if r.opt.Source == nodeimage.SourceModules || !opts.Offline && opts.Downloads.Disabled() != "" {
		for _, image := range images {
			r.recordParts(report.Part{Name: image.Ref, StandIn: image.StandIn})
		}
	}
	return checkNoStandIns(r.opt, r.parts)
}

// checkUpstreamImages checks that each official test image is present on at least one node.
func (r *run) checkUpstreamImages() error {
	refs, err := r.certifiedImages()
	if err != nil {
		return err
	}
	names := xslices.Filter(refs, func(ref string) bool {
		return !slices.ContainsFunc(r.parts, func(p report.Part) bool { // a kluster cluster's digests were checked when its images were loaded
			return p.Name == ref && p.StandIn == "" && (r.opt.Kubeconfig == "" || p.Digest == certify.Published(ref))
		})
	})
	if len(names) == 0 {
		return nil
	}
	return failure.New("cannot write certification bundle: no node's status lists the upstream image "+strings.Join(names, ", "),
		failure.Hint("set nodeStatusMaxImages: -1 in the kubelet configuration; by default nodes list only their 50 largest images"))
}

// checkNoStandIns fails a certification run if any image or binary differs from upstream's.
func checkNoStandIns(opt Options, parts []report.Part) error {
	if opt.Certification == nil {
		return nil
	}
	var names []string
	for _, p := range parts {
		if p.StandIn != "" {
			names = append(names, p.Name+" ("+p.StandIn+")")
		}
	}
	if len(names) == 0 {
		return nil
	}
	return failure.New("cannot certify with stand-ins for upstream components: "+strings.Join(names, "; "), failure.Exit(failure.CodeUsage),
		failure.Hint("use a cluster with images downloaded from upstream, or remove --certification-bundle"))
}

// writeCertification writes the certification bundle for a finished run.
func (r *run) writeCertification() (certify.Submission, error) {
	if err := r.checkUpstreamImages(); err != nil {
		return certify.Submission{}, err
	}
	return certify.Bundle{
		Report: r.report, Product: r.opt.Certification.Product, Required: r.list,
		Log: filepath.Join(r.opt.Dir, runner.LogFile), JUnit: filepath.Join(r.opt.Dir, certify.JUnitFile),
		Commands: []string{portableCommand(r.opt)},
	}.Write(r.opt.Certification.Dir)
}

// portableCommand returns the run's command for a public README, without the host's directories.
func portableCommand(opt Options) string {
	words := commandWith(opt)
	for i, word := range words {
		if filepath.IsAbs(word) {
			words[i] = filepath.Base(word)
		}
	}
	return shellescape.QuoteCommand(words)
}

// used reports whether a run needs a file. Bundles of earlier releases have a second test binary.
func used(part build.SuitePart) bool { return part.Name != build.PartMain }

// partOf converts a suite component to its report entry.
func partOf(p build.SuitePart) report.Part {
	return report.Part{Name: p.Name, Version: p.Version, Digest: p.Digest, StandIn: p.StandIn}
}
