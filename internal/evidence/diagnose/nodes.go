package diagnose

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// pressures maps the node conditions that are unhealthy when True to problem categories.
var pressures = map[corev1.NodeConditionType]Kind{
	corev1.NodeDiskPressure:       KindDiskPressure,
	corev1.NodeMemoryPressure:     KindPressure,
	corev1.NodePIDPressure:        KindPressure,
	corev1.NodeNetworkUnavailable: KindPressure,
}

// nodeCauses returns the problems reported in node conditions.
func (v *view) nodeCauses() []Cause {
	var causes []Cause
	for _, n := range v.Nodes {
		place := Place{File: v.NodesFile, Find: n.Name + " ("}
		posted := false
		for _, c := range n.Status.Conditions {
			what := fmt.Sprintf("%s: %s", c.Reason, encode.OneLine(c.Message))
			kind, pressure := pressures[c.Type]
			posted = posted || c.Type == corev1.NodeReady
			switch {
			case c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue:
				causes = append(causes, Cause{Kind: KindNotReady, Node: n.Name, Text: "node " + n.Name + " is NotReady: " + what, Place: place})
			case pressure && c.Status == corev1.ConditionTrue:
				causes = append(causes, Cause{Kind: kind, Node: n.Name, Object: string(c.Type), Text: fmt.Sprintf("node %s has %s: %s", n.Name, c.Type, what), Place: place})
			}
		}
		if !posted {
			causes = append(causes, Cause{Kind: KindNotReady, Node: n.Name, Text: "the kubelet on node " + n.Name + " has never posted node status", Place: place})
		}
	}
	return causes
}
