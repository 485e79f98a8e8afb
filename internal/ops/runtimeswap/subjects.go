package runtimeswap

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/ownership"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// subject is a pod of one of the user's workloads, or a pod that its template describes.
type subject struct {
	ref workload.Ref
	// pod has no UID if it comes from a template.
	pod *corev1.Pod
	// nodes names the nodes that run the workload or, if none does, those that could.
	nodes []string
}

func (s subject) isOn(node string) bool { return slices.Contains(s.nodes, node) }

// readSubjects returns the user's pods and pod templates.
func readSubjects(ctx context.Context, client kubernetes.Interface, now *workload.State) ([]subject, error) {
	var subjects []subject
	hosts := map[workload.Ref][]string{}
	for _, ref := range now.Workloads() {
		for _, pod := range now.Pods(ref) {
			if node := pod.Spec.NodeName; node != "" && !now.IsSystem(ref) {
				subjects = append(subjects, subject{ref, pod, []string{node}})
				hosts[ref] = append(hosts[ref], node)
			}
		}
	}

	templates, err := apicall.Fetch(ctx, "listing pod templates", func(ctx context.Context) (templates, error) {
		return readTemplates(ctx, client)
	})
	if err != nil || len(templates) == 0 {
		return subjects, err
	}

	nodes, err := apicall.Fetch(ctx, "listing nodes", func(ctx context.Context) (*corev1.NodeList, error) {
		return client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return nil, err
	}

	for _, t := range templates {
		if t.nodes = hosts[t.ref]; t.nodes == nil {
			t.nodes = candidatesFor(t.pod, nodes.Items)
		}
		subjects = append(subjects, t)
	}
	return subjects, nil
}

func currentSubjects(ctx context.Context, client kubernetes.Interface) ([]subject, error) {
	now, err := workload.Read(ctx, client)
	if err != nil {
		return nil, err
	}
	return readSubjects(ctx, client, now)
}

// candidatesFor returns the nodes that a pod selects and tolerates. It ignores the taints that Kubernetes
// sets for a while, such as that of a cordon.
func candidatesFor(pod *corev1.Pod, nodes []corev1.Node) []string {
	if pod.Spec.NodeName != "" {
		return []string{pod.Spec.NodeName}
	}

	isLasting := func(t *corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, "node.kubernetes.io/")
	}
	var names []string
	for _, node := range nodes {
		isSelected, _ := nodeaffinity.GetRequiredNodeAffinity(pod).Match(&node)
		_, isRepelled := schedulinghelpers.FindMatchingUntoleratedTaint(
			klog.Background(), node.Spec.Taints, pod.Spec.Tolerations, isLasting, true)
		if isSelected && !isRepelled {
			names = append(names, node.Name)
		}
	}
	return names
}

type templates []subject

// add skips a controller whose pods belong to the workload of its owner.
func (all *templates) add(kind string, o metav1.Object, template corev1.PodTemplateSpec) {
	owner := metav1.GetControllerOf(o)
	isPart := owner != nil && (owner.Kind == "Deployment" || owner.Kind == "CronJob")
	if isPart || !ownership.IsUsers(o) || o.GetDeletionTimestamp() != nil {
		return
	}

	pod := &corev1.Pod{Spec: template.Spec}
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: o.GetName(), Controller: new(true)}}
	*all = append(*all, subject{ref: workload.Ref{Kind: kind, Namespace: o.GetNamespace(), Name: o.GetName()}, pod: pod})
}

func readTemplates(ctx context.Context, client kubernetes.Interface) (templates, error) {
	var all templates
	if err := all.readApps(ctx, client); err != nil {
		return nil, err
	}
	err := all.readJobs(ctx, client)
	return all, err
}

func (all *templates) readApps(ctx context.Context, client kubernetes.Interface) error {
	apps, options := client.AppsV1(), metav1.ListOptions{}

	deployments, err := apps.Deployments(metav1.NamespaceAll).List(ctx, options)
	if err != nil {
		return err
	}
	for _, d := range deployments.Items {
		all.add("Deployment", &d, d.Spec.Template)
	}

	replicaSets, err := apps.ReplicaSets(metav1.NamespaceAll).List(ctx, options)
	if err != nil {
		return err
	}
	for _, r := range replicaSets.Items {
		all.add("ReplicaSet", &r, r.Spec.Template)
	}

	statefulSets, err := apps.StatefulSets(metav1.NamespaceAll).List(ctx, options)
	if err != nil {
		return err
	}
	for _, s := range statefulSets.Items {
		all.add("StatefulSet", &s, s.Spec.Template)
	}

	daemonSets, err := apps.DaemonSets(metav1.NamespaceAll).List(ctx, options)
	if err != nil {
		return err
	}
	for _, d := range daemonSets.Items {
		all.add("DaemonSet", &d, d.Spec.Template)
	}
	return nil
}

// readJobs includes finished Jobs: a migration or a Helm hook runs again with the next release.
func (all *templates) readJobs(ctx context.Context, client kubernetes.Interface) error {
	cronJobs, err := client.BatchV1().CronJobs(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, c := range cronJobs.Items {
		all.add("CronJob", &c, c.Spec.JobTemplate.Spec.Template)
	}

	jobs, err := client.BatchV1().Jobs(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, j := range jobs.Items {
		all.add("Job", &j, j.Spec.Template)
	}
	return nil
}

func containersOf(pod *corev1.Pod) []corev1.Container {
	return slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
}
