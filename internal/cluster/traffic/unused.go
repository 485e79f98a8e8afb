package traffic

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

// AwaitUnused waits until no Service forwards to a pod from any of the nodes. It fails if it cannot tell, as
// with a replacement of kube-proxy.
func AwaitUnused(ctx context.Context, client kubernetes.Interface, nodes []cluster.Node, pod *corev1.Pod) error {
	name, err := proxyMode(ctx, client)
	if err != nil {
		return err
	}
	mode, known := proxyModes[name]
	if !known || len(pod.Status.PodIPs) == 0 {
		return fmt.Errorf("cannot tell which nodes forward to pod %s", pod.Name)
	}

	return errors.Join(xslices.ParallelMap(nodes, func(node cluster.Node) error {
		for {
			text, err := node.Output(ctx, mode.command...)
			if err != nil {
				return err
			}
			if !mode.parse(text).forwardsTo(pod) {
				return nil
			}
			if !wait.For(ctx, pollInterval) {
				return context.Cause(ctx)
			}
		}
	})...)
}

func (r rules) forwardsTo(pod *corev1.Pod) bool {
	for endpoint := range r.endpoints {
		if slices.Contains(pod.Status.PodIPs, corev1.PodIP{IP: endpoint.Addr().String()}) {
			return true
		}
	}
	return false
}
