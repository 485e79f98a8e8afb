package addon

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// Images returns the fully qualified names of the images that the installed add-ons run.
func Images(ctx context.Context, client kubernetes.Interface) ([]string, error) {
	templates, err := apicall.Fetch(ctx, "listing the workloads of add-ons", func(ctx context.Context) ([]corev1.PodSpec, error) {
		return podTemplates(ctx, client)
	})
	var names []string
	for _, pod := range templates {
		for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
			if name, err := imagestream.QualifiedName(c.Image); err == nil {
				names = append(names, name)
			}
		}
	}
	return names, err
}

func podTemplates(ctx context.Context, client kubernetes.Interface) ([]corev1.PodSpec, error) {
	ofAddons := metav1.ListOptions{LabelSelector: Label}
	daemonSets, err := client.AppsV1().DaemonSets(metav1.NamespaceAll).List(ctx, ofAddons)
	if err != nil {
		return nil, err
	}
	deployments, err := client.AppsV1().Deployments(metav1.NamespaceAll).List(ctx, ofAddons)
	if err != nil {
		return nil, err
	}
	var templates []corev1.PodSpec
	for _, d := range daemonSets.Items {
		templates = append(templates, d.Spec.Template.Spec)
	}
	for _, d := range deployments.Items {
		templates = append(templates, d.Spec.Template.Spec)
	}
	return templates, nil
}
