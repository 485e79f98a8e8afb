// Package nodeimage says what node images are made of: the node image that is wanted (Spec)
// is resolved into a Recipe with every input pinned. Package build makes the image.
package nodeimage

import (
	"bytes"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/kluster-project/kluster/configs"
)

// LoadCatalog decodes the embedded components.yaml, which a test checks.
func LoadCatalog() (*Catalog, error) { return parseCatalog(configs.Components) }

func parseCatalog(data []byte) (*Catalog, error) {
	c := &Catalog{}
	dec := yaml.NewDecoder(bytes.NewReader(data))
	dec.KnownFields(true)
	if err := dec.Decode(c); err != nil {
		return nil, fmt.Errorf("reading the table of components: %w", err)
	}
	return c, nil
}

// VersionOf is the version of a graph, or of a name in the table, for k.
func (c *Catalog) VersionOf(name string, k KubernetesVersion) string {
	switch g := c.Graph(name); {
	case g == nil:
		return k.Versions[name]
	case g.Staging:
		return k.Version
	case g.Version != "":
		return g.Version
	}
	return k.Versions[name]
}

// ModuleVersion is a version of the graph as the go command names it.
func (g *Graph) ModuleVersion(version string) string {
	if g.Incompatible {
		return version + "+incompatible"
	}
	return version
}

// Graph finds a module graph by name, nil if there is none.
func (c *Catalog) Graph(name string) *Graph {
	return named(c.Graphs, name, func(g Graph) string { return g.Name })
}

// Component finds a component by name, nil if there is none.
func (c *Catalog) Component(name string) *Component {
	return named(c.Components, name, func(x Component) string { return x.Name })
}

// Release finds a release by name, nil if there is none.
func (c *Catalog) Release(name string) *Release {
	return named(c.Releases, name, func(r Release) string { return r.Name })
}

// named finds the element of that name; nil if there is none.
func named[T any](list []T, name string, of func(T) string) *T {
	if i := slices.IndexFunc(list, func(x T) bool { return of(x) == name }); i >= 0 {
		return &list[i]
	}
	return nil
}

// RuntimeLayers lie below the store, which is made with what they hold.
var RuntimeLayers = []string{"runc", "containerd", "docker", "cri-o"}

// HelperLayers are further programs of runtimes, which no store is made with.
var HelperLayers = []string{"conmon", "crun", "runsc", "kata"}

// ProgramLayers lie above the store, the most often changed ones last.
var ProgramLayers = []string{"manifests", "cni", "crictl", "registry", "nginx", "keepalived", "kubeadm", "kubelet"}

// BuilderRoot is the root with a C compiler.
const BuilderRoot = "builder"

// NodeLayer holds kluster-node, which changes most often.
const NodeLayer = "kluster-node"
