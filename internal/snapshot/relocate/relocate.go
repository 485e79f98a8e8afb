// Package relocate fits the objects of a saved cluster to new machines. It works on etcd's data,
// so no controller or webhook ever sees the old machines, and objects keep their UIDs.
package relocate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/snapshot/etcddb"
)

// Place is what a cluster's objects know of its machines.
type Place struct {
	Nodes   []Node
	Subnets []netip.Prefix // of the nodes
	APIHost string
	CA      []byte // PEM
	// Pool is what Services of type LoadBalancer get addresses from.
	Pool []nodespec.AddrRange
}

// Node is a machine.
type Node struct {
	snapshot.Node
	// Taints are keys, and Classes the OCI runtimes that pods can pick.
	Taints, Classes []string
}

// Move is that of a cluster from one place to another.
type Move struct {
	from, to Place
	// Heirs are the nodes that take the place of old ones, by the names of these.
	Heirs map[string]Node
	// gone are old nodes without a successor: their heirs get their volumes, and no more.
	gone sets.Set[string]
	// shared are names of old nodes that other objects have too.
	shared sets.Set[string]
	// Ready are the pods that were so, and must start again. Serving were ready behind a Service.
	Ready, Serving sets.Set[types.UID]
}

// New pairs the nodes of each role in their order. Those left over are dealt to nodes that take pods.
func New(from, to Place) *Move {
	m := &Move{from: from, to: to, Heirs: map[string]Node{}, gone: sets.New[string](), Ready: sets.New[types.UID](), Serving: sets.New[types.UID]()}
	open := slices.DeleteFunc(slices.Clone(to.Nodes), func(n Node) bool { return len(n.Taints) > 0 })
	if len(open) == 0 {
		open = to.Nodes
	}
	free := slices.Clone(to.Nodes)
	for _, old := range from.Nodes {
		if i := slices.IndexFunc(free, func(n Node) bool { return n.Role == old.Role }); i >= 0 {
			m.Heirs[old.Name] = free[i]
			free = slices.Delete(free, i, i+1)
			continue
		}
		m.gone.Insert(old.Name)
		m.Heirs[old.Name] = open[len(m.gone)%len(open)]
	}
	return m
}

// Apply gives the entries that the new cluster begins with.
func (m *Move) Apply(entries []*etcddb.Entry) ([]*etcddb.Entry, error) {
	m.findShared(entries)
	var kept []*etcddb.Entry
	for _, e := range entries {
		keep, err := m.entry(e)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.Key, err)
		}
		if keep {
			kept = append(kept, e)
		}
	}
	return kept, nil
}

// entry stores what it changes as JSON, which API servers read of every resource.
func (m *Move) entry(e *etcddb.Entry) (keep bool, err error) {
	r := ruleOf(e.Key)
	if r.drop {
		return false, nil
	}
	before, err := jsonOf(e.Value)
	if err != nil && r.needed {
		return false, err
	}
	if err != nil {
		return true, nil
	}
	text := before
	if r.before != nil {
		if text, err = r.before(m, text); text == nil {
			return false, err
		}
	}
	if !r.data {
		shared := m.shared
		if _, named := m.Heirs[path.Base(e.Key)]; named && isPerNode(e) {
			if m.gone.Has(path.Base(e.Key)) {
				return false, nil // its heir has an object of its own
			}
			shared = nil
		}
		e.Key, text = m.key(e.Key, shared), m.translate(text, shared)
	}
	if !bytes.Equal(text, before) {
		e.Value = text
	}
	return true, nil
}

// isPerNode reports whether an object describes a node: its kind does, or a Node owns it.
func isPerNode(e *etcddb.Entry) bool {
	if ruleOf(e.Key).perNode {
		return true
	}
	var o metav1.PartialObjectMetadata
	text, err := jsonOf(e.Value)
	return err == nil && json.Unmarshal(text, &o) == nil &&
		slices.ContainsFunc(o.OwnerReferences, func(r metav1.OwnerReference) bool { return r.Kind == "Node" })
}

// findShared finds the objects that are merely named like a node. They keep their names. A custom
// resource may describe a node without saying so, and follows one that has a successor.
func (m *Move) findShared(entries []*etcddb.Entry) {
	m.shared = sets.New[string]()
	for _, e := range entries {
		name := path.Base(e.Key)
		group, _, _ := strings.Cut(strings.TrimPrefix(e.Key, root), "/")
		follows := strings.Contains(group, ".") && !m.gone.Has(name)
		if _, named := m.Heirs[name]; named && !follows && !ruleOf(e.Key).drop && !isPerNode(e) {
			m.shared.Insert(name)
		}
	}
}

var errEncrypted = errors.New("it is encrypted in etcd, so it cannot be fitted to new machines")

func jsonOf(stored []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(stored, []byte("{")):
		return stored, nil
	case bytes.HasPrefix(stored, []byte("k8s:enc:")):
		return nil, errEncrypted
	}
	o, kind, err := scheme.Codecs.UniversalDeserializer().Decode(stored, nil, nil)
	if err != nil {
		return nil, err
	}
	o.GetObjectKind().SetGroupVersionKind(*kind)
	return json.Marshal(o)
}

// Nodes reads the Node objects, by name. It fails for a cluster that could not be moved.
func Nodes(entries []*etcddb.Entry) (map[string]*corev1.Node, error) {
	nodes := map[string]*corev1.Node{}
	for _, e := range entries {
		if !ruleOf(e.Key).needed {
			continue
		}
		text, err := jsonOf(e.Value)
		if name, ok := strings.CutPrefix(e.Key, root+nodesFolder); ok && err == nil {
			nodes[name] = &corev1.Node{}
			err = json.Unmarshal(text, nodes[name])
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.Key, err)
		}
	}
	if len(nodes) == 0 {
		return nil, errors.New("etcd has no Node below " + root)
	}
	return nodes, nil
}
