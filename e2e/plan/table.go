// Package plan decides which specs a run includes. It loads the suite table, combines a suite with
// the user's flags into a filter, and verifies that the filter selects the specs that the suite
// defines.
//
// This package is not an API: it changes without notice.
package plan

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Program identifies the test binary that contains a suite's specs.
type Program string

// Test binaries.
const (
	// Stock is the unmodified Kubernetes e2e.test binary.
	Stock Program = "stock"
	// CRI is critest from cri-tools. It runs inside a node and talks only to the container runtime.
	CRI Program = "cri"
	// Node is the unmodified Kubernetes e2e_node.test binary. It runs inside a node, and starts its own
	// API server and kubelet.
	Node Program = "node"
	// Package is a set of Go packages with Ginkgo specs, compiled for the run.
	Package Program = "package"
)

// IsKubernetes reports whether the binary is one of Kubernetes' own.
func (p Program) IsKubernetes() bool { return p == Stock || p == Node }

// RunsInNode reports whether the binary runs inside a node instead of on the host.
func (p Program) RunsInNode() bool { return p == CRI || p == Node }

// Suite is one entry in the suite table.
type Suite struct {
	Name        string  `yaml:"name"`
	Description string  `yaml:"description"`
	Program     Program `yaml:"program"`
	// Labels is a Ginkgo label filter.
	Labels string `yaml:"labels"`
	// DefaultLabels is the label filter of a run that has neither a label filter nor a focus.
	DefaultLabels string `yaml:"defaultLabels"`
	// Specs lists full spec names, in old or new Kubernetes spelling. If it is empty, the suite
	// includes every spec that matches Labels.
	Specs []string `yaml:"specs"`
	// Packages lists the directories of the suite's Go packages. For kluster's own suites, they are
	// relative to the module root. For a user's suite, they come from the command line.
	Packages []string `yaml:"packages"`
	// Environment holds extra environment variables for the test binary.
	Environment map[string]string `yaml:"environment"`
	// MakesClusters is true if the specs create their own clusters.
	MakesClusters bool `yaml:"makesClusters"`
	// OneNode is true if the suite must run on single-node clusters created for the run.
	OneNode bool `yaml:"oneNode"`
	// Cluster holds default "kluster e2e run" flags for the suite's temporary cluster. If it is empty,
	// or the user names a cluster, the suite runs on an existing cluster.
	Cluster map[string]string `yaml:"cluster"`
	// LeftOut lists the excluded specs and the reasons.
	LeftOut []LeftOut `yaml:"leftOut"`
	// NeedImage lists the specs that are excluded only while the nodes cannot pull an image.
	NeedImage []ImageNeed `yaml:"needImage"`
	// Since is the first Kubernetes minor version that the suite can run on, if it has a limit of its own.
	Since string `yaml:"since"`
	// Images lists the images that the specs need, without registry or tag. The pause image is
	// implied. An empty list means all conformance images.
	Images []string `yaml:"images"`
	// UnusedImages lists conformance images, named in the same way, that a run does not load.
	UnusedImages []string `yaml:"unusedImages"`
	// Nodes is the minimum number of nodes that must be schedulable for pods with no tolerations.
	Nodes int `yaml:"nodes"`
	// Complete is true if a run must include every spec in the Kubernetes conformance list.
	Complete bool `yaml:"complete"`
	// Estimate is the expected run time, or 0 if it has not been measured.
	Estimate time.Duration `yaml:"estimate"`
}

// LeftOut describes specs that cannot run under kluster.
type LeftOut struct {
	Match  string `yaml:"match"` // regular expression for spec names
	Reason string `yaml:"reason"`
}

// ImageNeed describes specs that cannot pass without an upstream image.
type ImageNeed struct {
	LeftOut `yaml:",inline"`
	Image   string `yaml:"image"` // a reference, or the start of one
}

// HostNeed describes specs that are left out if the host's kernel lacks a feature.
type HostNeed struct {
	LeftOut `yaml:",inline"`
	Probe   string `yaml:"probe"` // a shell command that succeeds in a node whose host has the feature
}

// PullNeed describes specs that cannot run unless the nodes can pull an image.
type PullNeed struct {
	Image string `yaml:"image"` // without registry or tag
	Match string `yaml:"match"` // regular expression for spec names
}

// Table holds all suite definitions.
type Table struct {
	Suites []Suite `yaml:"suites"`
	// Heavy holds regular expressions for the Kubernetes specs that overload a host by themselves.
	Heavy []string `yaml:"heavy"`
	// NeedUpstream lists the Kubernetes specs that cannot pass with the stand-in for an image.
	NeedUpstream []ImageNeed `yaml:"needUpstream"`
	// NeedHost lists the specs of the node suite that cannot pass on every host.
	NeedHost []HostNeed `yaml:"needHost"`
	// NeedPull lists the Kubernetes specs whose images are pulled before they start.
	NeedPull []PullNeed `yaml:"needPull"`
	// Sentinels holds regular expressions for the Kubernetes specs that only turn on a check after the suite.
	Sentinels []string `yaml:"sentinels"`
	// SIG is the template for per-SIG suites. "{sig}" is replaced with the SIG's label.
	SIG Suite `yaml:"sig"`
	// SIGs lists the SIG names without the "sig-" prefix.
	SIGs []string `yaml:"sigs"`
}

// Load decodes the embedded suites.yaml. It panics if the file is invalid; a test validates it.
func Load() *Table {
	t, err := parse(configs.Suites)
	if err != nil {
		panic(err)
	}
	return t
}

func parse(data []byte) (*Table, error) {
	t := &Table{}
	dec := yaml.NewDecoder(bytes.NewReader(data))
	dec.KnownFields(true)
	return t, dec.Decode(t)
}

func (s Suite) forSIG(label string) Suite {
	for _, text := range []*string{&s.Name, &s.Description, &s.Labels} {
		*text = strings.ReplaceAll(*text, "{sig}", label)
	}
	return s
}

// driversPlaceholder is the placeholder for storage driver names in a suite's label filter.
const driversPlaceholder = "{drivers}"

// OfDrivers reports whether the suite needs the names of the storage drivers to test.
func (s Suite) OfDrivers() bool { return strings.Contains(s.Labels, driversPlaceholder) }

// ForDrivers returns the suite with the driver names filled in.
func (s Suite) ForDrivers(names []string) Suite {
	s.Labels = strings.ReplaceAll(s.Labels, driversPlaceholder, "{"+strings.Join(names, ", ")+"}")
	return s
}

// OfKluster reports whether the suite tests kluster itself, with specs from kluster's source tree.
func (s Suite) OfKluster() bool { return s.Program == Package && s.Packages[0] != s.Name }

// IsHeavy reports whether a Kubernetes spec overloads a host by itself.
func (t *Table) IsHeavy(spec string) bool { return anyMatch(t.Heavy, spec) }

// IsSentinel reports whether a Kubernetes spec only turns on a check after the suite.
func (t *Table) IsSentinel(spec string) bool { return anyMatch(t.Sentinels, spec) }

// Names returns all suite names, with the SIG suites last.
func (t *Table) Names() []string {
	names := xslices.Map(t.Suites, func(s Suite) string { return s.Name })
	return append(names, xslices.Map(t.SIGs, func(sig string) string { return "sig-" + sig })...)
}

// Find returns the named suite. A name that is "." or contains a slash is treated as a package
// directory.
func (t *Table) Find(name string) (Suite, error) {
	if name == "." || strings.Contains(name, "/") {
		return packageSuite(name)
	}
	if i := slices.IndexFunc(t.Suites, func(s Suite) bool { return s.Name == name }); i >= 0 {
		return t.Suites[i], nil
	}
	if sig, ok := strings.CutPrefix(name, "sig-"); ok && slices.Contains(t.SIGs, sig) {
		return t.SIG.forSIG(name), nil
	}
	what := fmt.Sprintf("unknown suite %q", name)
	if near := suggest.Nearest(name, t.Names()); near != "" {
		what += fmt.Sprintf(" (did you mean %q?)", near)
	}
	return Suite{}, failure.New(what, failure.Exit(failure.CodeUsage),
		failure.Hint("choose one of %s, or pass a directory of your own Ginkgo specs as ./path", strings.Join(t.Names(), ", ")))
}

// firstLine returns the first non-blank line of a multi-line error.
func firstLine(err error) string {
	line, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	return strings.TrimSpace(line)
}
