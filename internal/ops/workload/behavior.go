package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file compares what pods do with what they did before a change. It has no side effects.

// behavior is what the status of a Ready pod does not show. It is part of a stored format.
type behavior struct {
	Listeners []agentapi.Listener `json:"listeners,omitzero"`
	// Declared lists the ports that the pod's containers and Services name. Only an expectation has them.
	Declared []int `json:"declared,omitzero"`
	// Alive lists the containers that pass their liveness probes.
	Alive []string `json:"alive,omitzero"`
	// Socket is the socket of the node's container runtime, if the pod mounts it or one of the runtime's directories.
	Socket string `json:"socket,omitzero"`

	// reachesRuntime is also true if the pod mounts a directory such as /run. An expectation does not have it.
	reachesRuntime bool
}

func (b *behavior) isEmpty() bool {
	return b == nil || len(b.Listeners)+len(b.Alive) == 0 && b.Socket == ""
}

// isEphemeral reports whether Linux may have chosen a port at random.
func isEphemeral(port int) bool { return port >= 32768 && port <= 60999 }

// commonBehavior returns what all measured pods of a workload do, or nil if there are none. That leaves out
// a port that only the leader opens.
func commonBehavior(all []behavior, declared []int) *behavior {
	if len(all) == 0 {
		return nil
	}
	common := &behavior{Declared: declared, Socket: all[0].Socket}
	common.Listeners = xslices.Filter(all[0].Listeners, func(l agentapi.Listener) bool {
		lacks := func(b behavior) bool { return !slices.Contains(b.Listeners, l) }
		return !slices.ContainsFunc(all, lacks) && (!isEphemeral(l.Port) || slices.Contains(declared, l.Port))
	})
	common.Alive = xslices.Filter(all[0].Alive, func(name string) bool {
		return !slices.ContainsFunc(all, func(b behavior) bool { return !slices.Contains(b.Alive, name) })
	})
	return common
}

// declaredPorts returns the ports that a pod's containers name, and those to which Services forward.
func declaredPorts(pod *corev1.Pod, services []corev1.Service) []int {
	var ports []int
	for _, c := range containersOf(pod) {
		for _, p := range c.spec.Ports {
			ports = append(ports, int(p.ContainerPort))
		}
	}
	for _, s := range services {
		selector := labels.SelectorFromSet(s.Spec.Selector)
		if s.Namespace != pod.Namespace || selector.Empty() || !selector.Matches(labels.Set(pod.Labels)) {
			continue
		}
		for _, p := range s.Spec.Ports {
			ports = append(ports, int(p.TargetPort.IntVal)) // a named port is a container's
		}
	}
	return xslices.Distinct(ports)
}

// comparison is how a pod's behavior differs from the expected one.
type comparison struct {
	// run identifies the containers that were measured.
	run string
	// fault is why the pod does not work.
	fault string
	// isFinal is true if waiting cannot end the fault.
	isFinal bool
	// err is why the pod was not measured.
	err error
	// recovered is when it first lost a fault, or zero.
	recovered time.Time
	// warning is a difference that may be harmless.
	warning string
}

func runOf(pod *corev1.Pod) string {
	return strings.Join(xslices.Map(containersOf(pod), func(c container) string { return c.ContainerID }), " ")
}

// compare takes a missing port for a fault only if something names it, or the pod has no other. A process
// may open further ports on demand.
func (b *behavior) compare(now behavior) (fault, warning string) {
	for _, was := range b.Listeners {
		is, listens := xslices.Find(now.Listeners, func(l agentapi.Listener) bool { return l.Port == was.Port })
		missing := fmt.Sprintf("no longer listens on port %d", was.Port)
		switch {
		case listens && is.Loopback && !was.Loopback:
			return fmt.Sprintf("now listens on port %d only on the loopback interface", was.Port), ""
		case listens:
		case slices.Contains(b.Declared, was.Port) || len(now.Listeners) == 0:
			return missing, ""
		default:
			warning = missing
		}
	}
	for _, name := range b.Alive {
		if !slices.Contains(now.Alive, name) {
			return "fails the liveness probe of container " + name, ""
		}
	}
	return "", warning
}

// unmeasured returns the Ready pods that have yet to show the expected behavior.
func (j *judge) unmeasured(now *State) []*corev1.Pod {
	var pods []*corev1.Pod
	for ref, e := range j.expected {
		for _, pod := range xslices.Filter(now.Pods(ref), j.isReady) {
			found := j.compared[pod.UID]
			isConfirmed := found.run == runOf(pod) && found.fault == "" && found.warning == "" && found.err == nil
			if !isConfirmed && !e.Behavior.isEmpty() {
				pods = append(pods, pod)
			}
		}
	}
	return pods
}

// record compares a measurement with the expected behavior. A pod that has begun to listen is progress.
func (j *judge) record(pod *corev1.Pod, m measurement, now *State) {
	previous := j.compared[pod.UID]
	found := comparison{run: runOf(pod), recovered: previous.recovered, err: m.err}
	expected := j.expected[now.refOf(pod)].Behavior
	switch {
	case m.err != nil:
		found.fault, found.isFinal = previous.fault, previous.isFinal // an error does not end a fault
	case expected.Socket != "" && !m.reachesRuntime:
		found.fault = fmt.Sprintf("has lost %s, and mounts no socket of the node's container runtime", expected.Socket)
		found.isFinal = true
	default:
		found.fault, found.warning = expected.compare(m.behavior)
	}

	if found.fault == "" && previous.fault != "" && found.recovered.IsZero() { // once, because it may come and go
		found.recovered = now.at
		j.advance(now.at)
	}
	j.compared[pod.UID] = found
}

// isAtLeast reports whether b has as many reachable ports, ports, passing probes and sockets as other.
func (b *behavior) isAtLeast(other *behavior) bool {
	if b == nil || other == nil {
		return other == nil
	}
	isReachable := func(l agentapi.Listener) bool { return !l.Loopback }
	return len(xslices.Filter(b.Listeners, isReachable)) >= len(xslices.Filter(other.Listeners, isReachable)) &&
		len(b.Listeners) >= len(other.Listeners) && len(b.Alive) >= len(other.Alive) &&
		(b.Socket != "" || other.Socket == "")
}
