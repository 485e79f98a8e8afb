package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// measurement is the behavior of one pod, or why it is unknown.
type measurement struct {
	behavior
	err error
}

// measureBaseline adds the behavior of the user's workloads to the expectations, as far as it can be measured.
func (c *Check) measureBaseline(ctx context.Context) {
	users := c.usersServers()
	if len(users) == 0 {
		return
	}
	measured := c.measure(ctx, xslices.FlatMap(users, func(e *expectation) []*corev1.Pod { return e.pods }))

	services, err := c.cluster.Client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	for _, e := range users {
		if err != nil {
			e.unmeasured = fmt.Errorf("listing Services: %w", err)
			continue
		}
		var all []behavior
		for _, pod := range e.pods {
			switch m, found := measured[pod.UID]; {
			case m.err != nil:
				e.unmeasured = m.err
			case found:
				all = append(all, m.behavior)
			}
		}
		e.Behavior = commonBehavior(all, declaredPorts(e.pods[0], services.Items))
		// Without a probe, all that is known is that the pod has opened its ports by now.
		if slices.ContainsFunc(containersOf(e.pods[0]), container.isUnprobed) {
			e.Startup = max(e.Startup, min(c.Before().at.Sub(lastStart(e.pods[0])), startPatience))
		}
	}
}

// usersServers returns the expectations of the user's workloads, except Jobs and CronJobs.
func (c *Check) usersServers() []*expectation {
	var users []*expectation
	for ref, e := range c.judge.expected {
		if !ref.isBatch() && !c.judge.before.IsSystem(ref) {
			users = append(users, e)
		}
	}
	return users
}

// measure asks all nodes at once. It omits the pods of nodes that are down or simulated.
func (c *Check) measure(ctx context.Context, pods []*corev1.Pod) map[types.UID]measurement {
	if len(pods) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()

	all := map[types.UID]measurement{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, n := range c.cluster.RunningNodes() {
		local := xslices.Filter(pods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == n.Name })
		if len(local) == 0 {
			continue
		}
		calls.Go(func() {
			measured, err := c.ask(ctx, n, local)
			mu.Lock()
			defer mu.Unlock()
			for _, pod := range local {
				all[pod.UID] = measurement{behaviorOf(pod, measured), err}
			}
		})
	}
	calls.Wait()
	return all
}

func (c *Check) ask(ctx context.Context, n cluster.Node, pods []*corev1.Pod) (agentapi.Measured, error) {
	request := agentapi.Measure{Probes: map[string]agentapi.Probe{}, Sockets: runtimeSockets()}
	for _, pod := range pods {
		request.Pods = append(request.Pods, pod.UID)
		for _, c := range containersOf(pod) {
			if probe := livenessProbe(pod, c); probe != nil {
				request.Probes[c.id()] = *probe
			}
		}
	}

	call := agentclient.Try
	if c.opt.Trial {
		call = agentclient.Call
	}
	reply, err := call(ctx, n, agentapi.StepMeasure.With(request))
	return reply.Measured, err
}

// livenessProbe returns the probe that the agent runs, or nil. The kubelet needs half a minute to act on it.
func livenessProbe(pod *corev1.Pod, c container) *agentapi.Probe {
	if !c.isRunning() {
		return nil
	}
	return agentapi.ProbeOf(pod, c.spec, c.spec.LivenessProbe)
}

// id returns the container's ID in its runtime.
func (c container) id() string {
	_, id, _ := strings.Cut(c.ContainerID, "://")
	return id
}

func behaviorOf(pod *corev1.Pod, measured agentapi.Measured) behavior {
	b := behavior{Listeners: measured.Listeners[pod.UID]}
	b.Socket, b.reachesRuntime = mountedSocket(pod, measured.Sockets)
	for _, c := range containersOf(pod) {
		if livenessProbe(pod, c) != nil && !slices.Contains(measured.Failing, c.id()) {
			b.Alive = append(b.Alive, c.Name)
		}
	}
	return b
}
