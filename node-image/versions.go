package nodeimage

import (
	"fmt"
	"strings"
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
	// Schema is the program of its own graph that makes the schema of its API, where its module
	// lacks that.
	Schema string `yaml:"schema"`
	// Conformance: the images that its conformance tests ask for are in the
	// table.
	Conformance bool `yaml:"conformance"`
	// Like is set for a version that is not in the table. It names the row that the other
	// fields were copied from. Such a version can be downloaded but not compiled.
	Like string `yaml:"-"`
}

// UnknownVersionError is a Kubernetes version without an entry.
type UnknownVersionError struct {
	Version string
	Known   []string
}

func (e *UnknownVersionError) Error() string {
	return fmt.Sprintf("Kubernetes version %q is not known; known are: %s", e.Version, strings.Join(e.Known, ", "))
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

// Find gives a version's entry; "" is the default, the leading v may be left
// out. It returns *UnknownVersionError.
func (c *Catalog) Find(version string) (KubernetesVersion, error) {
	if version == "" {
		return c.Kubernetes[0], nil
	}
	want := "v" + strings.TrimPrefix(version, "v")
	for _, k := range c.Kubernetes {
		if k.Version == want {
			return k, nil
		}
	}
	return KubernetesVersion{}, &UnknownVersionError{Version: version, Known: c.Versions()}
}
