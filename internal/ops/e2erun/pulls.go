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

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/e2erun/pullwatch"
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

// watchPulls follows the specs' pods, for the digests of the images that the nodes pull.
func (r *run) watchPulls(ctx context.Context, part *runner.Options, t *target) {
	isRedirected := redirection(r.opt.Args) != ""
	t.pulls = pullwatch.New(t.client.CoreV1(), func(ref string) bool {
		// The binary lists the CSI images with upstream's registry, even if the specs replace that.
		return slices.ContainsFunc(r.images, func(listed string) bool {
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
