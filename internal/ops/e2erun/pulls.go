package e2erun

import (
	"context"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/e2erun/pullwatch"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// imageLine matches a line of "e2e.test --list-images".
var imageLine = regexp.MustCompile(`(?m)^\S+/\S+:[\w.-]+$`)

// listImages asks the test binary for its images, which depend on its version and on the user's settings.
func (r *run) listImages(ctx context.Context, _ status.Step) error {
	if !r.usesFramework() {
		return nil
	}
	out, err := r.binaries[0].ask(ctx, "--list-images", r.opt.Args...)
	if err != nil {
		return fmt.Errorf("listing the test binary's images: %w", err)
	}
	r.images = imageLine.FindAllString(out, -1)
	if setting := redirection(r.opt.Args); setting != "" {
		r.note(setting + " replaces test images with those of other registries")
	}
	return nil
}

// mayUse reports whether the test binary may use an image.
func (r *run) mayUse(ref string) bool { return r.images == nil || slices.Contains(r.images, ref) }

// redirection returns the setting that makes e2e.test use other registries than upstream's, if any.
func redirection(args []string) string {
	if hasFlag(args, "kube-test-repo-list") {
		return "--kube-test-repo-list"
	}
	name, _ := xslices.Find([]string{"KUBE_TEST_REPO_LIST", "KUBE_TEST_REPO"}, func(name string) bool { return os.Getenv(name) != "" })
	return name
}

func hasFlag(args []string, name string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		flag, _, _ := strings.Cut(arg, "=")
		return strings.TrimLeft(flag, "-") == name
	})
}

// tryPulls finds the specs that cannot run because the nodes cannot pull an image; see plan.Table.NeedPull.
func (r *run) tryPulls(ctx context.Context, _ status.Step) error {
	podsPullDifferently := hasFlag(r.opt.Args, "e2e-docker-config-file") || redirection(r.opt.Args) != ""
	if r.images == nil || r.clusters[0].exec == nil || podsPullDifferently {
		return nil
	}
	r.cannotRun = map[string]string{}
	for _, need := range plan.Load().NeedPull {
		specs := xslices.Filter(runner.Plan{Specs: plannedSpecs(r.binaries)}.Names(), regexp.MustCompile(need.Match).MatchString)
		ref, found := xslices.Find(r.images, func(ref string) bool { return nodeimage.ShortName(ref) == need.Image })
		if len(specs) == 0 || !found {
			continue
		}
		step := r.runner.Reporter.Step("Checking image "+ref, 0)
		message, err := r.runner.Clusters.TryPull(ctx, r.clusters[0].name, ref)
		step.End(err)
		if err != nil {
			return err
		}
		if message == "" {
			continue
		}
		reason := pullFailure(ref, message)
		r.runner.Reporter.Note("warning: %s will not run: %s", status.Count(len(specs), "spec"), reason)
		for _, spec := range specs {
			r.cannotRun[spec] = reason
		}
	}
	return nil
}

// pullFailure describes a failed pull with the end of the runtime's message, which has the cause.
func pullFailure(image, message string) string {
	causes := strings.Split(message, ": ")
	return fmt.Sprintf("the nodes cannot pull %s (%s)", image, strings.Trim(causes[len(causes)-1], "\" \n"))
}

// watchPulls makes a spec that cannot get one of the binary's images count as not run.
func (r *run) watchPulls(ctx context.Context, part *runner.Options, t *target) {
	table := plan.Load()
	images := xslices.Filter(r.images, func(ref string) bool { return !table.IsRefused(ref) && !r.serves(t, ref) })
	isRedirected := redirection(r.opt.Args) != ""
	t.pulls = pullwatch.New(t.client.CoreV1(), func(ref string) bool {
		// The binary lists the CSI images with upstream's registry, even if the specs replace that.
		return slices.ContainsFunc(images, func(listed string) bool {
			return listed == ref || (isRedirected && path.Base(listed) == path.Base(ref))
		})
	})
	if err := t.pulls.IgnoreExisting(ctx); err != nil {
		r.runner.Reporter.Note("warning: the report may name test images that only other pods have used: %v", err)
	}

	monitor := part.Beside
	part.Beside = func(ctx context.Context, tell func(report.Incident), lose func(error)) {
		var watching sync.WaitGroup
		watching.Go(func() { t.pulls.Run(ctx) })
		if monitor != nil {
			monitor(ctx, tell, lose)
		}
		watching.Wait()
	}
	part.Excuse = func(failed event.Event) string {
		image, message := t.pulls.Unpullable(failed.Namespaces)
		if image == "" {
			return ""
		}
		return pullFailure(image, message)
	}
}

// serves reports whether the cluster's own registry has an image. A failed pull is then a real failure.
func (r *run) serves(t *target, ref string) bool {
	images, _ := nodeimage.ConformanceImages(r.version) // without a list, there is no registry
	return t.exec != nil && slices.ContainsFunc(images, func(image nodeimage.ConformanceImage) bool {
		return image.Ref == ref && image.Pulled
	})
}

// upstreamRegistry has all test images that can be pulled without credentials.
const upstreamRegistry = "registry.k8s.io/"

// recordPulledImages adds the images to the report that have run although kluster did not load them.
func (r *run) recordPulledImages() {
	setting := redirection(r.opt.Args)
	for _, t := range r.clusters {
		if t.pulls == nil {
			continue
		}
		for ref, digest := range t.pulls.Digests() {
			if slices.ContainsFunc(r.parts, func(p report.Part) bool { return p.Name == ref }) {
				continue
			}
			part := report.Part{Name: ref, Digest: digest}
			if setting != "" && !strings.HasPrefix(ref, upstreamRegistry) {
				part.StandIn = "selected by " + setting + ", and not compared with upstream's image"
			}
			r.recordParts(part)
		}
	}
}
