// Package bundle saves, loads and pushes bundles, which hold everything kluster needs on an offline
// host.
package bundle

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// request lists the versions and features that a bundle must support.
type request struct {
	kubernetes []string
	runtimes   []string
	arch       string
	e2e        bool
	addons     *addon.Job // nil if no add-ons were requested
}

// resolveRequest applies defaults and rejects unavailable versions, runtimes and add-ons.
func resolveRequest(env *cluster.Env, kubernetes, runtimes []string, e2e bool, addons []string) (request, error) {
	req := request{e2e: e2e}
	if len(addons) > 0 {
		var err error
		if req.addons, err = addon.NewJob(env, addons); err != nil {
			return req, err
		}
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return req, err
	}
	if len(kubernetes) == 0 {
		kubernetes = []string{""}
	}
	for _, v := range kubernetes {
		k, err := catalog.Find(v)
		if err != nil {
			return req, err
		}
		req.kubernetes = xslices.Distinct(append(req.kubernetes, k.Version))
		if !e2e {
			continue
		}
		if _, err := nodeimage.ConformanceImages(k.Version); err != nil {
			return req, failure.With(err, failure.Hint("use --no-e2e to leave the Kubernetes e2e tests out of the bundle"))
		}
	}
	if req.runtimes, err = sortRuntimes(runtimes, catalog.KnownRuntimes()); err != nil {
		return req, failure.With(fmt.Errorf("--runtime: %w", err), failure.Exit(failure.CodeUsage))
	}
	return req, nil
}

// sortRuntimes checks the runtimes and their versions, and returns them without duplicates in a fixed order.
func sortRuntimes(texts []string, known cri.KnownVersions) ([]string, error) {
	if len(texts) == 0 {
		return []string{cri.Default}, nil
	}
	var sorted []string
	for _, text := range texts {
		choice, err := known.Parse(text, "")
		if err != nil {
			return nil, err
		}
		sorted = append(sorted, cri.Text(choice.Name, choice.Versions))
	}

	rank := func(text string) int { return slices.Index(cri.Known(), cri.NameOf(text)) }
	slices.SortFunc(sorted, func(a, b string) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) })
	return slices.Compact(sorted), nil
}

// images returns the node images to bundle. Each Kubernetes version needs one image per container
// runtime, and one with all that have their default versions. For e2e tests, each of these also has a
// variant with the conformance images preloaded. One more image per version has the registry binary.
func (req request) images() []nodeimages.Options {
	sets := xslices.Map(req.runtimes, func(r string) []string { return []string{r} })
	if defaults := xslices.Filter(req.runtimes, func(r string) bool { return r == cri.NameOf(r) }); len(defaults) > 1 {
		sets = append(sets, defaults)
	}
	var specs []nodeimages.Options
	for _, v := range req.kubernetes {
		specs = append(specs, nodeimages.Options{Kubernetes: v, Runtimes: sets[0], Extra: []string{registryserver.Component}})
		for _, set := range sets {
			specs = append(specs, nodeimages.Options{Kubernetes: v, Runtimes: set})
			if req.e2e {
				specs = append(specs, nodeimages.Options{Kubernetes: v, Runtimes: set, Conformance: true})
			}
		}
	}
	return specs
}

func (req request) suite(kubernetes string) build.SuiteSpec {
	return build.SuiteSpec{Kubernetes: kubernetes, Arch: req.arch}
}
