package netpol

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// strangerTime is how long to wait for a starting pod to appear in the watch before querying
	// the API directly.
	strangerTime = 5 * time.Second
	// forgetTime is when such a pod is dropped, because its CNI call has timed out.
	forgetTime = time.Minute
	// hashKey is the mirror pod annotation that holds the static pod's UID on the node.
	hashKey = "kubernetes.io/config.hash"
)

// early holds the pods that have reached the gate but whose IPs are not in the API yet, keyed by
// namespace/name.
type early map[string]*arrival

func (e early) add(a *arrival) {
	key := a.Namespace + "/" + a.Pod
	if old := e[key]; old != nil {
		old.answer() // the pod's sandbox was recreated
	}
	e[key] = a
}

// waiting reports whether any pod is still blocked at the gate.
func (e early) waiting() bool {
	for _, a := range e {
		if !a.answered {
			return true
		}
	}
	return false
}

// join adds the IPs that the API does not report yet to pods. It drops entries once the API has
// caught up or the pod is deleted.
func (e early) join(pods []*corev1.Pod) []*corev1.Pod {
	if len(e) == 0 {
		return pods
	}
	pods = e.introduce(pods)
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
		} else if a.answered {
			delete(e, key)
		}
	}
	for key, a := range e {
		switch {
		case here[key]:
		case a.seen:
			a.answer()
			delete(e, key)
		case time.Since(a.since) > forgetTime:
			delete(e, key) // don't release the pod: its policies are not enforced
		}
	}
	return pods
}

// introduce appends the pods that were fetched directly but are not in the watch cache yet.
func (e early) introduce(pods []*corev1.Pod) []*corev1.Pod {
	told := map[string]bool{}
	for _, p := range pods {
		told[p.Namespace+"/"+p.Name] = true
	}
	for key, a := range e {
		if a.pod != nil && !told[key] && time.Since(a.since) < forgetTime {
			pods = append(pods, a.pod)
		}
	}
	return pods
}

// is reports whether p is the starting pod.
func (a *arrival) is(p *corev1.Pod) bool {
	return a.UID == "" || a.UID == string(p.UID) || a.UID == p.Annotations[hashKey]
}

// missing returns the addresses that are not in p's status.
func (a *arrival) missing(p *corev1.Pod) []corev1.PodIP {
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

// settle releases the pods whose policies are now enforced. If none is true, there are no policies,
// and all pods are released.
func (e early) settle(none bool) {
	for _, a := range e {
		if none || a.seen {
			a.answer()
		}
	}
	if none {
		clear(e)
	}
}

// strangers returns the pods that are due for a direct API lookup.
func (e early) strangers() (all []*arrival) {
	for _, a := range e {
		if !a.answered && !a.seen && !a.asked && time.Since(a.since) > strangerTime {
			all = append(all, a)
		}
	}
	return all
}

// told is the result of a direct pod lookup. pod is nil if the pod does not exist.
type told struct {
	*arrival
	pod *corev1.Pod
	err error
}

// hear handles the result of a lookup. A pod that is not in the API has no policies and is
// released. After an error the pod stays blocked, because its policies are unknown.
func (e early) hear(t told) {
	t.asked = false
	switch {
	case t.err != nil:
	case t.pod == nil || !t.is(t.pod):
		t.answer()
	default:
		t.arrival.pod = t.pod
	}
}
