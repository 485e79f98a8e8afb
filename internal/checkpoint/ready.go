package checkpoint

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
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// recovery compares what is ready now with what was ready in a checkpoint.
type recovery struct{ saved *baseline }

// unready describes something that was ready in the checkpoint and is not ready now, or returns "".
// It skips what is gone or has finished, because waiting does not bring that back.
func (r recovery) unready(live state) string {
	for _, check := range []func(state) string{r.unreadyNode, r.unreadyPod, r.unreadyWorkload, r.staleEndpoint} {
		if why := check(live); why != "" {
			return why
		}
	}
	return ""
}

func (r recovery) unreadyNode(live state) string {
	for _, o := range r.saved.under(nodes) {
		if live[o.key] == nil || apicall.NotReady(as[corev1.Node](o)) != "" {
			continue
		}
		if why := apicall.NotReady(as[corev1.Node](live[o.key])); why != "" {
			return describe(o).name() + ": " + why
		}
	}
	return ""
}

func (r recovery) unreadyPod(live state) string {
	notReady := r.saved.podsWhere(live, func(saved, now *corev1.Pod) bool {
		return now != nil && !hasFinished(now) && condition.PodReady(saved) && !condition.PodReady(now)
	})
	if len(notReady) == 0 {
		return ""
	}
	o := live[sets.List(notReady)[0]]
	return describe(o).name() + ": " + apicall.PodState(as[corev1.Pod](o))
}

func (r recovery) unreadyWorkload(live state) string {
	for _, o := range live.under(workloads...) {
		if r.wasCurrent(o) && o.number("status", "observedGeneration") == 0 {
			return "the controller manager has not started yet"
		}
		if why := r.noLongerCurrent(o); why != "" {
			return why
		}
	}
	return ""
}

// unreadyResource is like unready, for custom resources.
func (r recovery) unreadyResource(live state) string {
	for _, o := range xslices.Filter(live.under(""), (*object).isCustom) {
		if why := r.noLongerCurrent(o); why != "" {
			return why
		}
	}
	return ""
}

// wasCurrent reports whether an object has changed, and was ready in the checkpoint.
func (r recovery) wasCurrent(o *object) bool {
	saved := r.saved.state[o.key]
	return saved != nil && !bytes.Equal(saved.stored, o.stored) && notCurrent(saved) == ""
}

func (r recovery) noLongerCurrent(o *object) string {
	if !r.wasCurrent(o) || notCurrent(o) == "" {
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
func (r recovery) staleEndpoint(live state) string {
	running := map[types.UID]*corev1.Pod{}
	for _, pod := range xslices.Map(live.under(pods), as[corev1.Pod]) {
		running[pod.UID] = pod
	}
	for _, o := range xslices.Filter(live.under(endpointSlices), r.saved.isDerived) {
		if slices.ContainsFunc(as[discoveryv1.EndpointSlice](o).Endpoints, func(e discoveryv1.Endpoint) bool { return isStale(e, running) }) {
			return describe(o).name() + ": has an outdated endpoint"
		}
	}
	for _, uid := range sets.List(servingIn(r.saved.state).Difference(servingIn(live))) {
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
func (r recovery) unelected(live state) string {
	for _, saved := range r.saved.under(leases) {
		now := live[saved.key]
		isHeld := now != nil && now.text("spec", "holderIdentity") != ""
		if !isHeld && (saved.is(controllerLeases...) || r.saved.isElection(saved.key)) {
			return describe(saved).name() + ": no holder yet"
		}
	}
	return ""
}
