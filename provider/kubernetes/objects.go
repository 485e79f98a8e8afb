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

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	// container is the name of the node's container in its pod.
	container = "node"
	// evictionGrace is the number of seconds that a node has to shut down when its pod is evicted.
	evictionGrace = 20
)

// Default resource requests for a node that has no limits. They are enough for an idle node.
var (
	controlPlaneRequests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("250m"), corev1.ResourceMemory: resource.MustParse("512Mi")}
	otherRequests        = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("192Mi")}
)

// podOf returns the startup config of a node's pod. The network settings are added later.
func podOf(spec provider.NodeSpec, command []string) *nodespec.Pod {
	if len(spec.Command) > 0 {
		command = spec.Command
	}
	return &nodespec.Pod{
		Hostname: spec.Name, Command: command, Hosts: spec.Hosts, Volumes: spec.Volumes, Tmpfs: spec.Tmpfs,
		FromImage: slices.Sorted(maps.Keys(spec.LayerMounts)), Confined: spec.Confined, CPUs: spec.CPUs, Memory: spec.Memory,
	}
}

// statefulSet returns the node's StatefulSet, which is scaled to zero until the node starts. Each
// node has its own StatefulSet, because nodes differ in image and limits and can be removed in any
// order.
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
		// A node needs neither the host cluster's API nor the environment variables for its
		// Services.
		AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
		TerminationGracePeriodSeconds: new(int64(evictionGrace)),
		NodeSelector:                  map[string]string{corev1.LabelOSStable: "linux", corev1.LabelArchStable: img.Arch},
		// Anti-affinity is preferred rather than required, because the host cluster may have fewer
		// nodes than the nested cluster.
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
		// The node counts as running only after this probe passes, so a node that fails to boot is
		// never reported as running.
		StartupProbe: &corev1.Probe{PeriodSeconds: 1, TimeoutSeconds: 60, FailureThreshold: 60, ProbeHandler: corev1.ProbeHandler{
			Exec: &corev1.ExecAction{Command: agent("ready")},
		}},
		Resources: resourcesOf(spec, otherRequests),
	}
	// Take environment variables from the node's Secret, because proxy URLs may contain passwords.
	for _, key := range slices.Sorted(maps.Keys(spec.Env)) {
		from := &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: r.at.Name}, Key: envPrefix + key}
		c.Env = append(c.Env, corev1.EnvVar{Name: key, ValueFrom: &corev1.EnvVarSource{SecretKeyRef: from}})
	}
	if r.role() == nodespec.RoleControlPlane {
		c.Resources = resourcesOf(spec, controlPlaneRequests)
		// The API servers' Service and PodDisruptionBudget rely on this probe. Allow slow responses.
		c.ReadinessProbe = &corev1.Probe{PeriodSeconds: 2, TimeoutSeconds: 5, FailureThreshold: 3, ProbeHandler: corev1.ProbeHandler{
			HTTPGet: &corev1.HTTPGetAction{Scheme: corev1.URISchemeHTTPS, Port: intstr.FromInt32(nodespec.APIServerPort), Path: "/readyz"},
		}}
	}
	return c
}

// resourcesOf returns a node's resource requirements. If the spec sets a limit, the pod requests
// that full amount, because the nested cluster's scheduler may allocate all of it.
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

// envPrefix is the prefix of the Secret keys that hold environment variables.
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
