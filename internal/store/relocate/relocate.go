// Package relocate adapts the objects of a saved cluster to new nodes. It edits etcd data directly,
// so no controller or webhook ever sees the old nodes, and objects keep their UIDs.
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
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// Place holds the nodes, addresses and CA of either the saved cluster or the new cluster.
type Place struct {
	Nodes   []Node
	Subnets []netip.Prefix // the node subnets
	APIHost string
	CA      []byte // PEM
	// Pool holds the address ranges for Services of type LoadBalancer.
	Pool []nodespec.AddrRange
}

// Node is a node of the saved or the new cluster.
type Node struct {
	snapshotfmt.Node
	// Taints lists the node's taint keys. Classes lists the RuntimeClasses that it supports.
	Taints, Classes []string
}

// Move rewrites a saved cluster's API objects for the new cluster's nodes, addresses and CA.
type Move struct {
	from, to Place
	// Heirs maps the name of each old node to the node that replaces it.
	Heirs map[string]Node
	// gone holds the old nodes that are dropped because the new cluster has fewer nodes of their role.
	// Their volumes move to the remaining nodes.
	gone sets.Set[string]
	// shared holds the old node names that are also the name of an unrelated object, such as a pod.
	shared sets.Set[string]
	// Ready holds the pods that were Ready when the snapshot was saved, with their saved statuses.
	Ready []corev1.Pod
}

// New returns a Move that pairs old and new nodes of the same role, in order. Surplus old nodes are
// assigned round-robin to the new nodes, preferring untainted ones.
func New(from, to Place) *Move {
	m := &Move{from: from, to: to, Heirs: map[string]Node{}, gone: sets.New[string]()}
	untainted := xslices.Filter(to.Nodes, func(n Node) bool { return len(n.Taints) == 0 })
	if len(untainted) == 0 {
		untainted = to.Nodes
	}
	free := slices.Clone(to.Nodes)
	for _, old := range from.Nodes {
		if i := slices.IndexFunc(free, func(n Node) bool { return n.Role == old.Role }); i >= 0 {
			m.Heirs[old.Name] = free[i]
			free = slices.Delete(free, i, i+1)
			continue
		}
		m.gone.Insert(old.Name)
		m.Heirs[old.Name] = untainted[len(m.gone)%len(untainted)]
	}
	return m
}

// Apply returns the etcd entries that the new cluster starts with.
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

// entry rewrites one etcd entry for the new cluster.
func (m *Move) entry(e *etcddb.Entry) (keep bool, err error) {
	r := ruleOf(e.Key)
	if r.drop {
		return false, nil
	}
	before, err := JSONOf(e.Value)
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
				return false, nil // drop the object along with its node
			}
			shared = nil
		}
		e.Key, text = m.key(e.Key, shared), m.translate(text, shared)
	}
	if !bytes.Equal(text, before) {
		e.Value, err = Edited(e.Value, text)
	}
	return true, err
}

// isPerNode reports whether an object is a Node or CSINode, or is owned by a Node.
func isPerNode(e *etcddb.Entry) bool {
	if ruleOf(e.Key).perNode {
		return true
	}
	var o metav1.PartialObjectMetadata
	text, err := JSONOf(e.Value)
	return err == nil && json.Unmarshal(text, &o) == nil &&
		slices.ContainsFunc(o.OwnerReferences, func(r metav1.OwnerReference) bool { return r.Kind == "Node" })
}

// findShared finds objects that happen to have an old node's name and must not be renamed with it.
// Custom resources are assumed to belong to the node and are renamed, unless the node is dropped.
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

// Nodes returns the Node objects, keyed by name. It returns an error if an entry that a restore
// needs cannot be decoded.
func Nodes(entries []*etcddb.Entry) (map[string]*corev1.Node, error) {
	nodes := map[string]*corev1.Node{}
	for _, e := range entries {
		if !ruleOf(e.Key).needed {
			continue
		}
		text, err := JSONOf(e.Value)
		if name, ok := strings.CutPrefix(e.Key, root+nodesPrefix); ok && err == nil {
			nodes[name] = &corev1.Node{}
			err = json.Unmarshal(text, nodes[name])
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.Key, err)
		}
	}
	if len(nodes) == 0 {
		return nil, errors.New("no Node objects found in etcd under " + root)
	}
	return nodes, nil
}
