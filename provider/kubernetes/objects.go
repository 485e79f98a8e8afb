package kubernetes

import (
	"maps"
	"math"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	// container is the node in its pod.
	container = "node"
	// evictionGrace is how many seconds a node has to shut down when the host cluster takes its pod.
	evictionGrace = 20
)

// What an idle control plane and any other node ask for that have no limits.
var (
	controlPlaneRequests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("250m"), corev1.ResourceMemory: resource.MustParse("512Mi")}
	otherRequests        = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("192Mi")}
)

// podOf is what the pod's agent makes of it, but for the network.
func podOf(spec provider.NodeSpec, command []string) *nodespec.Pod {
	if len(spec.Command) > 0 {
		command = spec.Command
	}
	return &nodespec.Pod{
		Hostname: spec.Name, Command: command, Hosts: spec.Hosts, Volumes: spec.Volumes, Tmpfs: spec.Tmpfs,
		FromImage: slices.Sorted(maps.Keys(spec.LayerMounts)), Confined: spec.Confined, CPUs: spec.CPUs, Memory: spec.Memory,
	}
}

// statefulSet has no pod until the node is started. Each node has its own, because nodes differ
// in image and limits, and any of them may be removed.
func (r *record) statefulSet(spec provider.NodeSpec, img image) *appsv1.StatefulSet {
	return &appsv1.StatefulSet{ObjectMeta: r.meta(), Spec: appsv1.StatefulSetSpec{
		Replicas: new(int32(0)), ServiceName: peersService, PodManagementPolicy: appsv1.ParallelPodManagement,
		UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType},
		Selector:       &metav1.LabelSelector{MatchLabels: map[string]string{partLabel: r.at.Name}},
		Template:       corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: r.meta().Labels}, Spec: r.podSpec(spec, img)},
	}}
}

func (r *record) podSpec(spec provider.NodeSpec, img image) corev1.PodSpec {
	disk := corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
	if r.Claim {
		disk = corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: r.at.Name}}
	}
	apartFrom := allNodes
	if r.role() == nodespec.RoleControlPlane {
		apartFrom = controlPlanes
	}
	return corev1.PodSpec{
		// A node has no business with the host cluster's API and Services.
		AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
		TerminationGracePeriodSeconds: new(int64(evictionGrace)),
		NodeSelector:                  map[string]string{corev1.LabelOSStable: "linux", corev1.LabelArchStable: img.Arch},
		// A wish and no must: the host cluster may be the smaller one.
		Affinity: &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{
			Weight: 100, PodAffinityTerm: corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: apartFrom}},
		}}}},
		Containers: []corev1.Container{r.container(spec, img)},
		Volumes: []corev1.Volume{
			{Name: "disk", VolumeSource: disk},
			{Name: "secret", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: r.at.Name, DefaultMode: new(int32(0o600))}}},
		},
	}
}

func (r *record) container(spec provider.NodeSpec, img image) corev1.Container {
	c := corev1.Container{
		Name: container, Image: img.ref, ImagePullPolicy: img.pull, Command: agent("init"),
		SecurityContext:          &corev1.SecurityContext{Privileged: new(true)},
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		VolumeMounts:             []corev1.VolumeMount{{Name: "disk", MountPath: nodespec.PodDisk}, {Name: "secret", MountPath: nodespec.PodSecret, ReadOnly: true}},
		Env:                      []corev1.EnvVar{{Name: "HOSTNAME", Value: spec.Name}},
		// The pod is a machine once this answers. One that refuses to boot never counts as running.
		StartupProbe: &corev1.Probe{PeriodSeconds: 1, TimeoutSeconds: 60, FailureThreshold: 60, ProbeHandler: corev1.ProbeHandler{
			Exec: &corev1.ExecAction{Command: agent("ready")},
		}},
		Resources: resourcesOf(spec, otherRequests),
	}
	// From the Secret, since those of proxies may hold passwords.
	for _, key := range slices.Sorted(maps.Keys(spec.Env)) {
		from := &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: r.at.Name}, Key: envPrefix + key}
		c.Env = append(c.Env, corev1.EnvVar{Name: key, ValueFrom: &corev1.EnvVarSource{SecretKeyRef: from}})
	}
	if r.role() == nodespec.RoleControlPlane {
		c.Resources = resourcesOf(spec, controlPlaneRequests)
		// For the API's Service and the disruption budget. A slow answer is not a dead server.
		c.ReadinessProbe = &corev1.Probe{PeriodSeconds: 2, TimeoutSeconds: 5, FailureThreshold: 3, ProbeHandler: corev1.ProbeHandler{
			HTTPGet: &corev1.HTTPGetAction{Scheme: corev1.URISchemeHTTPS, Port: intstr.FromInt32(nodespec.APIServerPort), Path: "/readyz"},
		}}
	}
	return c
}

// resourcesOf requests all of a limit, because the node's own scheduler hands all of it out.
func resourcesOf(spec provider.NodeSpec, usual corev1.ResourceList) corev1.ResourceRequirements {
	limits, requests := corev1.ResourceList{}, usual.DeepCopy()
	if spec.CPUs > 0 {
		limits[corev1.ResourceCPU] = *resource.NewMilliQuantity(int64(math.Round(spec.CPUs*1000)), resource.DecimalSI)
	}
	if spec.Memory > 0 {
		limits[corev1.ResourceMemory] = *resource.NewQuantity(spec.Memory, resource.BinarySI)
	}
	maps.Copy(requests, limits)
	return corev1.ResourceRequirements{Limits: limits, Requests: requests}
}

// envPrefix begins the keys of a Secret that hold variables.
const envPrefix = "env."

func (r *record) secret(env map[string]string) *corev1.Secret {
	data := map[string][]byte{nodespec.PodFilesKey: {}}
	for key, value := range env {
		data[envPrefix+key] = []byte(value)
	}
	return &corev1.Secret{ObjectMeta: r.meta(), Data: data}
}

func (r *record) claim(class string, size resource.Quantity) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: r.meta(), Spec: corev1.PersistentVolumeClaimSpec{
		StorageClassName: &class, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: size}},
	}}
}
