package nodeimages

import (
	"maps"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// CheckChosen returns an error if a kubelet cannot use the version that the user chose for a runtime. It
// needs no image, so nothing is built first. from is the value of --image-from.
func CheckChosen(env *cluster.Env, chosen cri.Choice, kubelet, from string) error {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return err
	}
	downloads, err := download.FromEnv(envLookup(env))
	if err != nil {
		return err
	}
	releases, err := catalog.KnownRuntimes().Resolve(chosen.Versions)
	if err != nil {
		return &cluster.InputError{Err: err}
	}

	if buildSources[from] == nodeimage.SourceModules || downloads.Disabled() != "" {
		maps.DeleteFunc(releases, catalog.IsCorrected)
	}
	if err := chosen.CheckKubelet(kubelet, releases); err != nil {
		return &cluster.InputError{Err: failure.With(err, failure.Hint("omit the version of %s to get the default", chosen.Name))}
	}
	return nil
}
