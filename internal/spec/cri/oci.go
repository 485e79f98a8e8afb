package cri

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/cri/wrapper"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// OCI describes an OCI runtime, such as runc.
type OCI struct {
	// Name identifies the runtime in configuration files. Binary is the path of its executable on a
	// node.
	Name, Binary string
	// Shim is the path of kluster's wrapper around Binary. The wrapper removes settings that the node
	// does not support from each container's OCI spec. Sandboxed runtimes have no wrapper.
	Shim string
	// Spec is the OCI spec version to force, for a runtime that rejects newer versions. kluster's
	// wrapper around the runtime writes it into each container's config.json.
	Spec string
	// Sandbox is set if the runtime gives each pod its own kernel.
	Sandbox *Sandbox
}

// Sandbox describes an OCI runtime that gives each pod its own kernel. Pods must opt in through a
// RuntimeClass, because system pods need the node's kernel.
type Sandbox struct {
	// Class is the name of the RuntimeClass.
	Class string
	// Type is containerd's runtime_type, such as "io.containerd.runsc.v1". File is the path of the
	// containerd shim's configuration file. Config generates that file, and is nil if the node image
	// already includes it.
	Type, File string
	Config     func(Settings) tomlTree
	// Path locates a containerd shim that the user added. Such a shim has no configuration file.
	Path string
	// KVM is true if pods are virtual machines, which requires /dev/kvm on the nodes.
	KVM bool
}

func wrapped(r wrapper.Runtime) OCI {
	return OCI{Name: r.Name, Binary: r.Binary, Shim: r.Shim, Spec: r.Spec}
}

var runc = wrapped(wrapper.Runc)

// ociTable lists the OCI runtimes, the default first.
var ociTable = []OCI{
	runc,
	wrapped(wrapper.Crun),
	runsc,
	// Kata uses Cloud Hypervisor, which unlike QEMU does not need the host's vhost devices.
	{Name: "kata", Binary: "/usr/local/bin/containerd-shim-kata-v2", Sandbox: &Sandbox{
		Class: "kata", Type: "io.containerd.kata.v2", File: "/etc/kata-containers/configuration.toml", KVM: true,
	}},
}

// AddedOCI describes a runtime that "kluster component add" installed.
func AddedOCI(name string, kind nodespec.Handler) OCI {
	o := wrapped(wrapper.Added(name))
	if kind == nodespec.HandlerShim {
		o.Sandbox = &Sandbox{Class: name, Type: "io.containerd." + name + ".v1", Path: o.Binary}
		o.Shim = ""
	}
	return o
}

// AllOCI lists the OCI runtimes, the default first.
func AllOCI() []OCI { return slices.Clone(ociTable) }

// OCINames lists the names of the OCI runtimes, the default first.
func OCINames() []string {
	var names []string
	for _, o := range ociTable {
		names = append(names, o.Name)
	}
	return names
}

// GetOCI returns the OCI runtime with the given name, or the default for "".
func GetOCI(name string) (OCI, error) {
	if name == "" {
		return runc, nil
	}
	i := slices.IndexFunc(ociTable, func(o OCI) bool { return o.Name == name })
	if i < 0 {
		return OCI{}, fmt.Errorf("unknown OCI runtime %q (known: %s)", name, strings.Join(OCINames(), ", "))
	}
	return ociTable[i], nil
}

// Class returns the name of the RuntimeClass that selects this runtime.
func (o OCI) Class() string {
	if o.Sandbox != nil {
		return o.Sandbox.Class
	}
	return o.Name
}

// Runs reports whether the container runtime supports an OCI runtime.
func (r Runtime) Runs(o OCI) bool { return o.Sandbox == nil || r.SupportsSandboxes }

// Selects reports whether pods can select an OCI runtime through a RuntimeClass.
func (r Runtime) Selects(o OCI) bool { return r.SupportsRuntimeClasses && r.Runs(o) }

// Classes returns those of a node's OCI runtimes that pods can select.
func (r Runtime) Classes(installed []string) []string {
	var names []string
	for _, o := range ociTable {
		if r.Selects(o) && slices.Contains(installed, o.Name) {
			names = append(names, o.Name)
		}
	}
	return names
}

// allOCI returns the node's OCI runtimes, defaulting to runc.
func (s Settings) allOCI() []OCI {
	if len(s.OCI) == 0 {
		return []OCI{runc}
	}
	return s.OCI
}

func (s Settings) defaultOCI() OCI { return s.allOCI()[0] }

// binary returns the executable that runs containers: the OCI runtime, or kluster's wrapper if the
// OCI spec must be edited first. Pass true if the node lacks features that containers may request.
func (o OCI) binary(restricted bool) string {
	if restricted || o.Spec != "" {
		return o.Shim
	}
	return o.Binary
}
