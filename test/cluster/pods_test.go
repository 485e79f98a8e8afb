package cluster_test

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// podReady reports whether a pod is Ready, for Eventually.
func podReady(ns, name string) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		p, err := c.Client.CoreV1().Pods(ns).Get(ctx, name, metav1.GetOptions{})
		return err == nil && harness.PodReady(p), err
	}
}

// curl returns a command that prints the body of a URL, with a five-second timeout.
func curl(url string) []string {
	return []string{"curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "5", url}
}

// wget is like curl, but for busybox pods.
func wget(url string) []string {
	return []string{"wget", "-q", "-T", "5", "-O", "-", url}
}
