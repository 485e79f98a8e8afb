package preflight

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

const controlPlaneTaint = "node-role.kubernetes.io/control-plane"

// symptomTaints are the prefixes of taints that nobody asked for: those of an unhealthy or
// uninitialized node, and those that an interrupted spec left.
var symptomTaints = []string{"node.kubernetes.io/", "node.cloudprovider.kubernetes.io/", "kubernetes.io/e2e-"}

func isSymptom(t corev1.Taint) bool {
	return slices.ContainsFunc(symptomTaints, func(prefix string) bool { return strings.HasPrefix(t.Key, prefix) })
}

// NonBlockingTaints returns the keys of the taints that reserve nodes. Unless the Kubernetes suite is
// given them, it waits for those nodes to become schedulable.
func NonBlockingTaints(nodes []corev1.Node) []string {
	keys := sets.New(controlPlaneTaint)
	for _, n := range nodes {
		for _, taint := range n.Spec.Taints {
			if repelsPods(taint) && !isSymptom(taint) {
				keys.Insert(taint.Key)
			}
		}
	}
	return sets.List(keys)
}

// ready checks that all uncordoned nodes are Ready.
func (e *checker) ready(context.Context) []Problem {
	var names, why []string
	for _, n := range e.nodes {
		if !readiness.NodeSaysReady(&n) && !n.Spec.Unschedulable {
			names = append(names, n.Name)
			why = append(why, n.Name+": "+readiness.NodeReason(&n))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []Problem{{
		e.startupLevel(), fmt.Sprintf("%d of %d nodes are not Ready", len(names), len(e.nodes)), strings.Join(why, "; "),
		"inspect the node: kubectl describe node " + names[0],
	}}
}

// CountSchedulable returns the number of nodes that can run a pod that has no tolerations.
func CountSchedulable(nodes []corev1.Node) int {
	return len(xslices.Filter(nodes, func(n corev1.Node) bool { return whyUnschedulable(n) == "" }))
}

// schedulable checks that enough nodes can run a pod that has no tolerations.
func (e *checker) schedulable(context.Context) []Problem {
	var others []string
	for _, n := range e.nodes {
		if why := whyUnschedulable(n); why != "" {
			others = append(others, n.Name+" "+why)
		}
	}
	free := len(e.nodes) - len(others)
	if free >= e.Suite.Nodes {
		return nil
	}
	return []Problem{{
		Error, fmt.Sprintf("suite %s needs %d schedulable nodes, but the cluster has %d", e.Suite.Name, e.Suite.Nodes, free), strings.Join(others, ", "),
		fmt.Sprintf("use a cluster with %d workers (kluster create --workers %d), or remove the taints from the other nodes", e.Suite.Nodes, e.Suite.Nodes),
	}}
}

// whyUnschedulable returns the reason why n rejects pods that have no tolerations, or "" if n
// accepts them.
func whyUnschedulable(n corev1.Node) string {
	switch {
	case n.Spec.Unschedulable:
		return "is cordoned"
	case !readiness.NodeSaysReady(&n):
		return "is not Ready"
	}
	if i := slices.IndexFunc(n.Spec.Taints, repelsPods); i >= 0 {
		return "has the taint " + n.Spec.Taints[i].ToString()
	}
	return ""
}

// repelsPods reports whether a taint of a Ready node keeps pods away. The not-ready taint does not
// count: the node controller may add it just after a new node became Ready, and removes it seconds later.
func repelsPods(t corev1.Taint) bool {
	if t.Key == corev1.TaintNodeNotReady {
		return false
	}
	return t.Effect == corev1.TaintEffectNoSchedule || t.Effect == corev1.TaintEffectNoExecute
}

// taints checks for taints that stop the Kubernetes suite from starting. It skips nodes that are
// not Ready, because their taints are only a symptom of that problem.
func (e *checker) taints(context.Context) []Problem {
	if !e.upstream() {
		return nil
	}
	var problems []Problem
	for _, n := range e.nodes {
		if n.Spec.Unschedulable || !readiness.NodeSaysReady(&n) {
			continue
		}
		for _, taint := range n.Spec.Taints {
			if repelsPods(taint) && isSymptom(taint) {
				problems = append(problems, Problem{
					Error, fmt.Sprintf("node %s has the taint %s", n.Name, taint.ToString()),
					"the Kubernetes suite does not start while a node has an unexpected taint",
					fmt.Sprintf("kubectl taint node %s %s:%s-", n.Name, taint.Key, taint.Effect),
				})
			}
		}
	}
	return problems
}

// kubelets checks that the kubelets have the API server's version. Otherwise the suite skips the
// specs that need a newer kubelet, and skipped specs do not count as passed.
func (e *checker) kubelets(context.Context) []Problem {
	if !e.upstream() {
		return nil
	}
	var others []string
	for _, n := range e.nodes {
		if v := n.Status.NodeInfo.KubeletVersion; v != "" && v != e.server {
			others = append(others, fmt.Sprintf("%s (%s)", n.Name, v))
		}
	}
	if len(others) == 0 {
		return nil
	}
	return []Problem{{
		Warning, fmt.Sprintf("some kubelets do not match API server version %s: %s", e.server, strings.Join(others, ", ")),
		"specs that need a newer kubelet are skipped", "use a cluster whose nodes all run the same version",
	}}
}
