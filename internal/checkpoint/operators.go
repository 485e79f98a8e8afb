package checkpoint

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// If a state is saved before an operator has finished, the operator redoes its work after every
// reset. This file detects that, so that the reset fails instead of returning in between.

const (
	// maxUndos is how often an object may be undone. A reconcile that was in flight, or that read a
	// stale cache, can bring it back once or twice.
	maxUndos = 3
	// operatorReactionTime is how long a reset watches whether an operator redoes its work.
	operatorReactionTime = 2 * time.Second
)

var (
	// A hard reset restarts these managers, or the pods in these namespaces, which ends their fight.
	builtInManagers   = []string{"", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"}
	builtInNamespaces = []string{"csi-local", "local-path-storage", "metallb-system"}
)

// fight names a controller that keeps redoing a change, or returns "". edits counts the edits of
// each key.
func fight(differences []difference, edits map[string]int) string {
	for _, d := range differences {
		isRestart := d.saved != nil && d.saved.is(pods) // which takes several edits
		if d.live == nil || isRestart || edits[d.live.key] < maxUndos {
			continue
		}
		manager := lastManager(d.live)
		if !slices.Contains(builtInManagers, manager) && !slices.Contains(builtInNamespaces, d.live.fields().GetNamespace()) {
			return fmt.Sprintf("the controller %q keeps making this change: %s", manager, d.change())
		}
	}
	return ""
}

// lastManager returns the client that last wrote an object outside its status.
func lastManager(o *object) string {
	var last metav1.ManagedFieldsEntry
	for _, entry := range o.fields().GetManagedFields() {
		if entry.Subresource != "status" && !entry.Time.Before(last.Time) {
			last = entry
		}
	}
	return last.Manager
}

// hasOperatorWork reports whether an operator may have made one of the differences without being
// asked to by a test: it changed the status of an otherwise unchanged custom resource, or an object
// that such a resource owns.
func (b *baseline) hasOperatorWork(differences []difference) bool {
	owners, edited := sets.New[types.UID](), sets.New[types.UID]()
	for _, d := range differences {
		switch {
		case d.quiet:
		case d.once:
			if d.object().isCustom() {
				return true
			}
		default:
			edited.Insert(d.object().fields().GetUID())
			for _, ref := range d.object().fields().GetOwnerReferences() {
				owners.Insert(ref.UID)
			}
		}
	}
	unedited := owners.Difference(edited)
	if len(unedited) == 0 {
		return false
	}
	for _, o := range b.state {
		if o.isCustom() && unedited.Has(o.fields().GetUID()) {
			return true
		}
	}
	return false
}

// isCustom reports whether o is a custom resource. Only their keys, and those of a few built-in
// kinds, start with an API group.
func (o *object) isCustom() bool {
	group, _, _ := strings.Cut(o.key, "/")
	return strings.Contains(group, ".") && !o.is(crds, "apiregistration.k8s.io/")
}
