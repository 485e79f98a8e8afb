package workload

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/ownership"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Ref identifies a workload: the controller of some pods, or a pod without one.
type Ref struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// String returns a name such as "Deployment default/web".
func (r Ref) String() string { return r.Kind + " " + r.Namespace + "/" + r.Name }

func compareRefs(a, b Ref) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
}

const (
	kindPod         = "Pod"
	kindDaemonSet   = "DaemonSet"
	kindDeployment  = "Deployment"
	kindReplicaSet  = "ReplicaSet"
	kindStatefulSet = "StatefulSet"
	kindJob         = "Job"
	kindCronJob     = "CronJob"
)

// hasReplicas reports whether a workload's number of replicas is known.
func (r Ref) hasReplicas() bool {
	return slices.Contains([]string{kindDaemonSet, kindDeployment, kindReplicaSet, kindStatefulSet}, r.Kind)
}

// isBatch reports whether a workload's pods end by themselves.
func (r Ref) isBatch() bool { return r.Kind == kindJob || r.Kind == kindCronJob }

// controller is what matters of a built-in controller.
type controller struct {
	uid       types.UID
	template  *corev1.PodSpec
	replicas  int // of a CronJob: 1, or 0 if it is suspended
	isSystem  bool
	isDeleted bool
	// owner is the Deployment of a ReplicaSet, the CronJob of a Job, or zero.
	owner Ref
}

// State holds the workloads of a cluster at one moment.
type State struct {
	// at is on the nodes' clock.
	at          time.Time
	pods        map[Ref][]*corev1.Pod
	controllers map[Ref]controller
	// jobs holds the runs of each Job and CronJob, oldest first.
	jobs map[Ref][]*batchv1.Job
	// namespaces omits those that are being deleted.
	namespaces sets.Set[string]
	// events is sorted, oldest first. It is read only while a workload is not ready.
	events []corev1.Event
	// silent holds since when each node that does not report has been marked so. It is read with the events.
	silent map[string]time.Time
}

// Read returns the current workloads.
func Read(ctx context.Context, client kubernetes.Interface) (*State, error) {
	return apicall.Fetch(ctx, "listing workloads", func(ctx context.Context) (*State, error) {
		s := &State{controllers: map[Ref]controller{}, jobs: map[Ref][]*batchv1.Job{}, namespaces: sets.New[string]()}
		for _, read := range []func(context.Context, kubernetes.Interface) error{
			s.readNamespaces, s.readApps, s.readBatch, s.readPods,
		} {
			if err := read(ctx, client); err != nil {
				return nil, err
			}
		}
		return s, nil
	})
}

// withCurrentPods returns a copy of s with the current pods. It is much cheaper than Read.
func (s *State) withCurrentPods(ctx context.Context, client kubernetes.Interface) (*State, error) {
	next := *s
	return &next, apicall.Persist(ctx, "listing pods", func(ctx context.Context) error { return next.readPods(ctx, client) })
}

func (s *State) readNamespaces(ctx context.Context, client kubernetes.Interface) error {
	namespaces, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, n := range namespaces.Items {
		if n.DeletionTimestamp == nil {
			s.namespaces.Insert(n.Name)
		}
	}
	return nil
}

func (s *State) readApps(ctx context.Context, client kubernetes.Interface) error {
	apps, all := client.AppsV1(), metav1.ListOptions{}
	deployments, err := apps.Deployments(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, d := range deployments.Items {
		s.addController(kindDeployment, &d, &d.Spec.Template, d.Spec.Replicas)
	}

	replicaSets, err := apps.ReplicaSets(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, r := range replicaSets.Items {
		s.addController(kindReplicaSet, &r, &r.Spec.Template, r.Spec.Replicas)
	}

	statefulSets, err := apps.StatefulSets(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, set := range statefulSets.Items {
		s.addController(kindStatefulSet, &set, &set.Spec.Template, set.Spec.Replicas)
	}

	daemonSets, err := apps.DaemonSets(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, d := range daemonSets.Items {
		s.addController(kindDaemonSet, &d, &d.Spec.Template, &d.Status.DesiredNumberScheduled)
	}
	return nil
}

func (s *State) readBatch(ctx context.Context, client kubernetes.Interface) error {
	cronJobs, err := client.BatchV1().CronJobs(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, c := range cronJobs.Items {
		runs := int32(1)
		if ptr.Deref(c.Spec.Suspend, false) {
			runs = 0
		}
		s.addController(kindCronJob, &c, &c.Spec.JobTemplate.Spec.Template, &runs)
	}

	jobs, err := client.BatchV1().Jobs(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	slices.SortStableFunc(jobs.Items, func(a, b batchv1.Job) int {
		return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	})
	for _, job := range jobs.Items {
		s.addController(kindJob, &job, &job.Spec.Template, nil)
		ref := s.topOf(Ref{kindJob, job.Namespace, job.Name})
		s.jobs[ref] = append(s.jobs[ref], &job)
	}
	return nil
}

func (s *State) addController(kind string, o metav1.Object, template *corev1.PodTemplateSpec, replicas *int32) {
	if !s.namespaces.Has(o.GetNamespace()) {
		return
	}
	c := controller{uid: o.GetUID(), template: &template.Spec, isSystem: !ownership.IsUsers(o)}
	c.isDeleted = o.GetDeletionTimestamp() != nil
	if replicas != nil && !c.isDeleted {
		c.replicas = int(*replicas)
	}
	if owner := metav1.GetControllerOf(o); owner != nil && (owner.Kind == kindDeployment || owner.Kind == kindCronJob) {
		c.owner = Ref{owner.Kind, o.GetNamespace(), owner.Name}
	}
	s.controllers[Ref{kind, o.GetNamespace(), o.GetName()}] = c
}

func (s *State) readPods(ctx context.Context, client kubernetes.Interface) error {
	pods, err := client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	s.setPods(pods.Items)
	return nil
}

func (s *State) setPods(pods []corev1.Pod) {
	s.pods = map[Ref][]*corev1.Pod{}
	for _, pod := range pods {
		if pod.DeletionTimestamp == nil && s.namespaces.Has(pod.Namespace) {
			ref := s.refOf(&pod)
			s.pods[ref] = append(s.pods[ref], &pod)
		}
	}
}

func (s *State) readEvents(ctx context.Context, client kubernetes.Interface) error {
	list, err := apicall.Fetch(ctx, "listing events", func(ctx context.Context) (*corev1.EventList, error) {
		return client.CoreV1().Events(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return err
	}
	s.events = list.Items
	slices.SortStableFunc(s.events, func(a, b corev1.Event) int {
		return inventory.EventTime(&a).Compare(inventory.EventTime(&b))
	})
	return nil
}

func (s *State) readSilentNodes(ctx context.Context, client kubernetes.Interface) error {
	list, err := apicall.Fetch(ctx, "listing nodes", func(ctx context.Context) (*corev1.NodeList, error) {
		return client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	})
	if err != nil {
		return err
	}

	s.silent = map[string]time.Time{}
	for _, n := range list.Items {
		if c := readiness.NodeCondition(&n); c.Status == corev1.ConditionUnknown {
			s.silent[n.Name] = c.LastTransitionTime.Time
		}
	}
	return nil
}

func (s *State) refOf(pod *corev1.Pod) Ref {
	owner := metav1.GetControllerOf(pod)
	if owner == nil || isStatic(pod) {
		return Ref{kindPod, pod.Namespace, pod.Name}
	}
	return s.topOf(Ref{owner.Kind, pod.Namespace, owner.Name})
}

// topOf replaces a ReplicaSet with its Deployment, and a Job with its CronJob.
func (s *State) topOf(ref Ref) Ref { return cmp.Or(s.controllers[ref].owner, ref) }

func isStatic(pod *corev1.Pod) bool { return pod.Annotations[corev1.MirrorPodAnnotationKey] != "" }

// Workloads returns the workloads that have pods, sorted.
func (s *State) Workloads() []Ref { return slices.SortedFunc(maps.Keys(s.pods), compareRefs) }

// all returns every workload, also those without pods, sorted. The commands wait for the control plane
// themselves, so it is left out.
func (s *State) all() []Ref {
	refs := sets.KeySet(s.pods)
	for ref, c := range s.controllers {
		if c.owner == (Ref{}) {
			refs.Insert(ref)
		}
	}
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(refs), compareRefs), s.isControlPlane)
}

// Pods returns a workload's pods, without those that have finished.
func (s *State) Pods(of Ref) []*corev1.Pod {
	return xslices.Filter(s.pods[of], func(pod *corev1.Pod) bool {
		return pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed
	})
}

// Template is the pod that a workload would create next.
type Template struct {
	Ref Ref
	Pod *corev1.Pod
}

// Templates returns the pod templates of the user's workloads, sorted. It includes finished Jobs: a migration
// or a Helm hook runs again with the next release.
func (s *State) Templates() []Template {
	var templates []Template
	for _, ref := range slices.SortedFunc(maps.Keys(s.controllers), compareRefs) {
		c := s.controllers[ref]
		if c.owner != (Ref{}) || c.isSystem || c.isDeleted {
			continue
		}
		pod := &corev1.Pod{Spec: *c.template}
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: ref.Kind, Name: ref.Name, Controller: new(true)}}
		templates = append(templates, Template{Ref: ref, Pod: pod})
	}
	return templates
}

// IsSystem reports whether kluster or kubeadm installed a workload.
func (s *State) IsSystem(ref Ref) bool {
	isSystemPod := func(pod *corev1.Pod) bool { return !ownership.IsUsers(pod) }
	return s.controllers[ref].isSystem || slices.ContainsFunc(s.pods[ref], isSystemPod)
}

func (s *State) isControlPlane(ref Ref) bool {
	return slices.ContainsFunc(s.pods[ref], func(pod *corev1.Pod) bool { return ownership.IsControlPlane(pod) })
}

func (s *State) lastEvent(isAbout func(corev1.ObjectReference) bool) corev1.Event {
	for _, e := range slices.Backward(s.events) {
		if isAbout(e.InvolvedObject) {
			return e
		}
	}
	return corev1.Event{}
}

// workloadOf returns the workload that an event is about, unless it is about a controller's pod.
func (s *State) workloadOf(about corev1.ObjectReference) Ref {
	return s.topOf(Ref{about.Kind, about.Namespace, about.Name})
}
