package runtimeswap

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Risk is something that a workload is known to lose in a swap.
type Risk struct {
	workload.Ref
	// Reason completes a sentence that starts with the workload, such as "mounts /run/docker.sock ...".
	Reason string `json:"reason"`
}

// move is a pod that goes from one runtime to another.
type move struct {
	pod      *corev1.Pod
	from, to choice
	images   map[string]agentapi.Image
	// removed is empty unless the pod goes from containerd 1 to 2.
	removed removals
}

// riskRules return the reasons why a pod may not survive a swap.
var riskRules = []func(move) []string{
	hostPathRisks, socketRisks, logRisks, declaredVolumeRisks, lowPortRisks, featureRisks, digestRisks, removalRisks,
}

func (v *survey) risksOn(s *swap) []Risk {
	var risks []Risk
	for _, subject := range v.subjects {
		if !subject.isOn(s.node.Machine.Name) {
			continue
		}
		m := move{pod: subject.pod, from: s.from, to: s.to, images: v.images}
		if s.entersContainerd2() {
			m.removed = v.removed
		}
		for _, reason := range m.risks() {
			risks = append(risks, Risk{subject.ref, reason})
		}
	}
	return xslices.Distinct(risks)
}

func (m move) risks() []string {
	return xslices.FlatMap(riskRules, func(rule func(move) []string) []string { return rule(m) })
}

func (m move) changesRuntime() bool { return m.from.Name != m.to.Name }

// hostPaths returns the node's paths that a pod mounts, including those that it selects with subPath.
func hostPaths(pod *corev1.Pod) []string {
	mounts := xslices.FlatMap(containersOf(pod), func(c corev1.Container) []corev1.VolumeMount { return c.VolumeMounts })

	var paths []string
	for _, v := range pod.Spec.Volumes {
		if v.HostPath == nil {
			continue
		}
		uses := xslices.Filter(mounts, func(mount corev1.VolumeMount) bool { return mount.Name == v.Name })
		for _, use := range uses {
			paths = append(paths, path.Join(v.HostPath.Path, use.SubPath))
		}
		if len(uses) == 0 { // the kubelet still checks its type
			paths = append(paths, v.HostPath.Path)
		}
	}
	return paths
}

// resolved follows the symlink from /var/run to /run.
func resolved(hostPath string) string {
	hostPath = path.Clean(hostPath)
	if innode.Within(hostPath, "/var/run") {
		return strings.TrimPrefix(hostPath, "/var")
	}
	return hostPath
}

func belongsTo(hostPath string, runtime cri.Runtime) bool {
	own := slices.Concat(runtime.MountableSockets, runtime.MountableDirs)
	return slices.ContainsFunc(own, func(dir string) bool { return innode.Within(resolved(hostPath), dir) })
}

func hostPathRisks(m move) []string {
	var reasons []string
	for _, hostPath := range hostPaths(m.pod) {
		if belongsTo(hostPath, m.from.Runtime) && !belongsTo(hostPath, m.to.Runtime) {
			reasons = append(reasons, fmt.Sprintf("mounts %s, which belongs to %s", hostPath, m.from.Name))
		}
	}
	return reasons
}

// socketRisks finds the agents that mount a directory such as /var/run, and name a socket in it.
func socketRisks(m move) []string {
	var words []string
	for _, c := range containersOf(m.pod) {
		words = slices.Concat(words, c.Command, c.Args, xslices.Map(c.Env, func(e corev1.EnvVar) string { return e.Value }))
	}
	text := strings.Join(words, " ")

	var reasons []string
	for _, socket := range m.from.MountableSockets {
		dir, isMounted := xslices.Find(hostPaths(m.pod), func(dir string) bool {
			return !belongsTo(dir, m.from.Runtime) && innode.Within(socket, strings.TrimSuffix(resolved(dir), "/"))
		})
		if isMounted && !belongsTo(socket, m.to.Runtime) && strings.Contains(text, "/"+path.Base(socket)) {
			reasons = append(reasons, fmt.Sprintf("mounts %s and names %s, which belongs to %s", dir, socket, m.from.Name))
		}
	}
	return reasons
}

func logRisks(m move) []string {
	was, now := m.from.Features().LogFormat, m.to.Features().LogFormat
	dir, readsLogs := xslices.Find(hostPaths(m.pod), func(dir string) bool {
		dir = path.Clean(dir)
		return dir == "/var/log" || innode.Within(dir, "/var/log/pods") || innode.Within(dir, "/var/log/containers") ||
			innode.Within(dir, "/var/lib/docker/containers")
	})
	if !readsLogs || was == now {
		return nil
	}
	return []string{fmt.Sprintf("mounts %s, where the log format of containers changes from %s to %s", dir, was, now)}
}

func declaredVolumeRisks(m move) []string {
	if !m.from.Features().DeclaredVolumes || m.to.Features().DeclaredVolumes {
		return nil
	}

	var reasons []string
	for _, c := range containersOf(m.pod) {
		if c.SecurityContext == nil || !ptr.Deref(c.SecurityContext.ReadOnlyRootFilesystem, false) {
			continue
		}
		for _, dir := range m.images[qualified(c.Image)].Volumes {
			covers := func(mount corev1.VolumeMount) bool { return innode.Within(resolved(dir), resolved(mount.MountPath)) }
			if !slices.ContainsFunc(c.VolumeMounts, covers) {
				reasons = append(reasons, fmt.Sprintf(
					"has a read-only root and no volume at %s, a VOLUME of its image that %s does not mount", dir, m.to.runtimeText()))
			}
		}
	}
	return reasons
}

const lowPortSysctl = "net.ipv4.ip_unprivileged_port_start"

func lowPortRisks(m move) []string {
	podContext := ptr.Deref(m.pod.Spec.SecurityContext, corev1.PodSecurityContext{})
	setsSysctl := slices.ContainsFunc(podContext.Sysctls, func(s corev1.Sysctl) bool { return s.Name == lowPortSysctl })
	if !m.from.Features().LowPorts || m.to.Features().LowPorts || m.pod.Spec.HostNetwork || setsSysctl {
		return nil
	}

	var reasons []string
	for _, c := range containersOf(m.pod) {
		port, isLow := xslices.Find(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort < 1024 })
		if isLow && !m.mayBindLowPorts(c, podContext.RunAsUser) {
			reasons = append(reasons, fmt.Sprintf(
				"declares port %d, which needs root and NET_BIND_SERVICE with %s", port.ContainerPort, m.to.runtimeText()))
		}
	}
	return reasons
}

// mayBindLowPorts is true in case of doubt. A container that asks for the capability may have it on its binary.
func (m move) mayBindLowPorts(c corev1.Container, podUser *int64) bool {
	security := ptr.Deref(c.SecurityContext, corev1.SecurityContext{})
	capabilities := ptr.Deref(security.Capabilities, corev1.Capabilities{})
	grantsBind := func(c corev1.Capability) bool {
		return strings.EqualFold(string(c), "ALL") || strings.HasSuffix(string(c), "NET_BIND_SERVICE")
	}

	switch user := cmp.Or(security.RunAsUser, podUser); {
	case slices.ContainsFunc(capabilities.Add, grantsBind):
		return true
	case slices.ContainsFunc(capabilities.Drop, grantsBind):
		return false
	case user != nil:
		return *user == 0
	}
	image, exists := m.images[qualified(c.Image)]
	return image.IsRoot || !exists
}

func featureRisks(m move) []string {
	var reasons []string
	for _, v := range m.pod.Spec.Volumes {
		if v.Image != nil && !m.to.Features().ImageVolumes {
			reasons = append(reasons, fmt.Sprintf("has the image volume %q, which %s does not support", v.Name, m.to.runtimeText()))
		}
	}
	if class := m.pod.Spec.RuntimeClassName; class != nil && m.changesRuntime() && !offersClass(m.to.Runtime, *class) {
		reasons = append(reasons, fmt.Sprintf("uses the RuntimeClass %q, which %s does not support", *class, m.to.runtimeText()))
	}
	if hostUsers := m.pod.Spec.HostUsers; hostUsers != nil && !*hostUsers && !m.to.Features().UserNamespaces {
		reasons = append(reasons, fmt.Sprintf("uses a user namespace, which %s does not support", m.to.runtimeText()))
	}
	if metav1.GetControllerOf(m.pod) == nil && drain.Evicts(m.pod) {
		reasons = append(reasons, "has no controller, so the swap deletes it and requires --force")
	}
	return reasons
}

func offersClass(runtime cri.Runtime, class string) bool {
	oci, _ := xslices.Find(cri.AllOCI(), func(o cri.OCI) bool { return o.Class() == class })
	return runtime.Selects(oci)
}

func digestRisks(m move) []string {
	if !m.changesRuntime() || m.to.AcceptsDigestNames {
		return nil
	}
	var reasons []string
	for _, c := range containersOf(m.pod) {
		if strings.Contains(c.Image, "@") {
			reasons = append(reasons, fmt.Sprintf("names %s by digest, so %s must pull it", c.Image, m.to.runtimeText()))
		}
	}
	return reasons
}

func risksOf(ref workload.Ref, swaps []*swap) []string {
	var reasons []string
	for _, s := range swaps {
		for _, risk := range s.risks {
			if risk.Ref == ref {
				reasons = append(reasons, "it "+risk.Reason)
			}
		}
	}
	return xslices.Distinct(reasons)
}
