package cri

import (
	"fmt"
	"slices"
	"strings"
)

// OCI is a program that starts containers for a container runtime.
type OCI struct {
	// Name is what users call it, and Program its path in a node.
	Name, Program string
	// Shim is the path of the same with what a node cannot do left out, for
	// container runtimes that cannot be told; "" for a Sandbox.
	Shim string
	// Spec is the version of the OCI runtime specification that it takes a
	// container's configuration for, whatever that says; "" if it knows of newer
	// ones. It is always called by its Shim then.
	Spec string
	// Sandbox is for one that gives each pod a kernel of its own; nil for the others.
	Sandbox *Sandbox
}

// Sandbox is what is special about an OCI runtime that gives each pod a kernel of its own.
// Kubernetes' own pods need the node's kernel, so that only those pods get another that ask
// for it by the RuntimeClass.
type Sandbox struct {
	// Class is the name of the RuntimeClass.
	Class string
	// Type is what containerd calls its shim ("io.containerd.runsc.v1"), File is what the
	// shim reads, and Config gives the text of that; nil where the node image has it.
	Type, File string
	Config     func(Settings) tomlTree
	// KVM: pods are virtual machines, so that nodes need /dev/kvm.
	KVM bool
}

var runc = OCI{Name: "runc", Program: "/usr/local/sbin/runc", Shim: "/usr/local/sbin/kluster-oci"}

// ociTable are the OCI runtimes, every container runtime's default first.
var ociTable = []OCI{
	runc,
	// Debian 12's crun refuses all but 1.0, which newer ones only add to.
	{Name: "crun", Program: "/usr/bin/crun", Shim: "/usr/local/sbin/kluster-oci-crun", Spec: "1.0.2"},
	runsc,
	// With Cloud Hypervisor, which unlike QEMU needs no vhost devices of the host.
	{Name: "kata", Program: "/usr/local/bin/containerd-shim-kata-v2", Sandbox: &Sandbox{
		Class: "kata", Type: "io.containerd.kata.v2", File: "/etc/kata-containers/configuration.toml", KVM: true,
	}},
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

// GetOCI finds an OCI runtime by name; "" is the default.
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

// Class is the name of the RuntimeClass by which pods pick it.
func (o OCI) Class() string {
	if o.Sandbox != nil {
		return o.Sandbox.Class
	}
	return o.Name
}

// Runs reports whether pods can run with an OCI runtime on the container runtime.
func (r Runtime) Runs(o OCI) bool { return o.Sandbox == nil || r.Sandboxes }

// Together says why an OCI runtime cannot be used with a container runtime, if it cannot.
func Together(runtime, oci string) error {
	r, unknown := Get(runtime)
	o, unknownOCI := GetOCI(oci)
	if unknown != nil || unknownOCI != nil || r.Runs(o) {
		return nil
	}
	var fitting []string
	for _, other := range table {
		if other.Runs(o) {
			fitting = append(fitting, other.Name)
		}
	}
	return fmt.Errorf("the OCI runtime %s works with %s, not with %s", o.Name, strings.Join(fitting, ", "), r.Name)
}

// allOCI are the node's OCI runtimes; one that was told of none has runc.
func (s Settings) allOCI() []OCI {
	if len(s.OCI) == 0 {
		return []OCI{runc}
	}
	return s.OCI
}

func (s Settings) defaultOCI() OCI { return s.allOCI()[0] }

// program is what a container runtime that cannot be told of the node's limits
// calls.
func (s Settings) program(o OCI) string {
	if s.restricted() {
		return o.Shim
	}
	return o.called()
}

// calledByContainerd: containerd can be told all of the node's limits but that pods may ask
// for capabilities that it lacks.
func (s Settings) calledByContainerd(o OCI) string {
	if s.LacksCaps {
		return o.Shim
	}
	return o.called()
}

// called is what a container runtime that can be told calls.
func (o OCI) called() string {
	if o.Spec != "" {
		return o.Shim
	}
	return o.Program
}
