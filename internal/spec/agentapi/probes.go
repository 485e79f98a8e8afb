package agentapi

import (
	"cmp"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// ReadinessProbe returns a container's readiness probe, or nil if it has none that the agent can run.
func ReadinessProbe(pod *corev1.Pod, container string) *Probe {
	c, _ := xslices.Find(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == container })
	return ProbeOf(pod, c, c.ReadinessProbe)
}

// ProbeOf converts one of a container's probes. It returns nil for nil, and if the agent cannot run it.
func ProbeOf(pod *corev1.Pod, c corev1.Container, spec *corev1.Probe) *Probe {
	if spec == nil {
		return nil
	}
	address := func(host string, port intstr.IntOrString) string {
		for _, named := range c.Ports {
			if port.Type == intstr.String && port.StrVal == named.Name {
				port = intstr.FromInt32(named.ContainerPort)
			}
		}
		return net.JoinHostPort(cmp.Or(host, pod.Status.PodIP), port.String())
	}
	probe := &Probe{Timeout: time.Duration(spec.TimeoutSeconds*spec.FailureThreshold) * time.Second}
	switch get := spec.HTTPGet; {
	case get != nil:
		probe.URL = strings.ToLower(string(get.Scheme)) + "://" + address(get.Host, get.Port) + "/" + strings.TrimPrefix(get.Path, "/")
		probe.Header = http.Header{}
		for _, header := range get.HTTPHeaders {
			probe.Header.Add(header.Name, header.Value)
		}
	case spec.TCPSocket != nil:
		probe.Address = address(spec.TCPSocket.Host, spec.TCPSocket.Port)
	case spec.Exec != nil && !hasVariables(spec.Exec.Command, c):
		probe.Command = spec.Exec.Command
	default:
		return nil
	}
	return probe
}

// hasVariables reports whether the kubelet would expand a part of a command.
func hasVariables(words []string, c corev1.Container) bool {
	line := strings.Join(words, " ")
	isUsed := func(variable corev1.EnvVar) bool { return strings.Contains(line, "$("+variable.Name+")") }
	return strings.Contains(line, "$$") || slices.ContainsFunc(c.Env, isUsed)
}
