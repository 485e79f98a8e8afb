package checkpoint

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
)

// Values of Change.Type.
const (
	Added   = "added"
	Changed = "changed"
	Deleted = "deleted"
)

// Change is an object that differs from a checkpoint.
type Change struct {
	Type       string `json:"type"`
	APIVersion string `json:"apiVersion,omitempty"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
	// Fields lists the paths of the changed fields. Values are omitted, because they may be secret.
	Fields []string `json:"fields,omitempty"`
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
	switch c.Type, c.Fields = Changed, d.fields; {
	case d.saved == nil:
		c.Type = Added
	case d.live == nil:
		c.Type = Deleted
	}
	return c
}

// changesOf converts differences to the sorted list that users see. It omits minor differences and
// the API server's internal allocation records.
func changesOf(all []difference) []Change {
	changes := []Change{}
	for _, d := range all {
		if !d.minor && !d.object().is("ranges/") { // the allocation of node ports
			changes = append(changes, d.change())
		}
	}
	slices.SortStableFunc(changes, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return changes
}

// Diff returns the objects that changed since a checkpoint, or since the newest one if name is empty.
func Diff(ctx context.Context, env *cluster.Env, clusterName, name string) ([]Change, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	t, err := open(ctx, env, clusterName)
	if err != nil {
		return nil, err
	}
	s, err := t.load(ctx, name)
	if err != nil {
		return nil, err
	}
	live, err := t.read(ctx)
	if err != nil {
		return nil, err
	}
	return changesOf(newBaseline(stateOf(s.db)).compare(live)), nil
}
