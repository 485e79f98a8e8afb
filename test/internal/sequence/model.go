// Package sequence generates sequences of kluster commands, each with the state that a cluster and its
// application must have afterwards. It runs nothing, so a seed always gives the same sequence.
package sequence

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Runtimes lists the container runtimes that a sequence uses.
var Runtimes = []string{"containerd", "cri-o", "cri-dockerd"}

const (
	controlPlane = "control-plane"
	worker       = "worker"
)

// Node is a node of the cluster.
type Node struct {
	// Name lacks the cluster's name.
	Name, Role, Runtime string
	HasLocalKubelet     bool
	// id tells a node from an earlier one with the same name.
	id int
	// hasVolume is true for the node that stores the database.
	hasVolume bool
}

// State is what a user can expect of the cluster.
type State struct {
	Kubernetes string
	Nodes      []Node
	// Build numbers the application's image.
	Build int
	// Rows lists the entries in the database, and Objects those in the API. Each step adds its own to both.
	Rows, Objects         []string
	Ports                 int
	HasAddon, HasRegistry bool
	// lacksEmptyDirs is true for a saved state without their data: a snapshot, or the start of its fork.
	lacksEmptyDirs bool
}

func (s State) clone() State {
	s.Nodes = slices.Clone(s.Nodes)
	s.Rows = slices.Clone(s.Rows)
	s.Objects = slices.Clone(s.Objects)
	return s
}

// Options describes the first cluster of a sequence.
type Options struct {
	Seed uint64
	// Nodes is the value of --nodes. The last node stores the database.
	Nodes               int
	Runtime, Kubernetes string
	// UpgradeTo is the version for the sequence's one upgrade, or "".
	UpgradeTo string
}

// model holds what the commands so far have done.
type model struct {
	State
	checkpoint, snapshot State
	snapshots, lastID    int
	upgradeTo            string
	random               *rand.Rand
	// calls and keeps describe the current step.
	calls []Call
	keeps Keeps
}

func newModel(opt Options) *model {
	m := &model{upgradeTo: opt.UpgradeTo, random: rand.New(rand.NewPCG(opt.Seed, 0))}
	m.Kubernetes = opt.Kubernetes
	for i := range opt.Nodes {
		role := worker
		if i == 0 || i < 3 && opt.Nodes >= 3 {
			role = controlPlane
		}
		m.insert(Node{Role: role, Runtime: opt.Runtime, hasVolume: i == opt.Nodes-1})
	}
	return m
}

// insert adds a node with the lowest free name.
func (m *model) insert(n Node) {
	for i := 1; ; i++ {
		n.Name = fmt.Sprintf("%s-%d", n.Role, i)
		if !slices.ContainsFunc(m.Nodes, func(other Node) bool { return other.Name == n.Name }) {
			break
		}
	}
	m.lastID++
	n.id = m.lastID
	m.Nodes = append(m.Nodes, n)
	slices.SortFunc(m.Nodes, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
}

// fits reports whether a reset can return to a saved state.
func (m *model) fits(saved State) bool {
	sameNodes := slices.EqualFunc(m.Nodes, saved.Nodes, func(a, b Node) bool { return a.id == b.id })
	return sameNodes && m.Kubernetes == saved.Kubernetes
}

// removable returns the nodes whose removal loses nothing.
func (m *model) removable() []Node {
	controlPlanes := xslices.Filter(m.Nodes, func(n Node) bool { return n.Role == controlPlane })
	return xslices.Filter(m.Nodes, func(n Node) bool {
		return !n.hasVolume && (n.Role == worker || len(controlPlanes) > 1)
	})
}

func (m *model) anyNode() *Node { return &m.Nodes[m.random.IntN(len(m.Nodes))] }

func oneOf[T any](m *model, choices ...T) T { return choices[m.random.IntN(len(choices))] }

func (m *model) run(format string, args ...any) {
	m.calls = append(m.calls, Call{Line: fmt.Sprintf(format, args...)})
}

func (m *model) refuse(format string, args ...any) {
	m.calls = append(m.calls, Call{Line: fmt.Sprintf(format, args...), IsRefused: true})
}
