package clusterconfig

import (
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/kindrelease"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
)

// kindDefault returns the version that the user's kind release would run. If that is not possible, it says why
// and requests none.
func (w *rawConfig) kindDefault(o Options, p *problems) versionRequest {
	if o.KindRelease == "" {
		return versionRequest{}
	}
	release := "v" + strings.TrimPrefix(o.KindRelease, "v")
	version := kindrelease.Default(release)

	const instead = "WARNING: using kluster's default Kubernetes version: %s; choose one with --image kindest/node:VERSION"
	switch {
	case version == "":
		w.note(fmt.Sprintf(instead, "the default of kind "+release+" is not known"))
	case !kubeversion.Supported(version) && kubeversion.NewestOfMinor(version, o.KubernetesVersions) == "":
		w.note(fmt.Sprintf(instead, "kind "+release+" runs "+version+", which kluster does not support"))
	default:
		w.note("kind " + release + " runs Kubernetes " + version + " by default")
		return versionRequest{version: w.versionOfKindTag(version, "image", o, p), field: "image", fromKindImage: true}
	}
	return versionRequest{}
}
