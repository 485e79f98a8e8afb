package clusterconfig

import (
	"reflect"
	"slices"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

// Flags are the command-line settings. A flag that is set overrides the file.
type Flags struct {
	// Fields holds overrides for the file. Only its non-zero fields are applied.
	Fields v1alpha1.Cluster
	// Each of these fields is empty if its flag is not set.
	Name, Image, KubernetesVersion, Runtime, OCIRuntime string
	// Nodes is the total number of nodes (--nodes); ControlPlanes and Workers are the counts per
	// role. Each is nil if not set.
	Nodes, ControlPlanes, Workers *int
	// Addons are added to the file's add-ons.
	Addons []string
	// Devices are added to every node's devices.
	Devices []string
	// Load, Manifests and Charts are added to the file's prepare section. Each chart has the form
	// [RELEASE=]CHART.
	Load, Manifests, Charts []string
	// Ports holds the --port values, "[ADDRESS:]HOSTPORT:PORT", which forward host ports to
	// LoadBalancer Services. They are added to the ports in the configuration file.
	Ports []string
	// Registry enables the local registry. Caches lists pull-through caches, as REGISTRY or
	// REGISTRY=URL; the list replaces the one in the configuration file.
	Registry bool
	Caches   []string
	// Mirrors holds REGISTRY=URL entries. They replace the file's mirrors for the same registry.
	Mirrors []string
	// Set holds FIELD=VALUE entries that override individual fields.
	Set []string
}

// Options describe the environment in which a configuration is resolved.
type Options struct {
	// Naming determines the names of the cluster's containers.
	Naming naming.Scheme
	// KubernetesVersions lists the versions that kluster knows, such as "v1.36.3", default first.
	KubernetesVersions []string
	// KindRelease is a version of kind, such as "0.31.0", whose default Kubernetes version replaces kluster's.
	KindRelease string
	// LookupVersion resolves version labels such as "stable". If it is nil, labels are rejected.
	// Its errors are returned directly, not wrapped in an *Invalid.
	LookupVersion kubeversion.Lookup
	// Runtimes are the supported container runtimes. The first is the default.
	Runtimes []string
	// OCIRuntimes are the supported OCI runtimes. The first is the default.
	OCIRuntimes []string
	// RuntimeVersions are the known versions of both kinds of runtime.
	RuntimeVersions cri.KnownVersions
	// ImageSources are the valid values of imageFrom.
	ImageSources []string
	// Addons are the available add-ons. PodNetworks are the add-ons that replace kluster's built-in
	// pod network.
	Addons, PodNetworks []string
	// AddonOCIRuntimes maps an add-on name to the OCI runtime that the add-on requires.
	AddonOCIRuntimes map[string]string
	// IsNodeImage reports whether an image that is named like kind's was built by kluster, or why
	// that is unknown. It may be nil.
	IsNodeImage func(ref string) (bool, error)
	// IsEngineOverTCP reports whether the container engine is on another host, and reached over TCP. It may be nil.
	IsEngineOverTCP func() bool
	// PathExists reports whether a host path exists. If nil, paths are not checked.
	PathExists func(path string) bool
	// ReadFile reads a CA certificate file. If it is nil, the files are skipped.
	ReadFile func(path string) ([]byte, error)
	// WorkDir is the base for relative host paths in a kind file, or "" for the current directory.
	WorkDir string
	// fileDir is the configuration file's directory, or "" for the current directory. Relative
	// paths in the file's "prepare" section are resolved against it.
	fileDir string
}

// FromFlags builds a cluster configuration from flags alone. Validation errors have type *Invalid.
func FromFlags(f Flags, o Options) (*Cluster, error) {
	p := &problems{at: map[string]position{}, broken: map[string]bool{}}
	w := rawConfig{}
	w.applyFlags(f, p)
	return resolve(w, o, p)
}

// overlay copies the non-zero fields of one struct to another struct of the same type. Nested
// structs are merged field by field.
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

// applyFlags overrides the file's settings with the flags.
func (w *rawConfig) applyFlags(f Flags, p *problems) {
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
	w.portsFromFlags(f.Ports, p)
	w.prepareFromFlags(f, p)
	if f.Registry && w.Registries.Local == nil {
		w.Registries.Local = &v1alpha1.LocalRegistry{}
	}
	if len(f.Caches) > 0 {
		w.cachesFromFlags(f.Caches, p)
	}
	if len(f.Mirrors) > 0 {
		w.mirrorsFromFlags(f.Mirrors, p)
	}
	w.overrideNodes(f.asFields())
	w.overrideNodes(fieldsOfSet(f.Set))
	w.nodesFromFlags(f, p)
	w.devicesFromFlags(f.Devices, p)
}

// overrideNodes makes an image or a runtime from the command line apply to nodes that name their own.
func (w *rawConfig) overrideNodes(given v1alpha1.Cluster) {
	w.Nodes = slices.Clone(w.Nodes)
	for i := range w.Nodes {
		if given.Image != "" {
			w.Nodes[i].Image = ""
		}
		if given.Runtime != "" {
			w.Nodes[i].Runtime = ""
		}
		if given.OCIRuntime != "" {
			w.Nodes[i].OCIRuntime = ""
		}
	}
}
