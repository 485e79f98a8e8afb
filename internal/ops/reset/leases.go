package reset

import (
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// isElection reports whether a key is a Lease that a pod held in the checkpoint. The pods decide
// among themselves who holds it, so a reset does not restore it.
func (b *baseline) isElection(key string) bool {
	saved := b.state[key]
	return saved != nil && saved.is(leases) && !saved.is(heartbeats...) && len(b.holdersOf(saved)) > 0
}

// releases returns the edits that release each election whose holder no longer runs. Its successor
// would otherwise wait until the Lease expires.
func (b *baseline) releases(live state, p plan) []edit {
	var edits []edit
	for _, lease := range live.under(leases) {
		if !b.isElection(lease.key) || lease.text("spec", "holderIdentity") == "" || b.holderRuns(lease, p) {
			continue
		}
		released := lease.fields().DeepCopy()
		_ = unstructured.SetNestedField(released.Object, "", "spec", "holderIdentity") // spec is a map
		edits = append(edits, edit{key: lease.key, value: lease.edited(released)})
	}
	return edits
}

// holderRuns reports whether a Lease's holder is a pod of the checkpoint that keeps running.
func (b *baseline) holderRuns(lease *object, p plan) bool {
	return slices.ContainsFunc(b.holdersOf(lease), func(pod *object) bool { return !p.restarts.Has(pod.key) })
}

// identitySuffix matches what may follow the host name in a leader's identity, as in "HOST_UUID".
var identitySuffix = regexp.MustCompile(`^($|[^a-z0-9])`)

// holdersOf returns the checkpoint's pods whose host name starts a Lease's holder identity.
func (b *baseline) holdersOf(lease *object) []*object {
	identity := lease.text("spec", "holderIdentity")
	if identity == "" {
		return nil
	}
	var holders []*object
	for _, pod := range b.under(pods) {
		hostNetwork, _, _ := unstructured.NestedBool(pod.fields().Object, "spec", "hostNetwork")
		sameNamespace := pod.fields().GetNamespace() == lease.fields().GetNamespace()
		byName := startsWithHost(identity, pod.fields().GetName())
		byNode := hostNetwork && sameNamespace && startsWithHost(identity, pod.text("spec", "nodeName"))
		if (byName || byNode) && !b.isDerived(pod) {
			holders = append(holders, pod)
		}
	}
	return holders
}

func startsWithHost(identity, host string) bool {
	suffix, found := strings.CutPrefix(identity, host)
	return found && identitySuffix.MatchString(suffix)
}
