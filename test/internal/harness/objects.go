package harness

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// grace is the pods' termination grace period. It is short because some pods ignore SIGTERM.
var grace int64 = 1

// WebPort is the HTTP port of the Web container.
const WebPort = 8080

// Web returns a web server container. GET /hostname returns the pod name, and GET /clientip returns
// the caller's address and port.
func Web(agnhost string) corev1.Container {
	return corev1.Container{
		Name: "c", Image: agnhost, ImagePullPolicy: corev1.PullNever,
		Args: []string{"netexec", "--http-port=8080"},
		ReadinessProbe: &corev1.Probe{PeriodSeconds: 1, ProbeHandler: corev1.ProbeHandler{
			HTTPGet: &corev1.HTTPGetAction{Path: "/healthz", Port: intstr.FromInt32(WebPort)},
		}},
	}
}

// Command returns a container that runs a command.
func Command(image string, cmd ...string) corev1.Container {
	return corev1.Container{Name: "c", Image: image, ImagePullPolicy: corev1.PullNever, Command: cmd}
}

// Idle returns a container that only sleeps, so that specs can run commands in it.
func Idle(busybox string) corev1.Container { return Command(busybox, "sleep", "86400") }

// Pod returns a single-container pod with restartPolicy Never. It is pinned to node unless node is
// "".
func Pod(name, node string, c corev1.Container) *corev1.Pod {
	spec := podSpec(c)
	spec.RestartPolicy = corev1.RestartPolicyNever
	if node != "" {
		spec.NodeSelector = map[string]string{corev1.LabelHostname: node}
	}
	return &corev1.Pod{ObjectMeta: meta(name), Spec: spec}
}

func podSpec(c corev1.Container) corev1.PodSpec {
	return corev1.PodSpec{
		Containers: []corev1.Container{c}, TerminationGracePeriodSeconds: &grace,
		Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}},
	}
}

func meta(app string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: app, Labels: map[string]string{"app": app}}
}

func selector(app string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
}

func template(app string, c corev1.Container) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}}, Spec: podSpec(c)}
}

// Deployment returns a Deployment whose pods are spread evenly across the nodes.
func Deployment(name string, replicas int32, c corev1.Container) *appsv1.Deployment {
	t := template(name, c)
	t.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
		MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selector(name),
	}}
	return &appsv1.Deployment{ObjectMeta: meta(name), Spec: appsv1.DeploymentSpec{
		Replicas: &replicas, Selector: selector(name), Template: t,
	}}
}

// DaemonSet returns a DaemonSet that runs on every node.
func DaemonSet(name string, c corev1.Container) *appsv1.DaemonSet {
	return &appsv1.DaemonSet{ObjectMeta: meta(name), Spec: appsv1.DaemonSetSpec{
		Selector: selector(name), Template: template(name, c),
	}}
}

// StatefulSet returns a StatefulSet governed by the headless Service with the same name.
func StatefulSet(name string, replicas int32, c corev1.Container, claims ...corev1.PersistentVolumeClaim) *appsv1.StatefulSet {
	return &appsv1.StatefulSet{ObjectMeta: meta(name), Spec: appsv1.StatefulSetSpec{
		Replicas: &replicas, ServiceName: name, Selector: selector(name), Template: template(name, c), VolumeClaimTemplates: claims,
	}}
}

// Service returns a Service that routes port 80 to WebPort on the pods labelled app=APP.
func Service(name, app string, kind corev1.ServiceType) *corev1.Service {
	return &corev1.Service{ObjectMeta: meta(name), Spec: corev1.ServiceSpec{
		Type: kind, Selector: map[string]string{"app": app},
		Ports: []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(WebPort)}},
	}}
}

// Headless is like Service, but returns a headless Service.
func Headless(name, app string) *corev1.Service {
	s := Service(name, app, corev1.ServiceTypeClusterIP)
	s.Spec.ClusterIP = corev1.ClusterIPNone
	return s
}
