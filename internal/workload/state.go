package workload

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/ownership"
	"github.com/kluster-project/kluster/internal/logs/inventory"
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

const kindPod = "Pod"

// builtIn lists the kinds of controllers whose number of replicas is known.
var builtIn = []string{"DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"}

// controller is what matters of a built-in controller.
type controller struct {
	replicas int
	isSystem bool
	// deployment is the Deployment that controls a ReplicaSet, or "".
	deployment string
}

// State holds the workloads of a cluster at one moment.
type State struct {
	// at is on the nodes' clock.
	at          time.Time
	pods        map[Ref][]*corev1.Pod
	controllers map[Ref]controller
	// namespaces omits those that are being deleted.
	namespaces sets.Set[string]
	// events is sorted, oldest first. It is read only while a workload is not ready.
	events []corev1.Event
}

// Read returns the current workloads.
func Read(ctx context.Context, client kubernetes.Interface) (*State, error) {
	return apicall.Fetch(ctx, "listing workloads", func(ctx context.Context) (*State, error) {
		s := &State{pods: map[Ref][]*corev1.Pod{}, controllers: map[Ref]controller{}, namespaces: sets.New[string]()}
		if err := s.readControllers(ctx, client); err != nil {
			return nil, err
		}
		return s, s.readPods(ctx, client)
	})
}

func (s *State) readControllers(ctx context.Context, client kubernetes.Interface) error {
	apps, all := client.AppsV1(), metav1.ListOptions{}
	deployments, err := apps.Deployments(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, d := range deployments.Items {
		s.addController("Deployment", &d, d.Spec.Replicas)
	}
	replicaSets, err := apps.ReplicaSets(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, r := range replicaSets.Items {
		s.addController("ReplicaSet", &r, r.Spec.Replicas)
	}
	statefulSets, err := apps.StatefulSets(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, set := range statefulSets.Items {
		s.addController("StatefulSet", &set, set.Spec.Replicas)
	}
	daemonSets, err := apps.DaemonSets(metav1.NamespaceAll).List(ctx, all)
	if err != nil {
		return err
	}
	for _, d := range daemonSets.Items {
		s.addController("DaemonSet", &d, &d.Status.DesiredNumberScheduled)
	}
	return nil
}

func (s *State) addController(kind string, o metav1.Object, replicas *int32) {
	c := controller{isSystem: !ownership.IsUsers(o)}
	if replicas != nil && o.GetDeletionTimestamp() == nil {
		c.replicas = int(*replicas)
	}
	if owner := metav1.GetControllerOf(o); owner != nil && owner.Kind == "Deployment" {
		c.deployment = owner.Name
	}
	s.controllers[Ref{kind, o.GetNamespace(), o.GetName()}] = c
}

func (s *State) readPods(ctx context.Context, client kubernetes.Interface) error {
	namespaces, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, n := range namespaces.Items {
		if n.DeletionTimestamp == nil {
			s.namespaces.Insert(n.Name)
		}
	}
	pods, err := client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, pod := range pods.Items {
		if pod.DeletionTimestamp == nil && s.namespaces.Has(pod.Namespace) {
			ref := s.refOf(&pod)
			s.pods[ref] = append(s.pods[ref], &pod)
		}
	}
	return nil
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

func (s *State) refOf(pod *corev1.Pod) Ref {
	owner := metav1.GetControllerOf(pod)
	if owner == nil || isStatic(pod) {
		return Ref{kindPod, pod.Namespace, pod.Name}
	}
	return s.topOf(Ref{owner.Kind, pod.Namespace, owner.Name})
}

// topOf replaces a ReplicaSet with its Deployment.
func (s *State) topOf(ref Ref) Ref {
	if name := s.controllers[ref].deployment; name != "" {
		return Ref{"Deployment", ref.Namespace, name}
	}
	return ref
}

func isStatic(pod *corev1.Pod) bool { return pod.Annotations[corev1.MirrorPodAnnotationKey] != "" }

// Workloads returns the workloads that have pods, sorted.
func (s *State) Workloads() []Ref { return slices.SortedFunc(maps.Keys(s.pods), compareRefs) }

// Pods returns a workload's pods, without those that have finished.
func (s *State) Pods(of Ref) []*corev1.Pod {
	return xslices.Filter(s.pods[of], func(pod *corev1.Pod) bool {
		return pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed
	})
}

// IsSystem reports whether kluster or kubeadm installed a workload.
func (s *State) IsSystem(ref Ref) bool {
	isSystemPod := func(pod *corev1.Pod) bool { return !ownership.IsUsers(pod) }
	return s.controllers[ref].isSystem || slices.ContainsFunc(s.pods[ref], isSystemPod)
}

func (s *State) isControlPlane(ref Ref) bool {
	return slices.ContainsFunc(s.pods[ref], func(pod *corev1.Pod) bool { return ownership.IsControlPlane(pod) })
}
