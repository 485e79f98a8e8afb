package preflight

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// maxListed is the default limit on the number of images in a node's status.
const maxListed = 50

// listedImages looks for the required images in each node's status. It is the fallback if the
// container runtime cannot be queried. A missing image is only a warning, because the status may be
// truncated and the node can pull the image.
func (e *checker) listedImages(context.Context) []Problem {
	if e.Exec != nil || len(e.Images) == 0 {
		return nil
	}
	var problems []Problem
	for _, n := range e.nodes {
		missing := missingImages(e.Images, slices.Concat(imageNames(n)...))
		if len(missing) == 0 {
			continue
		}
		cause := "the nodes need registry access to pull them: "
		if len(n.Status.Images) >= maxListed {
			cause = fmt.Sprintf("the node status lists at most %d images; any that are missing will be pulled: ", maxListed)
		}
		problems = append(problems, Problem{
			Warning, fmt.Sprintf("%s: %d of %d suite images are not in the node status", n.Name, len(missing), len(e.Images)), cause + strings.Join(missing, ", "),
			"check that the nodes can reach the registry, or load the images first",
		})
	}
	return problems
}

// Listed returns the images that the nodes report in their status. Each image is a list of its tags
// ("name:tag") and digests ("name@sha256:...").
func Listed(ctx context.Context, client kubernetes.Interface) ([][]string, error) {
	nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	return xslices.FlatMap(nodes.Items, imageNames), nil
}

func imageNames(n corev1.Node) [][]string {
	return xslices.Map(n.Status.Images, func(image corev1.ContainerImage) []string { return image.Names })
}
