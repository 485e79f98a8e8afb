package reset

import (
	"fmt"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// A reset keeps each node's current runtime. This file adapts a checkpoint to it.

const runtimeClasses = "runtimeclasses/"

// containerID is empty for a node of a snapshot.
func (n Node) containerID() string {
	if path.Base(n.Machine) == n.runtimes().OCI {
		return path.Dir(n.Machine)
	}
	return n.Machine
}

func (n Node) runtimes() agentapi.Runtimes {
	if oci := path.Base(n.Machine); slices.Contains(cri.OCINames(), oci) {
		return agentapi.RuntimesOf(n.Runtime, oci)
	}
	return agentapi.RuntimesOf(n.Runtime, "")
}

func (i Info) node(name string) Node {
	n, _ := xslices.Find(i.Nodes, func(n Node) bool { return n.Name == name })
	return n
}

// checkSwaps returns an error if a node's runtime has changed in a way that the reset cannot keep.
func checkSwaps(t *target, from *source, seen *observation, pooled bool) error {
	for _, n := range t.nodes {
		saved, current := from.node(n.Name).runtimes(), nodeOf(n).runtimes()
		// Any swap may have changed versions, which a checkpoint does not record.
		if pooled && (saved != current || len(seen.nodes[n.Name].config.Saved[from.ID].Swaps) > 0) {
			return fmt.Errorf("the runtime of node %s was swapped", n.Name)
		}
		if !seen.nodes[n.Name].config.Follows(from.ID, saved, current) {
			err := fmt.Errorf("cannot reset cluster %q to %s: the runtime swap of %s did not update it", t.Name, from.title, n.Name)
			return cluster.PreconditionError(err, "swap back, or save a new checkpoint: kluster checkpoint --cluster %s", t.Name)
		}
	}
	return nil
}

// followSwaps changes the saved objects as the swaps since then have changed the live ones.
func (s *source) followSwaps(members []apiservers.Member, live state) error {
	s.swapped = work{}
	saved := stateOf(s.db)
	for _, n := range members {
		if s.node(n.Name).Runtime == n.NodeConf.Runtime || saved[nodes+n.Name] == nil {
			continue
		}
		runtime, err := cri.Get(n.NodeConf.Runtime)
		if err != nil {
			return err
		}
		manifest, err := nodeimages.ManifestOf(provider.Image{Labels: n.Labels})
		if err != nil {
			return err
		}
		s.swapped[nodes+n.Name] = withRuntime(saved[nodes+n.Name], runtime, nodeimages.OCIOf(manifest))
		for _, oci := range cri.AllOCI() {
			if key := runtimeClasses + oci.Class(); saved[key] == nil && live[key] != nil {
				s.swapped[key] = live[key].stored
			}
		}
	}
	return nil
}

// withRuntime returns a Node with the labels and the annotation that describe a runtime.
func withRuntime(saved *object, runtime cri.Runtime, installed []string) []byte {
	edited := saved.fields().DeepCopy()
	for _, name := range installed {
		unstructured.RemoveNestedField(edited.Object, "metadata", "labels", addonspec.OCILabel+name)
	}
	for _, name := range runtime.Classes(installed) {
		_ = unstructured.SetNestedField(edited.Object, "true", "metadata", "labels", addonspec.OCILabel+name) // these are maps
	}
	if annotations := edited.GetAnnotations(); annotations[cri.SocketAnnotation] != "" {
		annotations[cri.SocketAnnotation] = runtime.Socket
		edited.SetAnnotations(annotations)
	}
	return saved.edited(edited)
}
