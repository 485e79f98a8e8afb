package netpol

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// lookupAfter is how long to wait for a starting pod to appear in the watch before querying
	// the API directly.
	lookupAfter = 5 * time.Second
	// abandonAfter is how long to track a starting pod that never appears in the API. By then, the
	// pod's CNI call has timed out.
	abandonAfter = time.Minute
	// hashKey is the mirror pod annotation that holds the static pod's UID on the node.
	hashKey = "kubernetes.io/config.hash"
)

// startingPods holds the pods whose new IPs are not in the API yet, keyed by "namespace/name".
type startingPods map[string]*startingPod

func (e startingPods) add(a *startingPod) {
	key := a.Namespace + "/" + a.Pod
	if old := e[key]; old != nil {
		old.answer() // the pod's sandbox was recreated
	}
	e[key] = a
}

// waiting reports whether the Gate is still blocking any pod.
func (e startingPods) waiting() bool {
	for _, a := range e {
		if !a.released {
			return true
		}
	}
	return false
}

// join adds the IPs of starting pods to a pod list, because the API does not report them yet. It
// stops tracking a pod once the API reports its IPs or the pod is deleted.
func (e startingPods) join(pods []*corev1.Pod) []*corev1.Pod {
	if len(e) == 0 {
		return pods
	}
	pods = e.addLookedUp(pods)
	here := map[string]bool{}
	for i, p := range pods {
		key := p.Namespace + "/" + p.Name
		a := e[key]
		if a == nil || !a.is(p) {
			continue
		}
		here[key], a.seen = true, true
		if missing := a.missing(p); len(missing) > 0 {
			p = p.DeepCopy()
			p.Status.PodIPs = append(p.Status.PodIPs, missing...)
			pods[i] = p
		} else if a.released {
			delete(e, key)
		}
	}
	for key, a := range e {
		switch {
		case here[key]:
		case a.seen:
			a.answer()
			delete(e, key)
		case time.Since(a.since) > abandonAfter:
			delete(e, key) // give up without letting the pod start: its policies are not enforced
		}
	}
	return pods
}

// addLookedUp appends the pods that were fetched directly but are not in the watch cache yet.
func (e startingPods) addLookedUp(pods []*corev1.Pod) []*corev1.Pod {
	cached := map[string]bool{}
	for _, p := range pods {
		cached[p.Namespace+"/"+p.Name] = true
	}
	for key, a := range e {
		if a.pod != nil && !cached[key] && time.Since(a.since) < abandonAfter {
			pods = append(pods, a.pod)
		}
	}
	return pods
}

// The is method reports whether p is this starting pod or its mirror pod, by comparing UIDs.
func (a *startingPod) is(p *corev1.Pod) bool {
	return a.UID == "" || a.UID == string(p.UID) || a.UID == p.Annotations[hashKey]
}

// missing returns the addresses that are not in p's status.
func (a *startingPod) missing(p *corev1.Pod) []corev1.PodIP {
	var all []corev1.PodIP
	for _, addr := range a.Addrs {
		known := slices.ContainsFunc(p.Status.PodIPs, func(ip corev1.PodIP) bool {
			have, err := netip.ParseAddr(ip.IP)
			return err == nil && have == addr
		})
		if !known {
			all = append(all, corev1.PodIP{IP: addr.String()})
		}
	}
	return all
}

// settle unblocks the pods that the latest rule update covers, or all pods if there are no
// policies.
func (e startingPods) settle(none bool) {
	for _, a := range e {
		if none || a.seen {
			a.answer()
		}
	}
	if none {
		clear(e)
	}
}

func (e startingPods) dueForLookup() (all []*startingPod) {
	for _, a := range e {
		if !a.released && !a.seen && !a.lookingUp && time.Since(a.since) > lookupAfter {
			all = append(all, a)
		}
	}
	return all
}

// lookupResult is the result of a direct pod lookup. pod is nil if the pod does not exist.
type lookupResult struct {
	*startingPod
	pod *corev1.Pod
	err error
}

// handleLookup handles the API server's reply to a GET for a starting pod. If the pod is not found,
// no policy applies and it may start. If the GET failed, the pod stays blocked.
func (e startingPods) handleLookup(t lookupResult) {
	t.lookingUp = false
	switch {
	case t.err != nil:
	case t.pod == nil || !t.is(t.pod):
		t.answer()
	default:
		t.startingPod.pod = t.pod
	}
}
