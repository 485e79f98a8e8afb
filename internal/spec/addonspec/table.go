// Package addonspec holds the table of add-ons (configs/addons.yaml) that kluster can install on
// top of kubeadm, and renders their objects for server-side apply.
package addonspec

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/suggest"
)

// Part is the phase in which a built-in add-on is installed. It is empty for optional add-ons.
type Part string

// The installation phases.
const (
	Early Part = "early" // needed for nodes to become Ready
	Late  Part = "late"  // installed once the cluster DNS pods are running
)

// Addon is an entry in the add-on table.
type Addon struct {
	Name        string `yaml:"name"`
	Description string `yaml:"description"`
	BuiltIn     Part   `yaml:"builtIn"`
	// PodNetwork is true if the add-on replaces the built-in pod network. A cluster can have only
	// one such add-on.
	PodNetwork bool `yaml:"podNetwork"`
	// IPv4Only is true if the add-on does not support pods with IPv6 addresses.
	IPv4Only bool `yaml:"ipv4Only"`
	// OCIRuntime is the OCI runtime that the add-on requires on nodes, if any.
	OCIRuntime string `yaml:"ociRuntime"`
	// Requires lists add-ons that are installed before this one.
	Requires []string `yaml:"requires"`
	// Images lists container images by short name (the last path element of the repository).
	Images []string `yaml:"images"`
	// Files lists upstream's manifests.
	Files   []File  `yaml:"files"`
	Patches []Patch `yaml:"patches"`
	// CSIDriver is set if the add-on is a storage driver. It holds the driver's capabilities in the
	// format of "e2e.test --storage.testdriver".
	CSIDriver map[string]any `yaml:"csiDriver"`

	own []manifest
}

// File identifies manifests in a Go module, by path or single-directory glob, or a manifest at a
// URL. See build.ModuleFile.
type File struct {
	Graph  string `yaml:"graph" json:"graph"`
	Module string `yaml:"module" json:"module,omitempty"`
	Path   string `yaml:"path" json:"path"`
	URL    string `yaml:"url" json:"url,omitempty"`
	SHA256 string `yaml:"sha256" json:"sha256,omitempty"`
}

// Patch modifies objects of an add-on.
type Patch struct {
	Kind string `yaml:"kind"`
	Name string `yaml:"name"` // empty matches every object of the kind
	// Patch is a YAML template of RFC 6902 operations.
	Patch string `yaml:"patch"`
}

// manifest is an embedded YAML template.
type manifest struct{ name, text string }

// Table holds all add-ons.
type Table struct{ all []Addon }

// Load returns the embedded table. The table is validated by a test, not at run time.
var Load = sync.OnceValues(func() (*Table, error) { return parse(configs.Addons, configs.AddonManifests()) })

// parse decodes a table. files holds each add-on's manifests as NAME/*.yaml.
func parse(data []byte, files fs.FS) (*Table, error) {
	var decoded struct {
		Addons []Addon `yaml:"addons"`
	}
	dec := yaml.NewDecoder(bytes.NewReader(data))
	dec.KnownFields(true)
	if err := dec.Decode(&decoded); err != nil {
		return nil, fmt.Errorf("reading the add-on table: %w", err)
	}
	t := &Table{all: decoded.Addons}
	for i := range t.all {
		if err := t.all[i].read(files); err != nil {
			return nil, fmt.Errorf("add-on %s: %w", t.all[i].Name, err)
		}
	}
	return t, nil
}

func (a *Addon) read(files fs.FS) error {
	names, err := fs.Glob(files, a.Name+"/*.yaml")
	if err != nil {
		return err
	}
	for _, name := range names {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		a.own = append(a.own, manifest{name, string(text)})
	}
	return nil
}

// All returns the optional add-ons in table order.
func (t *Table) All() []Addon {
	return slices.DeleteFunc(slices.Clone(t.all), func(a Addon) bool { return a.BuiltIn != "" })
}

func (t *Table) find(name string) *Addon {
	i := slices.IndexFunc(t.all, func(a Addon) bool { return a.Name == name })
	if i < 0 {
		return &Addon{}
	}
	return &t.all[i]
}

// Names returns the names of the optional add-ons.
func (t *Table) Names() []string {
	var names []string
	for _, a := range t.All() {
		names = append(names, a.Name)
	}
	return names
}

// PodNetworks returns the names of the pod network add-ons.
func (t *Table) PodNetworks() []string {
	var names []string
	for _, a := range t.All() {
		if a.PodNetwork {
			names = append(names, a.Name)
		}
	}
	return names
}

// OCIRuntimes maps add-on names to the OCI runtime that they require on nodes.
func (t *Table) OCIRuntimes() map[string]string {
	needed := map[string]string{}
	for _, a := range t.All() {
		if a.OCIRuntime != "" {
			needed[a.Name] = a.OCIRuntime
		}
	}
	return needed
}

// Pick returns the named add-ons and their dependencies, in installation order and without
// duplicates. An unknown name is a usage error that lists the known add-ons.
func (t *Table) Pick(names ...string) ([]Addon, error) {
	wanted := map[string]bool{}
	for _, name := range names {
		if !slices.Contains(t.Names(), name) {
			return nil, t.unknown(name)
		}
		wanted[name] = true
	}
	for _, a := range slices.Backward(t.all) {
		for _, r := range a.Requires {
			wanted[r] = wanted[r] || wanted[a.Name]
		}
	}
	return slices.DeleteFunc(t.All(), func(a Addon) bool { return !wanted[a.Name] }), nil
}

func (t *Table) unknown(name string) error {
	text := fmt.Sprintf("unknown add-on %q", name)
	if near := suggest.Nearest(name, t.Names()); near != "" {
		text += fmt.Sprintf("; did you mean %q?", near)
	}
	return failure.New(text, failure.Hint("known add-ons: %s", strings.Join(t.Names(), ", ")), failure.Exit(failure.CodeUsage))
}

// Artifacts lists the images and files that add-ons need and that are not embedded in kluster.
type Artifacts struct {
	Images []string // short names (no registry, path or tag), without duplicates
	Files  []File   // without duplicates
}

// ArtifactsOf returns the artifacts that the add-ons need.
func ArtifactsOf(all []Addon) Artifacts {
	var out Artifacts
	for _, a := range all {
		for _, img := range a.Images {
			if !slices.Contains(out.Images, img) {
				out.Images = append(out.Images, img)
			}
		}
		for _, f := range a.Files {
			if !slices.Contains(out.Files, f) {
				out.Files = append(out.Files, f)
			}
		}
	}
	return out
}
