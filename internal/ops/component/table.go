// Package component replaces binaries in running nodes with local builds, and attaches a debugger
// to them.
//
// "kluster component set" sends local binaries as package imageparts does, and installs them in a session with
// the node's agent. The agent rolls the node back unless the session commits. "kluster component debug" uses
// such a session too, and never commits.
package component

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// kind is how a component runs, for example as a pod or a systemd unit.
type kind string

const (
	unit    kind = "unit"    // a systemd service
	pod     kind = "pod"     // a container in kube-system
	runtime kind = "runtime" // started for each container
	plugin  kind = "plugin"  // started for each pod's network
)

// component is a binary that can be replaced.
type component struct {
	name string
	kind kind
	// path is the binary's normal location in the node. It is empty for components that run as pods
	// and for user-added runtimes.
	path string
	// unit is the systemd service that runs the binary. For a shim, it is containerd's service.
	unit string
	// health is the health endpoint of the kubelet or a pod.
	health string
	// static is true for a static pod. elected is true if the component uses leader election.
	static, elected bool
	// handler is set only for a runtime installed with "kluster component add".
	handler nodespec.Handler
}

const (
	containerdUnit = "containerd.service"
	kubeletUnit    = "kubelet.service"
	kubeProxy      = "kube-proxy"
)

var apiServer = component{name: agentapi.APIServer, kind: pod, static: true}

// table lists the built-in components in restart order, with dependencies first.
var table = []component{
	{name: "containerd", kind: unit, path: "/usr/local/bin/containerd", unit: containerdUnit},
	{name: "crio", kind: unit, path: "/usr/local/bin/crio", unit: "crio.service"},
	{name: "dockerd", kind: unit, path: "/usr/local/bin/dockerd", unit: cri.DockerUnit},
	{name: "cri-dockerd", kind: unit, path: "/usr/local/bin/cri-dockerd", unit: cri.CRIDockerUnit},
	{name: "containerd-shim-runc-v2", kind: runtime, path: "/usr/local/bin/containerd-shim-runc-v2", unit: containerdUnit},
	{name: "runc", kind: runtime, path: "/usr/local/sbin/runc"},
	{name: "crun", kind: runtime, path: "/usr/bin/crun"},
	{name: "bridge", kind: plugin, path: "/opt/cni/bin/bridge"},
	{name: "host-local", kind: plugin, path: "/opt/cni/bin/host-local"},
	{name: "loopback", kind: plugin, path: "/opt/cni/bin/loopback"},
	{name: "portmap", kind: plugin, path: "/opt/cni/bin/portmap"},
	{name: "ptp", kind: plugin, path: "/opt/cni/bin/ptp"},
	{name: "kubelet", kind: unit, path: "/usr/bin/kubelet", unit: kubeletUnit, health: "http://localhost:10248/healthz"},
	{name: "etcd", kind: pod, static: true, health: "http://localhost:2381/health"},
	apiServer,
	{name: "kube-controller-manager", kind: pod, static: true, elected: true, health: "https://localhost:10257/healthz"},
	{name: "kube-scheduler", kind: pod, static: true, elected: true, health: "https://localhost:10259/healthz"},
	{name: kubeProxy, kind: pod, health: "http://localhost:10256/healthz"},
}

// Names returns the names of the built-in components that can be replaced.
func Names() []string { return xslices.Map(table, func(c component) string { return c.name }) }

// CheckName returns an error if name is not a built-in component.
func CheckName(name string) error {
	if slices.Contains(Names(), name) {
		return nil
	}
	return &cluster.InputError{Err: failure.With(fmt.Errorf("unknown component %q", name),
		failure.Hint("choose one of: %s", strings.Join(Names(), ", ")))}
}

// componentOf returns the built-in component that r replaces, or the new runtime that r adds.
func componentOf(r nodespec.Replacement) (component, error) {
	if r.Handler != "" {
		return component{name: r.Name, kind: runtime, handler: r.Handler}, nil
	}
	c, _ := xslices.Find(table, func(c component) bool { return c.name == r.Name })
	return c, CheckName(r.Name)
}

// rank returns the component's position in the restart order. User-added runtimes come last.
func (c component) rank() int { return slices.Index(append(Names(), c.name), c.name) }

// bin returns the path in a node where the user's build of the component is installed.
func (c component) bin() string { return path.Join(nodespec.ReplacedBin, c.name) }

// unusedOn returns the reason why a node cannot run the component, or "".
func (c component) unusedOn(n *node) string {
	oci, _ := cri.GetOCI(n.NodeConf.OCIRuntime) // the name is valid, because the node booted with it
	switch {
	case c.static && !n.IsControlPlane():
		return "it is not a control plane node"
	case c.unit != "" && c.unit != kubeletUnit && !slices.Contains(n.runtime.Units, c.unit),
		c.handler != "" && !n.runtime.Selects(cri.AddedOCI(c.name, c.handler)):
		return "its container runtime is " + n.runtime.Name
	case c.kind == runtime && c.unit == "" && !n.runtime.SupportsRuntimeClasses && c.name != oci.Name:
		return "its OCI runtime is " + oci.Name
	}
	return ""
}

// handlerName matches the names that are valid for both a RuntimeClass handler and a label.
var handlerName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// CheckNewName checks that name is valid and available for a new runtime.
func CheckNewName(name string) error {
	switch {
	case slices.Contains(Names(), name):
		return &cluster.InputError{Err: failure.With(fmt.Errorf("%s is a stock component", name), failure.Hint("replace it with: kluster component set %s=PATH", name))}
	case slices.Contains(append(cri.OCINames(), "test-handler"), name):
		return &cluster.InputError{Err: fmt.Errorf("the runtime name %s is reserved", name)}
	case !handlerName.MatchString(name):
		return &cluster.InputError{Err: fmt.Errorf("invalid runtime name %q: use up to 63 lowercase letters, digits and hyphens", name)}
	}
	return nil
}
