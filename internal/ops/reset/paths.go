package reset

import (
	"slices"
	"strings"
)

// This file chooses how much a reset restarts.

// resetPath is one of the ways to reset a cluster. A greater one is slower, and undoes more.
type resetPath int

const (
	// livePath edits etcd and restarts nothing.
	livePath resetPath = iota
	// restartPath edits etcd while the controller manager and the scheduler are stopped.
	restartPath
	// hardPath replaces etcd's data, and restarts the whole control plane.
	hardPath
)

func (p resetPath) String() string { return [...]string{"live", "restart", "hard"}[p] }

// harmless lists the only differences that a reset undoes while Kubernetes' controllers run.
var harmless = []func(difference) bool{
	// No controller acts on these objects, and they expire anyway.
	isAdded(chatter...),
	// Kubernetes only reads these. To a watcher, their removal is an ordinary deletion.
	isAdded(configMaps, secrets, "serviceaccounts/", roles, roleBindings, clusterRoles, clusterRoleBindings),
	isAdded(crds),
	// The API server registers this for a CRD's group, and removes it with the CRD.
	func(d difference) bool {
		return isAdded(apiServices)(d) && d.live.text("spec", "service", "name") == ""
	},
	func(d difference) bool { return d.saved == nil && d.live.isCustom() },
	// A namespace is deleted before its content, so the API refuses to create that content again.
	isAdded(namespaces),
	// Only timestamps, managedFields or a status that Kubernetes computes again differ. That excludes
	// quotas, which keep counting refused requests until the controller manager starts.
	func(d difference) bool { return d.saved != nil && d.quiet && !d.saved.is(quotas) },
}

func isAdded(prefixes ...string) func(difference) bool {
	return func(d difference) bool { return d.saved == nil && d.live.is(prefixes...) }
}

// deletedByAPIServer lists the kinds whose deletion continues inside the API server: it deletes their
// content, or frees their addresses. Only a restart stops that.
var deletedByAPIServer = []string{crds, namespaces, services, "ipaddresses/", "servicecidrs/"}

func pathFor(d difference) resetPath {
	switch {
	case isGone(d) && d.saved.is(deletedByAPIServer...):
		return hardPath
	case slices.ContainsFunc(harmless, func(matches func(difference) bool) bool { return matches(d) }):
		return livePath
	}
	return restartPath
}

// isRewind reports whether undoing a difference turns back an object of the checkpoint, or something
// that such an object owns. Unlike a deletion, operators are not written to expect that.
func (b *baseline) isRewind(d difference) bool {
	if d.quiet || d.object().is(portRanges) {
		return false
	}
	return d.saved != nil || len(b.ownersOf(d.live)) > 0
}

// concernsOperator reports whether a difference is in a custom resource of the checkpoint, or in an
// object that one owns.
func (b *baseline) concernsOperator(d difference) bool {
	return b.isRewind(d) && (d.object().isCustom() || slices.ContainsFunc(b.ownersOf(d.object()), (*object).isCustom))
}

// isCustom reports whether o is a custom resource. Only their keys, and those of a few built-in
// kinds, start with an API group.
func (o *object) isCustom() bool {
	group, _, _ := strings.Cut(o.key, "/")
	return strings.Contains(group, ".") && !o.is(crds, apiServices)
}
