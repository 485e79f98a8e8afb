package config

import (
	"reflect"
	"slices"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/kubeversion"
	"github.com/kluster-project/kluster/internal/naming"
)

// Flags are what the command line asks for; what is set wins over a file.
type Flags struct {
	// Fields replace those of a file as they are, where they are not zero.
	Fields v1alpha1.Cluster
	// Strings are unset when "".
	Name, Image, KubernetesVersion, Runtime, OCIRuntime string
	// Nodes (--nodes) is a shorthand for a number of nodes, ControlPlanes and
	// Workers say how many of each; nil when not given.
	Nodes, ControlPlanes, Workers *int
	// Addons are asked for in addition to the file's.
	Addons []string
	// Ports (--port) lead from the host to Services of type LoadBalancer, as
	// "[ADDRESS:]HOSTPORT:PORT"; they are added to the file's.
	Ports []string
	// Registry asks for the local registry, and Caches, each REGISTRY or
	// REGISTRY=URL, replace those of a file.
	Registry bool
	Caches   []string
	// Mirrors, each REGISTRY=URL, replace a file's of the same registry.
	Mirrors []string
	// Set are single fields, each FIELD=VALUE.
	Set []string
}

// Options are what resolving needs to know of the world.
type Options struct {
	// Naming is how the cluster's machines are called.
	Naming naming.Scheme
	// KubernetesVersions are the rows of the version table, as "v1.36.3"; the
	// first is the default.
	KubernetesVersions []string
	// LookupVersion resolves labels such as "stable"; nil rejects them. Its failures are returned
	// as they are, not as an *Invalid.
	LookupVersion kubeversion.Lookup
	// Runtimes that a node can have; the first is the default.
	Runtimes []string
	// OCIRuntimes that a node can have; the first is the default.
	OCIRuntimes []string
	// ImageSources are the ways to a node image.
	ImageSources []string
	// Addons that a cluster can have, and PodNetworks those of them that are its pod
	// network instead of kluster's own.
	Addons, PodNetworks []string
	// AddonOCIRuntimes are, by the names of add-ons, the OCI runtimes that nodes must have
	// for them.
	AddonOCIRuntimes map[string]string
	// IsNodeImage reports whether the engine has a node image of kluster's by that name, which may
	// be one of kind's; nil says no.
	IsNodeImage func(ref string) bool
	// PathExists checks a mount's host path; nil checks nothing. A kind file's
	// host paths are not checked: the engine makes missing ones, as under kind.
	PathExists func(path string) bool
	// ReadFile reads a file of certificates; nil takes them without a look.
	ReadFile func(path string) ([]byte, error)
	// WorkDir is where relative host paths in a kind file start; "" for the
	// process's own.
	WorkDir string
}

// FromFlags resolves a cluster without a file. The error is an *Invalid.
func FromFlags(f Flags, o Options) (*Cluster, error) {
	p := &problems{at: map[string]position{}, broken: map[string]bool{}}
	w := wish{}
	w.applyFlags(f, p)
	return resolve(w, o, p)
}

// overlay puts the fields that are set in from over those of to, which has the same
// type. A struct in it is no field of its own.
func overlay(to, from reflect.Value) {
	for i := range from.NumField() {
		switch field := from.Field(i); {
		case field.Kind() == reflect.Struct:
			overlay(to.Field(i), field)
		case !field.IsZero():
			to.Field(i).Set(field)
		}
	}
}

// applyFlags puts what the flags say over what the file says. --image and the
// runtimes stand for every node's, and --kubernetes-version for the versions that kind's
// images name.
func (w *wish) applyFlags(f Flags, p *problems) {
	override := func(value *string, field, flag, given string) {
		if given != "" {
			*value = given
			p.given(field, flag)
		}
	}
	override(&w.Name, "name", "--name", f.Name)
	override(&w.Runtime, "runtime", "--runtime", f.Runtime)
	override(&w.OCIRuntime, "ociRuntime", "--oci-runtime", f.OCIRuntime)
	override(&w.KubernetesVersion, "kubernetesVersion", "--kubernetes-version", f.KubernetesVersion)
	override(&w.Image, "image", "--image", f.Image)
	overlay(reflect.ValueOf(&w.Cluster).Elem(), reflect.ValueOf(f.Fields))
	w.set(f.Set, p)
	for i := range f.Addons {
		p.given(item("addons", len(w.Addons)+i), "--addon")
	}
	w.Addons = slices.Concat(w.Addons, f.Addons)
	w.portsFromFlags(f.Ports, func(string) string { return "--port" }, p)
	if f.Registry && w.Registries.Local == nil {
		w.Registries.Local = &v1alpha1.LocalRegistry{}
	}
	if len(f.Caches) > 0 {
		w.cachesFromFlags(f.Caches, p)
	}
	if len(f.Mirrors) > 0 {
		w.mirrorsFromFlags(f.Mirrors, p)
	}
	w.Nodes = slices.Clone(w.Nodes)
	for i := range w.Nodes {
		if f.Image != "" || f.KubernetesVersion != "" && isKindImage(w.Nodes[i].Image) {
			w.Nodes[i].Image = ""
		}
		if f.Runtime != "" {
			w.Nodes[i].Runtime = ""
		}
		if f.OCIRuntime != "" {
			w.Nodes[i].OCIRuntime = ""
		}
	}
	if f.KubernetesVersion != "" && isKindImage(w.Image) && f.Image == "" {
		w.Image = ""
	}
	w.nodesFromFlags(f, p)
}
