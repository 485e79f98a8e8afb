package e2erun

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/preflight"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// preflightFirst checks an existing cluster before the slow build steps. It does not check for the
// test images, because they are loaded into kluster clusters later.
func (r *run) preflightFirst(ctx context.Context, _ status.Step) error {
	if len(r.clusters) == 0 {
		return nil // new clusters are checked after they are created
	}
	display := r.runner.Reporter.Step("Checking the cluster", 0)
	err := r.checkClusters(ctx, nil)
	display.End(err)
	return err
}

// preflight checks all clusters, including their test images, just before the specs start.
func (r *run) preflight(ctx context.Context, _ status.Step) error {
	images, err := images(r.suite, r.version, r.list)
	if err != nil {
		return err
	}
	return r.checkClusters(ctx, xslices.Filter(images, r.mayUse))
}

// nodeDirs are the node directories that specs fill with data.
var nodeDirs = []string{"/var/lib/kubelet", "/var/log"}

// checkClusters runs the preflight checks on all clusters in parallel and returns every error.
func (r *run) checkClusters(ctx context.Context, images []string) error {
	problems := make([][]preflight.Problem, len(r.clusters))
	errs := make([]error, len(r.clusters))
	var group sync.WaitGroup
	for i, t := range r.clusters {
		group.Go(func() {
			t.facts, problems[i], errs[i] = preflight.Check(ctx, preflight.Target{
				Name: t.name, Config: t.config, Suite: r.suite, Images: images,
				Folders: nodeDirs, Exec: t.exec,
			})
		})
	}
	group.Wait()
	for i, t := range r.clusters {
		r.warn(t.name, problems[i])
		errs[i] = errors.Join(errs[i], preflight.Err(problems[i]))
	}
	return errors.Join(errs...)
}

// warn reports each preflight warning once.
func (r *run) warn(cluster string, problems []preflight.Problem) {
	for _, p := range problems {
		text := cluster + ": " + p.String()
		if p.Level == preflight.Warning && !slices.Contains(r.warned, text) {
			r.warned = append(r.warned, text)
			r.runner.Reporter.Note("%s", text)
		}
	}
}

// images returns the image references that the suite's specs use, or nil if they are unknown.
func images(suite plan.Suite, kubernetes string, list []string) ([]string, error) {
	if len(list) == 0 || !knowsImages(kubernetes) {
		return nil, nil
	}
	all, err := nodeimage.ConformanceImages(kubernetes)
	if err != nil {
		return nil, err
	}
	used := append([]string{"pause"}, suite.Images...)
	return xslices.Filter(refsOf(all), func(ref string) bool {
		return len(suite.Images) == 0 || slices.ContainsFunc(used, func(name string) bool { return strings.Contains(ref, "/"+name+":") })
	}), nil
}
