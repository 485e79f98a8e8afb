package logdump

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/logs/collect"
)

// pagePod is a row in the page's table of pods.
type pagePod struct {
	Namespace, Name, Node string
	// Status is empty if only the pod's logs are left, or the API server did not respond.
	Status   string
	Restarts int32
	Logs     []pageLink
}

type pageLink struct{ Text, File string }

// pagePods joins the pods of the API server with the exported container logs. The user's pods come
// before those in kube-system.
func pagePods(pods []corev1.Pod, files []collect.File) []*pagePod {
	rows := map[string]*pagePod{}
	for _, pod := range pods {
		row := &pagePod{Namespace: pod.Namespace, Name: pod.Name, Node: pod.Spec.NodeName, Status: statusOf(pod)}
		for _, c := range pod.Status.ContainerStatuses {
			row.Restarts += c.RestartCount
		}
		rows[pod.Namespace+"_"+pod.Name] = row
	}
	for _, f := range files {
		// The name is "nodes/NODE/pods/NAMESPACE_POD_UID/CONTAINER/0.log".
		parts := strings.SplitN(f.Name, "/", 3)
		if len(parts) < 3 || !isPodLog(parts[2]) {
			continue
		}
		dir, log, _ := strings.Cut(strings.TrimPrefix(parts[2], "pods/"), "/")
		who := strings.Split(dir, "_")
		if len(who) != 3 {
			continue
		}
		key := who[0] + "_" + who[1]
		if rows[key] == nil {
			rows[key] = &pagePod{Namespace: who[0], Name: who[1], Node: parts[1]}
		}
		rows[key].Logs = append(rows[key].Logs, pageLink{Text: strings.TrimSuffix(log, path.Ext(log)), File: f.Name})
	}
	return slices.SortedFunc(maps.Values(rows), func(a, b *pagePod) int {
		return cmp.Or(a.rank()-b.rank(), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
}

func (p *pagePod) rank() int {
	if p.Namespace == "kube-system" {
		return 1
	}
	return 0
}

// statusOf returns the reason why a container waits, such as CrashLoopBackOff, or else the phase.
func statusOf(pod corev1.Pod) string {
	ready := true
	for _, c := range pod.Status.ContainerStatuses {
		if c.State.Waiting != nil {
			return c.State.Waiting.Reason
		}
		ready = ready && c.Ready
	}
	if pod.Status.Phase == corev1.PodRunning && !ready {
		return "Running, not Ready"
	}
	return string(pod.Status.Phase)
}
