package clusterconfig

import (
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/kube/cri"
)

// nodeRuntimes returns a node's container runtime and OCI runtime, which default to the cluster's.
func nodeRuntimes(spec v1alpha1.Node, c *Cluster, field string, o Options, p *problems) (runtime, oci string) {
	runtime, oci = c.Runtime, c.OCIRuntime
	if spec.Runtime != "" {
		runtime = oneOf("container runtime", spec.Runtime, o.Runtimes, field+".runtime", p)
	}
	if spec.OCIRuntime != "" {
		oci = oneOf("OCI runtime", spec.OCIRuntime, o.OCIRuntimes, field+".ociRuntime", p)
	}
	if err := cri.Together(runtime, oci); err != nil {
		if spec.OCIRuntime == "" {
			field = ""
		}
		p.add(strings.TrimPrefix(field+".ociRuntime", "."), "", "%v", err)
	}
	return runtime, oci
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
