package nodeimage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/kubeversion"
)

// KubernetesVersion is a version an image can be built for, with the versions
// of what belongs to it (etcd, CoreDNS, pause ...) by name.
type KubernetesVersion struct {
	Version  string            `yaml:"version"`
	Versions map[string]string `yaml:"versions"`
	// Without names graphs that cannot be built for it.
	Without []string `yaml:"without"`
	// Staging are modules of Kubernetes' own tree that the module proxy has in another patch
	// release only.
	Staging map[string]string `yaml:"staging"`
	// Schema is the generator in its own graph that creates the schema of its API, where its module
	// lacks that.
	Schema string `yaml:"schema"`
	// Conformance: the images that its conformance tests ask for are in the
	// table.
	Conformance bool `yaml:"conformance"`
	// Tested lists what has been run on clusters of this version.
	Tested []string `yaml:"tested"`
	// Like is set for a version that is not in the table. It names the row that the other
	// fields were copied from. Such a version can be downloaded but not compiled.
	Like string `yaml:"-"`
}

// UnknownVersionError is a Kubernetes version that is malformed or too old.
type UnknownVersionError struct {
	Version string
	Known   []string
}

func (e *UnknownVersionError) Error() string {
	return fmt.Sprintf("Kubernetes version %q is not known: use a full version from %s.0 on, such as %s",
		e.Version, kubeversion.Oldest, strings.Join(e.Known[:min(2, len(e.Known))], ", "))
}

// ExitCode is that of bad input.
func (e *UnknownVersionError) ExitCode() int { return exitBadInput }

// Versions lists the Kubernetes versions with an entry, the default first.
func (c *Catalog) Versions() []string {
	var out []string
	for _, k := range c.Kubernetes {
		out = append(out, k.Version)
	}
	return out
}

// Find returns a version's row; "" is the default, and the leading v is optional. For any other
// full version from v1.25 on, it returns a copy of the nearest row with Like set. It returns
// *UnknownVersionError for older and malformed versions.
func (c *Catalog) Find(version string) (KubernetesVersion, error) {
	if version == "" {
		return c.Kubernetes[0], nil
	}
	want := kubeversion.Normalize(version)
	if i := slices.Index(c.Versions(), want); i >= 0 {
		return c.Kubernetes[i], nil
	}
	if !kubeversion.Supported(want) {
		return KubernetesVersion{}, &UnknownVersionError{Version: version, Known: c.Versions()}
	}
	k := c.nearest(want)
	k.Version, k.Like, k.Tested = want, k.Version, nil
	return k, nil
}

// nearest returns the row with the closest minor version, then the closest patch, then the newer.
func (c *Catalog) nearest(version string) KubernetesVersion {
	minor, patch, _ := kubeversion.Parse(version)
	gap := func(a, b int) int { return max(a-b, b-a) }
	return slices.MinFunc(c.Kubernetes, func(a, b KubernetesVersion) int {
		aMinor, aPatch, _ := kubeversion.Parse(a.Version)
		bMinor, bPatch, _ := kubeversion.Parse(b.Version)
		if aMinor == minor && bMinor == minor {
			return cmp.Compare(gap(aPatch, patch), gap(bPatch, patch))
		}
		return cmp.Compare(gap(aMinor, minor), gap(bMinor, minor))
	})
}
