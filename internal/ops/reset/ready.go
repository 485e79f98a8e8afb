package reset

import (
	"bytes"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// unready describes something that was ready in the checkpoint and is not ready now, or returns "".
// It skips what is gone or has finished, because waiting does not bring that back.
func (b *baseline) unready(live state) string {
	for _, check := range []func(state) string{b.unreadyNode, b.unreadyPod, b.unreadyWorkload, b.staleEndpoint} {
		if why := check(live); why != "" {
			return why
		}
	}
	return ""
}

func (b *baseline) unreadyNode(live state) string {
	for _, o := range b.under(nodes) {
		if live[o.key] == nil || readiness.NodeNotReady(as[corev1.Node](o)) != "" {
			continue
		}
		if why := readiness.NodeNotReady(as[corev1.Node](live[o.key])); why != "" {
			return describe(o).name() + ": " + why
		}
	}
	return ""
}

func (b *baseline) unreadyPod(live state) string {
	notReady := b.podsWhere(live, func(saved, now *corev1.Pod) bool {
		return now != nil && !hasFinished(now) && readiness.PodReady(saved) && !readiness.PodReady(now)
	})
	if len(notReady) == 0 {
		return ""
	}
	o := live[sets.List(notReady)[0]]
	return describe(o).name() + ": " + apicall.PodState(as[corev1.Pod](o))
}

func (b *baseline) unreadyWorkload(live state) string {
	for _, o := range live.under(workloads...) {
		if b.wasCurrent(o) && o.number("status", "observedGeneration") == 0 {
			return "the controller manager has not started yet"
		}
		if why := b.noLongerCurrent(o); why != "" {
			return why
		}
	}
	return ""
}

// unreadyResource is like unready, for custom resources.
func (b *baseline) unreadyResource(live state) string {
	for _, o := range xslices.Filter(live.under(""), (*object).isCustom) {
		if why := b.noLongerCurrent(o); why != "" {
			return why
		}
	}
	return ""
}

// wasCurrent reports whether an object has changed, and was ready in the checkpoint.
func (b *baseline) wasCurrent(o *object) bool {
	saved := b.state[o.key]
	return saved != nil && !bytes.Equal(saved.stored, o.stored) && notCurrent(saved) == ""
}

func (b *baseline) noLongerCurrent(o *object) string {
	if !b.wasCurrent(o) || notCurrent(o) == "" {
		return ""
	}
	return describe(o).name() + ": " + notCurrent(o)
}

// notCurrent says why an object is not ready by kstatus's conventions, or returns "".
func notCurrent(o *object) string {
	why, _ := readiness.ByConvention(o.fields())
	return why
}

// staleEndpoint describes a Service endpoint that is missing, or that forwards to a pod that is gone
// or has a new address.
func (b *baseline) staleEndpoint(live state) string {
	running := map[types.UID]*corev1.Pod{}
	for _, pod := range xslices.Map(live.under(pods), as[corev1.Pod]) {
		running[pod.UID] = pod
	}
	for _, o := range xslices.Filter(live.under(endpointSlices), b.isDerived) {
		if slices.ContainsFunc(as[discoveryv1.EndpointSlice](o).Endpoints, func(e discoveryv1.Endpoint) bool { return isStale(e, running) }) {
			return describe(o).name() + ": has an outdated endpoint"
		}
	}
	for _, uid := range sets.List(servingIn(b.state).Difference(servingIn(live))) {
		if pod := running[uid]; pod != nil && !hasFinished(pod) {
			return "Pod " + nameOf(pod) + ": not yet an endpoint of its Service"
		}
	}
	return ""
}

func isStale(e discoveryv1.Endpoint, running map[types.UID]*corev1.Pod) bool {
	if e.TargetRef == nil || e.TargetRef.Kind != "Pod" || e.TargetRef.UID == "" {
		return false
	}
	pod := running[e.TargetRef.UID]
	return pod == nil || !slices.ContainsFunc(pod.Status.PodIPs, func(ip corev1.PodIP) bool { return slices.Contains(e.Addresses, ip.IP) })
}

func servingIn(s state) sets.Set[types.UID] {
	serving := sets.New[types.UID]()
	for _, o := range s.under(endpointSlices) {
		for _, e := range as[discoveryv1.EndpointSlice](o).Endpoints {
			if e.TargetRef != nil && e.TargetRef.Kind == "Pod" && ptr.Deref(e.Conditions.Ready, true) {
				serving.Insert(e.TargetRef.UID)
			}
		}
	}
	return serving
}

// unelected names a Lease that had a holder in the checkpoint and has none now, or returns "".
func (b *baseline) unelected(live state) string {
	for _, saved := range b.under(leases) {
		now := live[saved.key]
		isHeld := now != nil && now.text("spec", "holderIdentity") != ""
		if !isHeld && (saved.is(controllerLeases...) || b.isElection(saved.key)) {
			return describe(saved).name() + ": no holder yet"
		}
	}
	return ""
}
