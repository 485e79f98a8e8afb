package load

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// podsTimeout limits the look at the pods, because a load works without the API.
const podsTimeout = 2 * time.Second

// warnOfPullPolicies names the workloads that ignore a loaded image, and reports whether there are any. Another
// tag would not help them, because their pull policy is already stored.
func warnOfPullPolicies(ctx context.Context, c *cluster.Cluster, src imagestream.Source) bool {
	ctx, cancel := context.WithTimeout(ctx, podsTimeout)
	defer cancel()
	if !c.CanServeAPI() || c.Connect(ctx) != nil {
		return false
	}
	pods, err := c.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return false
	}

	var loaded []string
	for _, img := range src.Images() {
		loaded = append(loaded, img.Names...)
	}
	workloads := alwaysPulling(pods.Items, loaded)
	for _, name := range workloads {
		c.Reporter.Note("warning: %s ignores the loaded image, because it has imagePullPolicy: Always; set that to IfNotPresent", name)
	}
	return len(workloads) > 0
}

// alwaysPulling names the workloads that always pull any tag of the images' repositories.
func alwaysPulling(pods []corev1.Pod, images []string) []string {
	repositories := sets.New(xslices.Map(images, repositoryOf)...)
	workloads := sets.New[string]()
	for _, pod := range pods {
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			if c.ImagePullPolicy == corev1.PullAlways && repositories.Has(repositoryOf(c.Image)) {
				workloads.Insert(workloadOf(&pod))
			}
		}
	}
	return sets.List(workloads)
}

func repositoryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return image
	}
	return named.Name()
}

func workloadOf(pod *corev1.Pod) string {
	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		return "Pod " + pod.Namespace + "/" + pod.Name
	}
	if name, isCut := strings.CutSuffix(owner.Name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]); isCut {
		return "Deployment " + pod.Namespace + "/" + name
	}
	return owner.Kind + " " + pod.Namespace + "/" + owner.Name
}
