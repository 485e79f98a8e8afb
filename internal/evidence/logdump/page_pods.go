package logdump

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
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

// pagePods joins the pods with the exported container logs. The user's pods come first.
// Pods that have had the same name share a row, which shows the newest.
func pagePods(pods []corev1.Pod, isUsers func(namespace, pod string) bool, files []collect.File) []*pagePod {
	rows := map[string]*pagePod{}
	oldestFirst := func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) }
	for _, pod := range slices.SortedStableFunc(slices.Values(pods), oldestFirst) {
		row := &pagePod{Namespace: pod.Namespace, Name: pod.Name, Node: pod.Spec.NodeName, Status: statusOf(pod)}
		if pod.DeletionTimestamp != nil {
			row.Status = "Deleted, was " + row.Status
		}
		for _, c := range pod.Status.ContainerStatuses {
			row.Restarts += c.RestartCount
		}
		rows[pod.Namespace+"/"+pod.Name] = row
	}
	for _, f := range files {
		// The name is "nodes/NODE/pods/NAMESPACE_POD_UID/CONTAINER/0.log".
		dir, name, _ := strings.Cut(f.Name, "/"+podsDir+"/")
		who, ok := diagnose.ParseLogName(name)
		if !ok {
			continue
		}
		key := who.Namespace + "/" + who.Pod
		if rows[key] == nil {
			rows[key] = &pagePod{Namespace: who.Namespace, Name: who.Pod, Node: path.Base(dir)}
		}
		text := who.Container + "/" + strings.Replace(path.Base(name), ".log", "", 1)
		rows[key].Logs = append(rows[key].Logs, pageLink{Text: text, File: f.Name})
	}
	rank := func(p *pagePod) int {
		if isUsers(p.Namespace, p.Name) {
			return 0
		}
		return 1
	}
	return slices.SortedFunc(maps.Values(rows), func(a, b *pagePod) int {
		return cmp.Or(rank(a)-rank(b), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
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
