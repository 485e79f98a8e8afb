// Package nodeimage defines the contents of node images. It resolves a Spec into a Recipe, in which
// every input is pinned. The build package then builds the image from the Recipe.
//
// This package is not an API: it changes without notice.
package nodeimage

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs"
)

// LoadCatalog decodes the embedded components.yaml into a new Catalog. The catalog is validated by a
// test, not at run time.
func LoadCatalog() (*Catalog, error) {
	document, err := catalogDocument()
	if err != nil {
		return nil, fmt.Errorf("parsing the component catalog: %w", err)
	}
	return decodeCatalog(document)
}

// catalogDocument parses the YAML once, because a command loads the catalog several times.
var catalogDocument = sync.OnceValues(func() (*yaml.Node, error) {
	document := &yaml.Node{}
	err := yaml.Unmarshal(configs.Components, document)
	return document, err
})

func decodeCatalog(document *yaml.Node) (*Catalog, error) {
	c := &Catalog{}
	if err := document.Load(c, yaml.WithV3Defaults(), yaml.WithKnownFields()); err != nil {
		return nil, fmt.Errorf("decoding the component catalog: %w", err)
	}
	return c, nil
}

// VersionOf returns the version of a dependency, such as etcd, to use with Kubernetes version k.
func (c *Catalog) VersionOf(name string, k KubernetesVersion) string {
	switch g := c.Graph(name); {
	case g != nil && g.Staging:
		return k.Version
	case g != nil && g.Version != "":
		return g.Version
	}
	return k.Versions[name]
}

// ModuleVersion returns version in the go command's form, with "+incompatible" if needed.
func (g *Graph) ModuleVersion(version string) string {
	if g.Incompatible {
		return version + "+incompatible"
	}
	return version
}

// PinName returns the directory in configs/modules that has the graph's go.mod and go.sum for a version.
func (g *Graph) PinName(version string) string { return cmp.Or(g.Product, g.Name) + "-" + version }

// Graph returns the named Go build, or nil.
func (c *Catalog) Graph(name string) *Graph {
	return named(c.Graphs, name, func(g Graph) string { return g.Name })
}

// Component returns the named component, or nil.
func (c *Catalog) Component(name string) *Component {
	return named(c.Components, name, func(x Component) string { return x.Name })
}

// Release returns the named release, or nil.
func (c *Catalog) Release(name string) *Release {
	return named(c.Releases, name, func(r Release) string { return r.Name })
}

func named[T any](list []T, name string, of func(T) string) *T {
	if i := slices.IndexFunc(list, func(x T) bool { return of(x) == name }); i >= 0 {
		return &list[i]
	}
	return nil
}

// RuntimeLayers lists the node image layers that hold container runtimes. They come before the
// layer of preloaded images, because the runtimes are needed to build that layer.
var RuntimeLayers = []string{"runc", "containerd", "docker", "cri-o"}

// HelperLayers lists the node image layers that hold additional OCI runtimes and their helpers.
// Unlike RuntimeLayers, they are not needed to preload images.
var HelperLayers = []string{"nftables", "conmon", "crun", "runsc", "kata"}

// ProgramLayers lists the node image layers that hold all other binaries.
var ProgramLayers = []string{"manifests", "cni", "crictl", "registry", "nginx", "keepalived", "kubeadm", "kubelet"}

// CommonLayers lists those of HelperLayers and ProgramLayers that do not depend on the runtimes. They come
// first, because a container engine shares only the layers below the first difference between two images.
var CommonLayers = []string{"nftables", "manifests", "cni", "crictl", "kubeadm", "kubelet"}

// BuilderRoot names the root file system that has a C compiler.
const BuilderRoot = "builder"

// NodeLayer is the layer that holds kluster-node, the binary that changes most often.
const NodeLayer = "kluster-node"
