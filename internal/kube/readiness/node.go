package readiness

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// NodeCondition returns a node's Ready condition, which has no status until the kubelet has posted one.
func NodeCondition(node *corev1.Node) corev1.NodeCondition {
	for _, condition := range node.Status.Conditions {
		if condition.Type == corev1.NodeReady {
			return condition
		}
	}
	return corev1.NodeCondition{Message: "no status yet"}
}

// NodeSaysReady reports whether a node's Ready condition is true. It ignores the node's taints.
func NodeSaysReady(node *corev1.Node) bool { return NodeCondition(node).Status == corev1.ConditionTrue }

// NodeReason returns the reason and message of a node's Ready condition.
func NodeReason(node *corev1.Node) string {
	condition := NodeCondition(node)
	return cmp.Or(strings.TrimSpace(condition.Reason+" "+condition.Message), "no reason reported")
}

// NodeNotReady returns the reason why a node cannot accept pods yet, or "" if it can. Even a Ready node
// cannot accept pods until the controller manager removes its not-ready taint.
func NodeNotReady(node *corev1.Node) string {
	if !NodeSaysReady(node) {
		return cmp.Or(NodeCondition(node).Message, "not Ready")
	}
	if i := slices.IndexFunc(node.Spec.Taints, isDownTaint); i >= 0 {
		return "Ready, but still has the taint " + node.Spec.Taints[i].Key
	}
	return ""
}

// IsTaintedAsDown reports whether the controller manager has marked a node as not ready or unreachable.
func IsTaintedAsDown(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, isDownTaint)
}

func isDownTaint(taint corev1.Taint) bool {
	return taint.Key == corev1.TaintNodeNotReady || taint.Key == corev1.TaintNodeUnreachable
}
