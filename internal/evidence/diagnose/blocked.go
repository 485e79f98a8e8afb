package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// blockedMoments returns the first time that network policies dropped each kind of connection. A single
// packet of a new pod does not count: other nodes need a moment to learn its address.
func blockedMoments(v *view) []Moment {
	var moments []Moment
	seen, reported := map[history.Blocked]bool{}, map[history.Blocked]bool{}
	for _, e := range oldestFirst(v.Journal) {
		at := e.Time.Time()
		if e.Blocked == nil || reported[*e.Blocked] || !v.counts(at) {
			continue
		}
		b := *e.Blocked
		from, to := podAt(v, b.From, at), podAt(v, b.To.Addr(), at)
		isEarly := (isNew(from, at) || isNew(to, at)) && !seen[b]
		seen[b] = true
		selected := to
		direction, policies, _ := strings.Cut(b.Policies, " ")
		if direction == "Egress" {
			selected = from
		}
		if isEarly || selected == nil || !at.Before(v.endOf(selected)) {
			continue
		}
		reported[b] = true
		target := peerName(to, b.To.Addr())
		if b.Protocol != "" {
			target += fmt.Sprintf(" on %s port %d", b.Protocol, b.To.Port())
		}
		text := fmt.Sprintf("NetworkPolicy %s dropped %s from %s to %s",
			strings.ReplaceAll(policies, " ", ", "), strings.ToLower(direction), peerName(from, b.From), target)
		moments = append(moments, Moment{Time: at, Kind: "denied", Namespace: selected.Namespace, Text: text})
	}
	return moments
}

func blockedConnections(v *view) []Cause {
	var causes []Cause
	for _, m := range blockedMoments(v) {
		causes = append(causes, Cause{
			Kind: KindBlocked, Text: m.Text, Place: Place{File: v.TimelineFile, Find: m.Text},
			tier: preparedTier, // ahead of the timeouts that it causes
		})
	}
	return causes
}

// podAt returns the pod that had an address at a time, or nil.
func podAt(v *view, addr netip.Addr, at time.Time) *corev1.Pod {
	var newest *corev1.Pod
	for _, pod := range v.pods {
		hasAddr := !pod.Spec.HostNetwork && slices.Contains(pod.Status.PodIPs, corev1.PodIP{IP: addr.String()})
		created := pod.CreationTimestamp.Time
		if hasAddr && !created.After(at) && (newest == nil || created.After(newest.CreationTimestamp.Time)) {
			newest = pod
		}
	}
	return newest
}

func isNew(pod *corev1.Pod, at time.Time) bool {
	return pod != nil && at.Sub(pod.CreationTimestamp.Time) < longWait
}

func peerName(pod *corev1.Pod, addr netip.Addr) string {
	if pod == nil {
		return addr.String()
	}
	return "pod " + pod.Namespace + "/" + pod.Name
}
