package clusterconfig

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// RuntimeText returns the default container runtime with its versions, such as "containerd@1.7".
func (c *Cluster) RuntimeText() string { return cri.Text(c.Runtime, c.Versions) }

// OCIText returns the default OCI runtime with its version.
func (c *Cluster) OCIText() string { return cri.Text(c.OCIRuntime, c.Versions) }

// Choice returns the node's runtimes, at the versions that the user wrote.
func (n Node) Choice() (cri.Choice, error) { return cri.Choose(n.Runtime, n.OCIRuntime, n.Versions) }

// RuntimeText returns the node's container runtime with its versions.
func (n Node) RuntimeText() string { return cri.Text(n.Runtime, n.Versions) }

// OCIText returns the node's OCI runtime with its version.
func (n Node) OCIText() string { return cri.Text(n.OCIRuntime, n.Versions) }

// Runtimes returns the container runtimes, with their versions, of the nodes that name no image.
func (c *Cluster) Runtimes() []string { return c.defaultImageValues(c.RuntimeText(), Node.RuntimeText) }

// OCIRuntimes is like Runtimes for OCI runtimes.
func (c *Cluster) OCIRuntimes() []string { return c.defaultImageValues(c.OCIText(), Node.OCIText) }

// defaultImageValues returns the distinct values of one setting, such as the runtime, among the
// nodes that use the default node image. If there are no such nodes, it returns fallback.
func (c *Cluster) defaultImageValues(fallback string, get func(Node) string) []string {
	var names []string
	for _, n := range c.Nodes {
		if n.Image == "" && !slices.Contains(names, get(n)) {
			names = append(names, get(n))
		}
	}
	if len(names) == 0 {
		names = []string{fallback}
	}
	return names
}

// resolveRuntimes sets the cluster's default runtimes.
func resolveRuntimes(w *rawConfig, c *Cluster, o Options, p *problems) {
	var versions, ociVersions cri.Versions
	c.Runtime, versions = o.containerRuntime(w.Runtime, "runtime", p)
	c.OCIRuntime, ociVersions = o.ociRuntime(w.OCIRuntime, "ociRuntime", p)
	c.IsOCIChosen = w.OCIRuntime != ""
	c.Versions = versions.With(ociVersions)
}

// resolveNodeRuntimes sets a node's runtimes. Each defaults to the cluster's, with its versions.
func resolveNodeRuntimes(n *Node, spec v1alpha1.Node, c *Cluster, field string, o Options, p *problems) {
	runtime, _ := cri.Get(c.Runtime) // an unknown name is already reported
	versions, ociVersions := c.Versions.Only(runtime.Products...), c.Versions.Only(cri.OCIProducts()...)
	n.Runtime, n.OCIRuntime = c.Runtime, c.OCIRuntime
	if spec.Runtime != "" {
		n.Runtime, versions = o.containerRuntime(spec.Runtime, field+".runtime", p)
	}
	if spec.OCIRuntime != "" {
		n.OCIRuntime, ociVersions = o.ociRuntime(spec.OCIRuntime, field+".ociRuntime", p)
	}
	n.IsOCIChosen = c.IsOCIChosen || spec.OCIRuntime != ""
	n.Versions = versions.With(ociVersions)

	choice, unknown := n.Choice() // an unknown name is already reported
	if err := choice.CheckOCI(); unknown == nil && err != nil {
		if spec.OCIRuntime == "" {
			field = ""
		}
		p.add(strings.TrimPrefix(field+".ociRuntime", "."), "", "%v", err)
	}
}

func (o Options) containerRuntime(text, field string, p *problems) (string, cri.Versions) {
	name := runtimeName("container runtime", text, o.Runtimes, field, p)
	if text == cri.NameOf(text) || !slices.Contains(o.Runtimes, name) {
		return name, nil
	}
	return name, o.parseVersions(text, "", field, p)
}

func (o Options) ociRuntime(text, field string, p *problems) (string, cri.Versions) {
	name := runtimeName("OCI runtime", text, o.OCIRuntimes, field, p)
	if text == cri.NameOf(text) || !slices.Contains(o.OCIRuntimes, name) {
		return name, nil
	}
	return name, o.parseVersions("", text, field, p)
}

// runtimeName is like oneOf for a runtime with an optional version, which a suggestion keeps.
func runtimeName(what, text string, known []string, field string, p *problems) string {
	name := cri.NameOf(text)
	meant := cri.Suggest(shorten(text), known)
	if meant == "" || slices.Contains(known, name) {
		return oneOf(what, name, known, field, p)
	}
	p.add(field, fmt.Sprintf("did you mean %q?", meant), "unknown %s %q", what, shorten(name))
	return name
}

func (o Options) parseVersions(runtime, oci, field string, p *problems) cri.Versions {
	choice, err := o.RuntimeVersions.Parse(runtime, oci)
	if err != nil {
		p.add(field, "kluster get versions --runtimes lists the known versions", "%v", err)
	}
	return choice.Versions
}

// oneOf checks that name is one of the known values. The default is known[0].
func oneOf(what, name string, known []string, field string, p *problems) string {
	switch {
	case name == "" && len(known) > 0:
		return known[0]
	case name != "" && !slices.Contains(known, name):
		p.add(field, nearestOrAll(name, known), "unknown %s %q", what, shorten(name))
	}
	return name
}
