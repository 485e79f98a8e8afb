package bundles

import (
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/registries"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// SuiteSource gives the source of kluster's own test program for a version of
// Kubernetes, by file name.
type SuiteSource func(kubernetes string) map[string][]byte

// bundleWish is what a bundle is to be good for.
type bundleWish struct {
	kubernetes []string
	runtimes   []string
	arch       string
	e2e        bool
	source     SuiteSource
	addons     *addon.Job // nil for none
}

// wishOf fills in the defaults, and refuses what cannot be had.
func (m *Manager) wishOf(kubernetes, runtimes []string, e2e bool, source SuiteSource, addons []string) (bundleWish, error) {
	w := bundleWish{runtimes: runtimes, e2e: e2e, source: source}
	if len(addons) > 0 {
		var err error
		if w.addons, err = addon.New(m.Manager).NewJob(addons); err != nil {
			return w, err
		}
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return w, err
	}
	if len(kubernetes) == 0 {
		kubernetes = []string{""}
	}
	for _, v := range kubernetes {
		k, err := catalog.Find(v)
		if err != nil {
			return w, err
		}
		if !slices.Contains(w.kubernetes, k.Version) {
			w.kubernetes = append(w.kubernetes, k.Version)
		}
		if !e2e {
			continue
		}
		if _, err := nodeimage.ConformanceImages(k.Version); err != nil {
			return w, failure.With(err, failure.Hint("leave out what runs of Kubernetes' specs need, with --no-e2e"))
		}
	}
	for _, name := range runtimes {
		if _, err := cri.Get(name); err != nil {
			return w, failure.With(fmt.Errorf("--runtime: %w", err), failure.Exit(failure.CodeUsage))
		}
	}
	if len(runtimes) == 0 {
		w.runtimes = []string{cri.Default}
	}
	w.runtimes = slices.DeleteFunc(cri.Known(), func(name string) bool { return !slices.Contains(w.runtimes, name) })
	return w, nil
}

// images are the node images that creates and runs of specs ask for: for clusters of
// each container runtime alone and, where there are several, of all of them together;
// each without and with what specs start. One has the program of the local registry.
func (w bundleWish) images() []images.Options {
	sets := [][]string{}
	for _, r := range w.runtimes {
		sets = append(sets, []string{r})
	}
	if len(w.runtimes) > 1 {
		sets = append(sets, w.runtimes)
	}
	var specs []images.Options
	for _, v := range w.kubernetes {
		specs = append(specs, images.Options{Kubernetes: v, Runtimes: sets[0], Extra: []string{registries.Component}})
		for _, set := range sets {
			specs = append(specs, images.Options{Kubernetes: v, Runtimes: set})
			if w.e2e {
				specs = append(specs, images.Options{Kubernetes: v, Runtimes: set, Conformance: true})
			}
		}
	}
	return specs
}

func (w bundleWish) suite(kubernetes string) build.SuiteSpec {
	return build.SuiteSpec{Kubernetes: kubernetes, Arch: w.arch, Main: w.source(kubernetes)}
}
