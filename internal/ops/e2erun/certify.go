package e2erun

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/e2e/certify"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/shellquote"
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
	return nil
}

// checkImagesVerifiable checks, before a certification run, that the test images can be verified as
// official. A kluster cluster must use downloaded images. An external cluster must report the
// official digests in its Node status.
func (r *run) checkImagesVerifiable(ctx context.Context) error {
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
	unknown := xslices.Filter(refsOf(images), func(ref string) bool { return certify.Published(ref) == "" })
	if err := errors.Join(r.recordListedImages(ctx), checkNoStandIns(r.opt, r.parts)); err != nil || len(unknown) == 0 {
		return err
	}
	return failure.New("cannot certify: kluster does not know the official image digests for "+strings.Join(unknown, ", "), failure.Exit(failure.CodeUsage),
		failure.Hint("use a different Kubernetes version, or remove --certification-bundle"))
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
func checkUpstreamImages(opt Options, kubernetes string, parts []report.Part) error {
	images, err := nodeimage.ConformanceImages(kubernetes)
	if err != nil {
		return err
	}
	names := xslices.Filter(refsOf(images), func(ref string) bool {
		return !slices.ContainsFunc(parts, func(p report.Part) bool { // a kluster cluster's digests were checked when its images were loaded
			return p.Name == ref && p.StandIn == "" && (opt.Kubeconfig == "" || p.Digest == certify.Published(ref))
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
func writeCertification(opt Options, kubernetes string, parts []report.Part, list []string, result *report.Report) (certify.Submission, error) {
	if err := checkUpstreamImages(opt, kubernetes, parts); err != nil {
		return certify.Submission{}, err
	}
	return certify.Bundle{
		Report: result, Product: opt.Certification.Product, Required: list,
		Log: filepath.Join(opt.Dir, runner.LogFile), JUnit: filepath.Join(opt.Dir, certify.JUnitFile),
		Commands: []string{portableCommand(opt)},
	}.Write(opt.Certification.Dir)
}

// portableCommand returns the run's command for a public README, without the host's directories.
func portableCommand(opt Options) string {
	words := commandWith(opt)
	for i, word := range words {
		if filepath.IsAbs(word) {
			words[i] = filepath.Base(word)
		}
	}
	return shellquote.Join(words)
}

// used reports whether a run needs a file. Bundles of earlier releases have a second test binary.
func used(part build.SuitePart) bool { return part.Name != build.PartMain }

// partOf converts a suite component to its report entry.
func partOf(p build.SuitePart) report.Part {
	return report.Part{Name: p.Name, Version: p.Version, Digest: p.Digest, StandIn: p.StandIn}
}
