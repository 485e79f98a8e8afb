package logdump

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// pressures maps the node conditions that are unhealthy when True to problem categories.
var pressures = map[corev1.NodeConditionType]Kind{
	corev1.NodeDiskPressure:       KindDiskPressure,
	corev1.NodeMemoryPressure:     KindPressure,
	corev1.NodePIDPressure:        KindPressure,
	corev1.NodeNetworkUnavailable: KindPressure,
}

// nodeCauses returns the problems reported in node conditions.
func nodeCauses(nodes []corev1.Node) []Cause {
	var causes []Cause
	for _, n := range nodes {
		posted := false
		for _, c := range n.Status.Conditions {
			what := fmt.Sprintf("%s: %s", c.Reason, oneLine(c.Message))
			kind, pressure := pressures[c.Type]
			posted = posted || c.Type == corev1.NodeReady
			switch {
			case c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue:
				causes = append(causes, Cause{Kind: KindNotReady, Node: n.Name, Text: "node " + n.Name + " is NotReady: " + what, File: conditions})
			case pressure && c.Status == corev1.ConditionTrue:
				causes = append(causes, Cause{Kind: kind, Node: n.Name, Object: string(c.Type), Text: fmt.Sprintf("node %s has %s: %s", n.Name, c.Type, what), File: conditions})
			}
		}
		if !posted {
			causes = append(causes, Cause{Kind: KindNotReady, Node: n.Name, Text: "the kubelet on node " + n.Name + " has never posted node status", File: conditions})
		}
	}
	return causes
}

// waits maps a container's Waiting reason to a problem category. Transient reasons are omitted.
var waits = map[string]Kind{
	"ErrImagePull": KindImagePull, "ImagePullBackOff": KindImagePull, "InvalidImageName": KindImagePull,
	"ErrImageNeverPull": KindImagePull, "ImageInspectError": KindImagePull, "RegistryUnavailable": KindImagePull,
	"SignatureValidationFailed":  KindImagePull,
	"CreateContainerConfigError": KindStart, "CreateContainerError": KindStart, "RunContainerError": KindStart,
	"CrashLoopBackOff": KindCrashLoop,
}

// crashLoopRestarts is the restart count at which an unready container is considered to be crash
// looping.
const crashLoopRestarts = 2

// justStarted is how long a container must run before its readiness is trusted. A crash-looping
// container is briefly ready after each restart.
const justStarted = time.Minute

const reasonOOM = "OOMKilled"

// podCauses returns the problems reported in pod statuses at the given time.
func podCauses(pods []corev1.Pod, now time.Time) []Cause {
	var causes []Cause
	for i := range pods {
		pod := &pods[i]
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable {
				causes = append(causes, Cause{
					Kind: KindUnschedulable, Object: pod.Namespace + "/" + pod.Name, File: podObjects,
					Text: fmt.Sprintf("pod %s/%s is Unschedulable: %s", pod.Namespace, pod.Name, oneLine(c.Message)),
				})
			}
		}
		for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses, pod.Status.EphemeralContainerStatuses) {
			if c, ok := statusCause(pod, &s, now); ok {
				causes = append(causes, c)
			}
		}
	}
	return causes
}

// statusCause returns the problem reported in a container status, if any.
func statusCause(pod *corev1.Pod, s *corev1.ContainerStatus, now time.Time) (Cause, bool) {
	c := Cause{Node: pod.Spec.NodeName, Object: podKey(pod.Namespace, pod.Name, s.Name), File: podObjects}
	ended := s.State.Terminated
	if ended == nil {
		ended = s.LastTerminationState.Terminated
	}
	kind := Kind("")
	if s.State.Waiting != nil {
		kind = waits[s.State.Waiting.Reason]
	}
	stable := s.Ready && (s.State.Running == nil || now.Sub(s.State.Running.StartedAt.Time) > justStarted)
	// A reset removes the containers of the controllers, and the kubelet then makes up an exit code.
	crashed := ended != nil && ended.ExitCode != 0 && ended.Reason != "ContainerStatusUnknown"
	loops := kind == KindCrashLoop || !stable && s.RestartCount >= crashLoopRestarts && crashed
	switch {
	case ended != nil && ended.Reason == reasonOOM:
		c.killed(int(s.RestartCount), int(ended.ExitCode))
	case loops && ended != nil:
		c.crashes(int(s.RestartCount), int(ended.ExitCode))
	case kind == KindCrashLoop:
		c.Kind, c.Text = kind, fmt.Sprintf("container %s is in CrashLoopBackOff (restart count %d)", c.Object, s.RestartCount)
	case kind == KindImagePull:
		c.Image = s.Image
		c.Kind, c.Text = kind, fmt.Sprintf("cannot pull image %s for container %s: %s", s.Image, c.Object, waiting(s))
	case kind != "":
		c.Kind, c.Text = kind, fmt.Sprintf("container %s cannot start: %s", c.Object, waiting(s))
	default:
		return c, false
	}
	return c, true
}

func waiting(s *corev1.ContainerStatus) string {
	w := s.State.Waiting
	if w.Message == "" {
		return w.Reason
	}
	return w.Reason + ": " + clip(oneLine(w.Message), 400)
}

func (c *Cause) killed(restarts, code int) {
	c.Kind, c.ExitCode = KindOOM, &code
	c.Text = fmt.Sprintf("container %s was OOMKilled (exit code %d, restart count %d)", c.Object, code, restarts)
}

func (c *Cause) crashes(restarts, code int) {
	c.Kind, c.ExitCode = KindCrashLoop, &code
	c.Text = fmt.Sprintf("container %s is in CrashLoopBackOff (exit code %d, restart count %d)", c.Object, code, restarts)
}

// containerCauses returns the problems reported by a node's container runtime. It is used when the
// API server is unavailable.
func containerCauses(node, file string, all []container) []Cause {
	last := map[string]container{}
	for _, c := range all {
		if before, ok := last[c.key()]; !ok || before.Attempt < c.Attempt {
			last[c.key()] = c
		}
	}
	var causes []Cause
	for _, s := range all {
		c := Cause{Node: node, Object: s.key(), File: file}
		switch {
		case s.State != exited || s.ExitCode == 0:
			continue
		case s.Reason == reasonOOM:
			c.killed(last[s.key()].Attempt, s.ExitCode)
		case s.ID == last[s.key()].ID && s.Attempt > 0:
			c.crashes(s.Attempt, s.ExitCode)
		default:
			continue
		}
		causes = append(causes, c)
	}
	return causes
}

// controlPlane lists the containers that must run for a control plane node to serve the API.
var controlPlane = []string{"etcd", "kube-apiserver"}

// controlPlaneCauses checks that the etcd and kube-apiserver containers are running, and returns a
// Cause for each that is not. It is used when the API server is unavailable.
func controlPlaneCauses(node, file string, all []container) []Cause {
	var causes []Cause
	for _, name := range controlPlane {
		runs := slices.ContainsFunc(all, func(c container) bool {
			return c.Namespace == "kube-system" && c.Name == name && c.State == running
		})
		if !runs {
			causes = append(causes, Cause{Kind: KindControlPlane, Node: node, Object: name, Text: name + " is not running", File: file})
		}
	}
	return causes
}
