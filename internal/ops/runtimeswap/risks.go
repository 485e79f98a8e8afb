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
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Risk is something that a workload is known to lose in a swap.
type Risk struct {
	workload.Ref
	// Reason completes a sentence that starts with the workload, such as "mounts /run/docker.sock ...".
	Reason string `json:"reason"`

	kind riskKind
}

// riskKind says how the verdict treats a risk of a workload that works.
type riskKind int

const (
	// unconfirmed risks become warnings.
	unconfirmed riskKind = iota
	// The trial pull decides a riskOfPull, and the workload's log a riskOfOldCRI.
	riskOfPull
	riskOfOldCRI
)

// move is a pod that goes from one runtime to another.
type move struct {
	pod      *corev1.Pod
	from, to cri.Choice
	images   map[string]agentapi.Image
	// removed is empty unless the pod goes from containerd 1 to 2.
	removed removals
}

// riskRules lists the functions that return the reasons why a pod may not survive a swap.
var riskRules = []struct {
	reasons func(move) []string
	kind    riskKind
}{
	{reasons: hostPathRisks},
	{reasons: socketRisks},
	{reasons: logRisks},
	{reasons: declaredVolumeRisks},
	{reasons: lowPortRisks},
	{reasons: featureRisks},
	{reasons: digestRisks, kind: riskOfPull},
	{reasons: schema1Risks, kind: riskOfPull},
	{reasons: oldCRIRisks, kind: riskOfOldCRI},
	{reasons: oldShimRisks},
}

// risksOn returns the risks of the workloads on a node that had the runtime from.
func (v *survey) risksOn(s *swap, from cri.Choice) []Risk {
	var risks []Risk
	for _, subject := range v.subjects {
		if !subject.isOn(s.node.Name) {
			continue
		}
		m := move{pod: subject.pod, from: from, to: s.to, images: v.images}
		if s.entersContainerd2() {
			m.removed = v.removed
		}
		risks = append(risks, m.risks(subject.ref)...)
	}
	return xslices.Distinct(risks)
}

func (m move) risks(ref workload.Ref) []Risk {
	var risks []Risk
	for _, rule := range riskRules {
		for _, reason := range rule.reasons(m) {
			risks = append(risks, Risk{Ref: ref, Reason: reason, kind: rule.kind})
		}
	}
	return risks
}

// dependsOnImages reports whether a risk of the swap depends on the volumes or the user of an image.
func (s *swap) dependsOnImages() bool {
	from, to := s.from.Features(), s.to.Features()
	return from.DeclaredVolumes && !to.DeclaredVolumes || from.LowPorts && !to.LowPorts
}

func (m move) changesRuntime() bool { return m.from.Name != m.to.Name }

func belongsTo(hostPath string, runtime cri.Runtime) bool {
	return runtime.Owns(workload.Resolved(hostPath))
}

func hostPathRisks(m move) []string {
	var reasons []string
	for _, hostPath := range workload.HostPaths(m.pod) {
		if belongsTo(hostPath, m.from.Runtime) && !belongsTo(hostPath, m.to.Runtime) {
			reasons = append(reasons, fmt.Sprintf("mounts %s, which belongs to %s, and which %s does not use",
				hostPath, m.from.Patchable.Owner, m.to.Patchable.Owner))
		}
	}
	return reasons
}

// socketRisks finds the agents that mount a directory such as /var/run. Many that have no use for a runtime
// mount the root directory, so that counts only if the pod names the socket.
func socketRisks(m move) []string {
	var words []string
	for _, c := range containersOf(m.pod) {
		words = slices.Concat(words, c.Command, c.Args, xslices.Map(c.Env, func(e corev1.EnvVar) string { return e.Value }))
	}
	text := strings.Join(words, " ")

	for _, socket := range m.from.MountableSockets {
		for _, dir := range workload.HostPaths(m.pod) {
			isLost := workload.Reaches(dir, socket) && !belongsTo(dir, m.from.Runtime) && !belongsTo(socket, m.to.Runtime)
			if isLost && (path.Clean(dir) != "/" || strings.Contains(text, "/"+path.Base(socket))) {
				return []string{fmt.Sprintf("mounts %s, from which the socket %s disappears", dir, socket)}
			}
		}
	}
	return nil
}

func logRisks(m move) []string {
	const dockerLogs = "/var/lib/docker/containers"
	was, now := m.from.Features().LogFormat, m.to.Features().LogFormat
	paths := xslices.Map(workload.HostPaths(m.pod), path.Clean)
	dir, readsLogs := xslices.Find(paths, func(dir string) bool {
		return dir == "/var/log" || cluster.Within(dir, "/var/log/pods") || cluster.Within(dir, "/var/log/containers") ||
			cluster.Within(dir, dockerLogs)
	})
	expectsNewFormat := slices.ContainsFunc(paths, func(dir string) bool { return cluster.Within(dir, dockerLogs) && m.to.Owns(dir) })
	if !readsLogs || was == now || expectsNewFormat {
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
			covers := func(mount corev1.VolumeMount) bool {
				return cluster.Within(workload.Resolved(dir), workload.Resolved(mount.MountPath))
			}
			if !slices.ContainsFunc(c.VolumeMounts, covers) {
				reasons = append(reasons, fmt.Sprintf(
					"has a read-only root and no volume at %s, a VOLUME of its image that %s does not mount", dir, m.to.RuntimeText()))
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
				"declares port %d, which needs root and NET_BIND_SERVICE with %s", port.ContainerPort, m.to.RuntimeText()))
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
			reasons = append(reasons, fmt.Sprintf("has the image volume %q, which %s does not support", v.Name, m.to.RuntimeText()))
		}
	}
	if class := m.pod.Spec.RuntimeClassName; class != nil && m.changesRuntime() && !offersClass(m.to.Runtime, *class) {
		reasons = append(reasons, fmt.Sprintf("uses the RuntimeClass %q, which %s does not support", *class, m.to.RuntimeText()))
	}
	if hostUsers := m.pod.Spec.HostUsers; hostUsers != nil && !*hostUsers && !m.to.Features().UserNamespaces {
		reasons = append(reasons, fmt.Sprintf("uses a user namespace, which %s does not support", m.to.RuntimeText()))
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
			reasons = append(reasons, fmt.Sprintf("names %s by digest, so %s must pull it", c.Image, m.to.RuntimeText()))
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
