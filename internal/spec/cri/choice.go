package cri

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Choice describes a node's runtimes: a container runtime and an OCI runtime, at certain versions. Only a Choice
// has features, because they depend on the versions. Public and stored types keep the names as text.
type Choice struct {
	Runtime
	OCI      OCI
	Versions Versions
	// IsOCIChosen is true if the user has named the OCI runtime. Otherwise the runtime's files may select it.
	IsOCIChosen bool

	// The remaining fields are empty until kluster has looked at a node or its image.

	// Installed names all container runtimes of the node, and InstalledOCI all its OCI runtimes.
	Installed, InstalledOCI []string
	// ReportedOCI is the default OCI runtime according to the running container runtime.
	ReportedOCI string
	// Shown has the versions that messages name.
	Shown Versions
}

// Parse reads a container runtime and an OCI runtime with optional versions, such as "containerd@1.7" or
// "cri-dockerd@0.3+docker@27", and "runc@1.2.6". An empty text means the default.
func Parse(runtimeText, ociText string) (Choice, error) {
	runtime, err := Get(NameOf(runtimeText))
	if err != nil {
		return Choice{}, withSuggestion(err, runtimeText, Known())
	}
	versions, err := parseVersions(runtimeText, runtime.Products)
	if err != nil {
		return Choice{}, err
	}

	oci, err := GetOCI(NameOf(ociText))
	if err != nil {
		return Choice{}, withSuggestion(err, ociText, OCINames())
	}
	ociVersions, err := parseVersions(ociText, oci.Products())
	return Choice{Runtime: runtime, OCI: oci, Versions: versions.With(ociVersions), IsOCIChosen: ociText != ""}, err
}

// Choose is like Parse, for stored names whose versions are known.
func Choose(runtime, oci string, versions Versions) (Choice, error) {
	c, err := Parse(runtime, oci)
	c.Versions = versions
	return c, err
}

func (c Choice) String() string { return c.RuntimeText() + " with " + c.OCIText() }

// RuntimeText returns the container runtime as the flag --runtime takes it.
func (c Choice) RuntimeText() string { return Text(c.Name, c.Shown) }

// OCIText returns the OCI runtime in use as the flag --oci-runtime takes it.
func (c Choice) OCIText() string { return Text(c.ActualOCI(), c.Shown) }

// ActualOCI names the OCI runtime in use. A sandbox is never the default, so it is not reported.
func (c Choice) ActualOCI() string {
	if c.OCI.Sandbox != nil || c.ReportedOCI == "" {
		return c.OCI.Name
	}
	return c.ReportedOCI
}

// RuntimeClasses returns the installed OCI runtimes that pods can select.
func (c Choice) RuntimeClasses() []string { return c.Classes(c.InstalledOCI) }

// Features returns what pods can use.
func (c Choice) Features() Features {
	f := c.features
	own := c.Versions.seriesOf(c.Name)
	for _, lacking := range slices.Concat(own.lacks, c.Versions.seriesOf(Runc).lacks) {
		has := lacking.field(&f)
		if *has && lacking.limitation != "" {
			f.Limitations = append(slices.Clip(f.Limitations), lacking.limitation)
		}
		*has = false
	}

	f.IOUring = own.allowsIOUring
	f.Tun = !c.Versions.seriesOf(c.OCI.Name).deniesTun
	f.OpenFiles = cmp.Or(c.Versions.seriesOf(c.Supervisor.Product).openFiles, f.OpenFiles)
	return f
}

// CheckOCI returns an error unless the two runtimes work together.
func (c Choice) CheckOCI() error {
	if c.Runs(c.OCI) {
		return nil
	}
	able := namesOf(xslices.Filter(table, func(r Runtime) bool { return r.Runs(c.OCI) }))
	return fmt.Errorf("OCI runtime %s requires %s and does not work with %s", c.OCI.Name, strings.Join(able, ", "), c.Name)
}
