package ordinary

import (
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const namespace = "workloads"

// kind is the controller of a row's pods.
type kind int

const (
	deployment kind = iota
	statefulSet
	cronJob
	oneJob
	// agent is a DaemonSet in kube-system, which a Job applies under its own field manager.
	agent
)

type probe int

const (
	readiness probe = iota
	neverReady
	liveness
	noProbe
)

// volume is what a row mounts at /data.
type volume int

const (
	noVolume volume = iota
	emptyDir
	memory
	claim
	configMap
)

// manifest returns the objects of rows as YAML documents.
func (s *Set) manifest(rows []Row) string {
	objects := []runtime.Object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}}
	for _, r := range rows {
		objects = append(objects, r.objects(s.ref(r.image))...)
	}
	return strings.Join(xslices.Map(objects, document), "\n---\n")
}

func document(o runtime.Object) string {
	kinds, _, err := scheme.Scheme.ObjectKinds(o)
	if err != nil {
		panic(err) // all of the table's types are built in
	}
	o.GetObjectKind().SetGroupVersionKind(kinds[0])
	// The comment keeps decoders from taking the whole manifest for JSON.
	return "# " + kinds[0].Kind + "\n" + string(encode.JSON(o))
}

func (r Row) objects(image string) []runtime.Object {
	var objects []runtime.Object
	switch r.volume {
	case claim:
		objects = append(objects, &corev1.PersistentVolumeClaim{ObjectMeta: r.meta(), Spec: harness.Claim(r.Name).Spec})
	case configMap:
		objects = append(objects, &corev1.ConfigMap{ObjectMeta: r.meta(), Data: map[string]string{ConfigKey: "saved"}})
	}
	if r.IsServer() {
		objects = append(objects, r.service())
	}
	if r.isPinned {
		objects = append(objects, r.budget())
	}
	if r.elects {
		objects = append(objects, r.account(coordinationv1.GroupName, "leases")...)
	}
	if r.Publishes {
		objects = append(objects, r.account(corev1.GroupName, "configmaps")...)
	}
	if r.kind == agent {
		return append(objects, r.installer(r.controller(image))...)
	}
	objects = append(objects, r.controller(image))
	switch {
	case r.Data != NoData:
		objects = append(objects, r.job("/seed"))
	case r.IsServer() && !r.ShowsReadiness(): // otherwise nothing would make a create wait for it
		objects = append(objects, r.job("/"))
	}
	return objects
}

func (r Row) labels() map[string]string { return map[string]string{"app": r.Name} }

func (r Row) meta() metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: r.Name, Namespace: r.Namespace(), Labels: r.labels()}
}

func (r Row) service() *corev1.Service {
	service := harness.Service(r.Name, r.Name, corev1.ServiceTypeClusterIP)
	service.ObjectMeta = r.meta()
	service.Spec.PublishNotReadyAddresses = r.probe == neverReady
	return service
}

func (r Row) budget() *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{ObjectMeta: r.meta(), Spec: policyv1.PodDisruptionBudgetSpec{
		MaxUnavailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: r.labels()},
	}}
}

// pin lets every node run one replica, and no more.
func (r Row) pin(pod *corev1.PodSpec) {
	replicas := &metav1.LabelSelector{MatchLabels: r.labels()}
	apart := []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: replicas}}
	pod.Affinity = &corev1.Affinity{
		PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: apart},
	}
	pod.Tolerations = []corev1.Toleration{{Key: "node-role.kubernetes.io/control-plane", Operator: corev1.TolerationOpExists}}
}

func (r Row) controller(image string) runtime.Object {
	selector := &metav1.LabelSelector{MatchLabels: r.labels()}
	pod := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: r.labels()}, Spec: r.pod(image)}
	switch r.kind {
	case statefulSet:
		set := &appsv1.StatefulSet{ObjectMeta: r.meta(), Spec: appsv1.StatefulSetSpec{Selector: selector, Template: pod}}
		if r.probe == neverReady {
			set.Annotations = map[string]string{"kluster.dev/wait": "false"}
		}
		return set
	case agent:
		return &appsv1.DaemonSet{ObjectMeta: r.meta(), Spec: appsv1.DaemonSetSpec{Selector: selector, Template: pod}}
	case oneJob:
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		return &batchv1.Job{ObjectMeta: r.meta(), Spec: batchv1.JobSpec{Template: pod}}
	case cronJob:
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		return &batchv1.CronJob{ObjectMeta: r.meta(), Spec: batchv1.CronJobSpec{
			Schedule: everyMinute, ConcurrencyPolicy: batchv1.ForbidConcurrent,
			JobTemplate: batchv1.JobTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: batchv1.JobSpec{Template: pod}},
		}}
	default:
		return &appsv1.Deployment{ObjectMeta: r.meta(), Spec: appsv1.DeploymentSpec{Selector: selector, Template: pod}}
	}
}

const everyMinute = "* * * * *"

func (r Row) pod(image string) corev1.PodSpec {
	main := r.container("main", image, r.args)
	check := &corev1.Probe{PeriodSeconds: 2, TimeoutSeconds: 10}
	check.HTTPGet = &corev1.HTTPGetAction{Path: "/healthz", Port: intstr.FromInt32(harness.WebPort)}
	switch r.probe {
	case readiness, neverReady:
		main.ReadinessProbe = check
	case liveness:
		check.PeriodSeconds = 10
		main.LivenessProbe = check
	}
	pod := corev1.PodSpec{Containers: []corev1.Container{main}, TerminationGracePeriodSeconds: new(int64(1))}
	if r.initArgs != "" {
		pod.InitContainers = []corev1.Container{r.container("init", image, r.initArgs)}
	}
	if r.volume != noVolume {
		pod.Volumes = []corev1.Volume{{Name: "data", VolumeSource: r.volumeSource()}}
	}
	if r.isPinned {
		r.pin(&pod)
	}
	if r.elects || r.Publishes {
		pod.ServiceAccountName = r.Name
	}
	if r.isRestricted {
		id := new(int64(1001))
		pod.SecurityContext = &corev1.PodSecurityContext{RunAsUser: id, RunAsGroup: id, FSGroup: id}
	}
	return pod
}

// container leaves the pull policy to Kubernetes, which selects Always for ":latest".
func (r Row) container(name, image, args string) corev1.Container {
	podIP := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "status.podIP"}}
	c := corev1.Container{Name: name, Image: image, Args: strings.Fields(args)}
	c.Env = []corev1.EnvVar{{Name: "POD_IP", ValueFrom: podIP}}
	if r.isRestricted {
		c.SecurityContext = &corev1.SecurityContext{ReadOnlyRootFilesystem: new(true)}
	}
	if r.volume != noVolume {
		c = harness.Mounted("data", c)
	}
	return c
}

func (r Row) volumeSource() corev1.VolumeSource {
	var source corev1.VolumeSource
	switch r.volume {
	case emptyDir:
		source.EmptyDir = &corev1.EmptyDirVolumeSource{}
	case memory:
		source.EmptyDir = &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}
	case claim:
		source.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: r.Name}
	case configMap:
		source.ConfigMap = &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: r.Name}}
	}
	return source
}

// job returns a Job that ends when a request to the row has succeeded, like a post-install hook.
func (r Row) job(urlPath string) *batchv1.Job {
	job := &batchv1.Job{ObjectMeta: r.meta()}
	job.Name += "-setup"
	pod := &job.Spec.Template.Spec
	pod.RestartPolicy = corev1.RestartPolicyOnFailure
	pod.Containers = []corev1.Container{
		{Name: "setup", Image: stableRef, Args: []string{"await", "http://" + r.Name + urlPath}},
	}
	return job
}

// installer returns a Job that applies a DaemonSet, and the permissions that it needs. "prepare" itself
// applies everything as kubectl.
func (r Row) installer(daemonSet runtime.Object) []runtime.Object {
	urlPath := fmt.Sprintf("/apis/apps/v1/namespaces/%s/daemonsets/%s?fieldManager=gitops", r.Namespace(), r.Name)
	job := r.job("/")
	pod := &job.Spec.Template.Spec
	pod.ServiceAccountName = r.Name
	pod.InitContainers = []corev1.Container{
		{Name: "apply", Image: stableRef, Args: []string{"apply", urlPath, document(daemonSet)}},
	}
	return append(r.account(appsv1.GroupName, "daemonsets"), job)
}

// account returns a ServiceAccount that may read and apply one resource.
func (r Row) account(group, resource string) []runtime.Object {
	return []runtime.Object{
		&corev1.ServiceAccount{ObjectMeta: r.meta()},
		&rbacv1.Role{ObjectMeta: r.meta(), Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{group}, Resources: []string{resource}, Verbs: []string{"get", "create", "patch"}},
		}},
		&rbacv1.RoleBinding{
			ObjectMeta: r.meta(),
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: r.Name},
			Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Name: r.Name, Namespace: r.Namespace()}},
		},
	}
}
