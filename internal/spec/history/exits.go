package history

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Exit is the end of a container that neither finished its work nor was asked to stop.
type Exit struct {
	// ID is the container's ID in the runtime.
	ID         string    `json:"id"`
	Node       string    `json:"node"`
	Namespace  string    `json:"namespace"`
	Pod        string    `json:"pod"`
	PodUID     types.UID `json:"podUID"`
	PodCreated time.Time `json:"podCreated"`
	Container  string    `json:"container"`
	// Attempt is the number in the name of the container's log file.
	Attempt  int       `json:"attempt"`
	Code     int       `json:"code"`
	Reason   string    `json:"reason,omitempty"`
	Message  string    `json:"message,omitempty"`
	Finished time.Time `json:"finished"`
}

// ReasonUnknown is the reason that the kubelet gives, with an invented exit code, for a container
// that has vanished. A reset removes the containers of the controllers in this way.
const ReasonUnknown = "ContainerStatusUnknown"

// ExitsOf returns the exits that a pod's status shows.
func ExitsOf(pod *corev1.Pod) []Exit {
	var exits []Exit
	for _, status := range Statuses(pod) {
		previous := int(status.RestartCount) - 1
		if status.State.Waiting != nil { // the restart has yet to be counted
			previous++
		}
		if ended := status.LastTerminationState.Terminated; isUnexpected(pod, status.Name, ended) {
			exits = append(exits, exitOf(pod, status.Name, previous, ended))
		}
		if ended := status.State.Terminated; isUnexpected(pod, status.Name, ended) && !mayBeStopped(pod, status.Name) {
			exits = append(exits, exitOf(pod, status.Name, int(status.RestartCount), ended))
		}
	}
	return exits
}

// Statuses returns the statuses of all of a pod's containers.
func Statuses(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses, pod.Status.EphemeralContainerStatuses)
}

func isUnexpected(pod *corev1.Pod, container string, ended *corev1.ContainerStateTerminated) bool {
	if ended == nil || ended.ContainerID == "" || ended.Reason == ReasonUnknown {
		return false
	}
	if asked := stopRequested(pod); !asked.IsZero() && !ended.FinishedAt.Time.Before(asked) {
		return false
	}
	isRegular := slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == container })
	mustRun := isRegular && pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	return ended.ExitCode != 0 || mustRun
}

// mayBeStopped reports whether the kubelet may have stopped a container at an unknown time. The last
// step of a deletion overwrites the time of the first, and a sidecar is stopped when the other
// containers have finished. A crash shows in an earlier status, or after the restart.
func mayBeStopped(pod *corev1.Pod, container string) bool {
	if grace := pod.DeletionGracePeriodSeconds; grace != nil && *grace == 0 {
		return true
	}
	return slices.ContainsFunc(pod.Spec.InitContainers, func(c corev1.Container) bool {
		return c.Name == container && c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
	})
}

// stopRequested returns when a pod was deleted or its deadline passed, or the zero time.
func stopRequested(pod *corev1.Pod) time.Time {
	asked := DeletionRequested(pod)
	if pod.Spec.ActiveDeadlineSeconds == nil || pod.Status.StartTime == nil {
		return asked
	}
	deadline := pod.Status.StartTime.Add(time.Duration(*pod.Spec.ActiveDeadlineSeconds) * time.Second)
	if asked.IsZero() || deadline.Before(asked) {
		return deadline
	}
	return asked
}

// DeletionRequested returns when the deletion of an object began, or the zero time.
func DeletionRequested(object metav1.Object) time.Time {
	deadline := object.GetDeletionTimestamp()
	if deadline == nil {
		return time.Time{}
	}
	if grace := object.GetDeletionGracePeriodSeconds(); grace != nil {
		return deadline.Add(-time.Duration(*grace) * time.Second)
	}
	return deadline.Time
}

// maxMessage limits an exit's message, which the container itself can write.
const maxMessage = 1024

func exitOf(pod *corev1.Pod, container string, attempt int, ended *corev1.ContainerStateTerminated) Exit {
	return Exit{
		ID: ended.ContainerID, Node: pod.Spec.NodeName,
		Namespace: pod.Namespace, Pod: pod.Name, PodUID: pod.UID, PodCreated: pod.CreationTimestamp.Time,
		Container: container, Attempt: attempt,
		Code: int(ended.ExitCode), Reason: ended.Reason, Message: ended.Message[:min(len(ended.Message), maxMessage)],
		Finished: ended.FinishedAt.Time,
	}
}
