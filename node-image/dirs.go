package nodeimage

import (
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// binariesDir holds the binaries that nodes can share, in one subdirectory per image layer.
//
// With some storage drivers, each node loads its own copy of every running binary into memory. To
// avoid this, a subdirectory can be mounted directly from the container engine's layer storage, so
// that all nodes share one copy. This works only if the subdirectory comes from a single layer.
const binariesDir = "/opt/kluster/programs"

// ProgramFolder returns the directory that holds a layer's shared binaries.
func ProgramFolder(layer string) string { return path.Join(binariesDir, layer) }

// StoreFolder returns the directory that holds a container runtime's preloaded images.
func StoreFolder(runtime string) string { return path.Join(nodespec.StoreDir, runtime) }

// FoldersOf returns the directories in a node that belong to the given container runtime. Each
// directory comes from a single image layer.
func (c *Catalog) FoldersOf(runtime string) []string {
	dirs := c.dirsWith(func(comp Component) bool { return slices.Contains(comp.Runtimes, runtime) })
	return append(dirs, StoreFolder(runtime))
}

// ProductFolders returns the node directories that hold the binaries of the runtimes' products.
func (c *Catalog) ProductFolders(products ...string) []string {
	return c.dirsWith(func(comp Component) bool { return slices.Contains(products, comp.Release) })
}

// KubernetesFolders returns the node directories that hold the Kubernetes binaries.
func (c *Catalog) KubernetesFolders() []string {
	return c.dirsWith(func(comp Component) bool { return comp.Target != "" && c.isKubernetes(comp) })
}

// isKubernetes reports whether a component is versioned with Kubernetes.
func (c *Catalog) isKubernetes(comp Component) bool {
	g := c.Graph(comp.Graph)
	return g != nil && g.Staging
}

func (c *Catalog) dirsWith(wanted func(Component) bool) []string {
	var dirs []string
	for _, comp := range c.Components {
		if dir := ProgramFolder(comp.Layer); wanted(comp) && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
