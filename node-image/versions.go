package nodeimage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/kubeversion"
)

// KubernetesVersion is a row of the version table. It holds a Kubernetes version and the matching
// versions of etcd, CoreDNS, pause and other components, keyed by name.
type KubernetesVersion struct {
	Version  string            `yaml:"version"`
	Versions map[string]string `yaml:"versions"`
	// Without names the Go builds in components.yaml that this Kubernetes version does not support.
	Without []string `yaml:"without"`
	// Staging maps a k8s.io staging module to a substitute patch release. It is needed when the Go
	// module proxy does not serve the module at this Kubernetes version.
	Staging map[string]string `yaml:"staging"`
	// SuiteStaging is like Staging, for the modules that only the e2e suite needs.
	SuiteStaging map[string]string `yaml:"suiteStaging"`
	// Commit is the release's Git commit. It is needed if a conformance test checks it.
	Commit string `yaml:"commit"`
	// Schema is the Go package that generates the OpenAPI schema, if this version does not ship it.
	Schema string `yaml:"schema"`
	// Conformance is set if the catalog has all images that this version's conformance tests use.
	Conformance bool `yaml:"conformance"`
	// Tested lists the test suites that have been run against this version.
	Tested []string `yaml:"tested"`
	// Like is set if this version is missing from versions.yaml. It names the nearest listed version,
	// from which the other fields were copied. Unlisted versions are download-only.
	Like string `yaml:"-"`
}

// UnknownVersionError reports a Kubernetes version that is malformed or too old.
type UnknownVersionError struct {
	Version string
	Known   []string
}

func (e *UnknownVersionError) Error() string {
	return fmt.Sprintf("unsupported Kubernetes version %q: use a full version, %s.0 or later, such as %s",
		e.Version, kubeversion.Oldest, strings.Join(e.Known[:min(2, len(e.Known))], ", "))
}

// ExitCode returns the exit status for invalid input.
func (e *UnknownVersionError) ExitCode() int { return exitBadInput }

// Versions returns the Kubernetes versions in the version table, the default first.
func (c *Catalog) Versions() []string {
	var out []string
	for _, k := range c.Kubernetes {
		out = append(out, k.Version)
	}
	return out
}

// Find returns the table row for a Kubernetes version. An empty string selects the default, and the
// leading "v" is optional. If a full version is v1.25 or later but not in the table, Find returns a
// copy of the nearest row and sets its Like field. For older or malformed versions, it returns an
// *UnknownVersionError.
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

// nearest returns the row with the closest minor version, then the closest patch version. Ties go
// to the newer row.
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

// Substitutes returns the k8s.io modules that graph g takes from another patch release than k's.
func (c *Catalog) Substitutes(g Graph, k KubernetesVersion) map[string]string {
	substitutes := map[string]string{}
	if g.Staging {
		maps.Copy(substitutes, k.Staging)
	}
	if g.Name == c.Suite.Graph {
		maps.Copy(substitutes, k.SuiteStaging)
	}
	return substitutes
}
