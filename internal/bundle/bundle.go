// Package bundle saves, loads and pushes bundles, which hold everything kluster needs on an offline
// host.
package bundle

import (
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/registry/registryserver"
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
	req := request{runtimes: runtimes, e2e: e2e}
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
	for _, name := range runtimes {
		if _, err := cri.Get(name); err != nil {
			return req, failure.With(fmt.Errorf("--runtime: %w", err), failure.Exit(failure.CodeUsage))
		}
	}
	if len(runtimes) == 0 {
		req.runtimes = []string{cri.Default}
	}
	req.runtimes = slices.DeleteFunc(cri.Known(), func(name string) bool { return !slices.Contains(req.runtimes, name) })
	return req, nil
}

// images returns the node images to bundle. Each Kubernetes version needs one image per container
// runtime, and one with all requested runtimes. For e2e tests, each of these also has a variant
// with the conformance images preloaded. One more image per version has the registry binary.
func (req request) images() []nodeimages.Options {
	sets := xslices.Map(req.runtimes, func(r string) []string { return []string{r} })
	if len(req.runtimes) > 1 {
		sets = append(sets, req.runtimes)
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
