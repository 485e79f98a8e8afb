package reset

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
)

// Values of Change.Type.
const (
	Added   = "added"
	Changed = "changed"
	Deleted = "deleted"
)

// Values of Change.Kind for the parts of a node. Their Name starts with "NODE:".
const (
	volumeKind = "Volume"
	FileKind   = "File"
	unitKind   = "Unit"
)

// Change is an object or a part of a node that differs from a checkpoint.
type Change struct {
	Type       string `json:"type"`
	APIVersion string `json:"apiVersion,omitempty"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
	// Fields lists the paths of the changed fields. Values are omitted, because they may be secret.
	Fields []string `json:"fields,omitempty"`
	// Addon names the add-on with which kluster installed an added object.
	Addon string `json:"addon,omitempty"`
}

func (c Change) name() string { return c.Kind + " " + path.Join(c.Namespace, c.Name) }

// String returns a line such as "changed Deployment default/web (spec.replicas)".
func (c Change) String() string {
	if len(c.Fields) == 0 {
		return c.Type + " " + c.name()
	}
	return c.Type + " " + c.name() + " (" + strings.Join(c.Fields, ", ") + ")"
}

// describe identifies an object. An encrypted object is identified by its key.
func describe(o *object) Change {
	if u := o.fields(); u.GetName() != "" {
		return Change{APIVersion: u.GetAPIVersion(), Kind: u.GetKind(), Namespace: u.GetNamespace(), Name: u.GetName()}
	}
	resource, rest, _ := strings.Cut(o.key, "/")
	c := Change{Kind: resource, Namespace: strings.TrimPrefix(path.Dir(rest), "."), Name: path.Base(rest)}
	if resource == "secrets" {
		c.APIVersion, c.Kind = "v1", "Secret"
	}
	return c
}

func (d difference) change() Change {
	c := describe(d.object())
	c.Type, c.Fields = changeType(d.saved != nil, d.live != nil), d.fields
	return c
}

func changeType(wasSaved, exists bool) string {
	switch {
	case !wasSaved:
		return Added
	case !exists:
		return Deleted
	}
	return Changed
}

// changesOf converts differences to the sorted list that users see.
func changesOf(all []difference) []Change {
	changes := []Change{}
	addons := addonNamespaces(all)
	for _, d := range xslices.Filter(all, difference.isReported) {
		c := d.change()
		if c.Type == Added {
			c.Addon = cmp.Or(addonOf(d.live), addons[c.Namespace])
		}
		changes = append(changes, c)
	}
	return sorted(changes)
}

func sorted(changes []Change) []Change {
	slices.SortStableFunc(changes, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return changes
}

func (g goal) changes(seen *observation) []Change {
	return sorted(slices.Concat(changesOf(g.saved.compare(seen.live)), g.volumeChanges(seen), g.dataChanges(seen), g.nodeChanges(seen)))
}

// Diff returns what has changed since a checkpoint, or since the newest one if name is empty. It
// skips the nodes that are not running.
func Diff(ctx context.Context, env *cluster.Env, clusterName, name string) ([]Change, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	t, err := open(ctx, env, clusterName)
	if err != nil {
		return nil, err
	}
	if err := cluster.RequireRunning(apiservers.MachinesIn(t.nodes)...); err != nil {
		return nil, fmt.Errorf("cannot compare the cluster: %w", err)
	}
	s, err := t.load(ctx, name)
	if err != nil {
		return nil, err
	}
	t.nodes = slices.Concat(t.nodes[:1], xslices.Filter(t.nodes[1:], isRunning))
	seen, err := t.lookAtObjects(ctx, view{measureVolumes: true})
	if err != nil {
		return nil, err
	}
	if err := s.followSwaps(t.nodes, seen.live); err != nil {
		return nil, err
	}
	return s.goal(s.work).changes(seen), nil
}
