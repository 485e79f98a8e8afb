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

	templates := now.Templates()
	if len(templates) == 0 {
		return subjects, nil
	}

	nodes, err := apicall.Fetch(ctx, "listing nodes", func(ctx context.Context) (*corev1.NodeList, error) {
		return client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return nil, err
	}

	for _, t := range templates {
		s := subject{ref: t.Ref, pod: t.Pod, nodes: hosts[t.Ref]}
		if s.nodes == nil {
			s.nodes = candidatesFor(t.Pod, nodes.Items)
		}
		subjects = append(subjects, s)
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

func containersOf(pod *corev1.Pod) []corev1.Container {
	return slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
}
