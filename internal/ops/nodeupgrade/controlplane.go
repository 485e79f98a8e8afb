package nodeupgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// awaitControlPlane waits until the node's control plane pods are Ready. A kubelet of another minor
// version can assign new UIDs to static pods. It then restarts them, but only after it has reported
// the node as Ready. A kubelet without a server cannot be asked.
func (n *Node) awaitControlPlane(ctx context.Context, step status.Step) error {
	if !n.drain.Node.IsControlPlane() || !ready.HasServer(ctx, n.drain.Node) {
		return nil
	}
	return ready.Await(ctx, step, ready.Condition{Kind: ready.KindNode, Subject: n.drain.Node.Name, Check: n.checkControlPlane})
}

// checkControlPlane asks the kubelet, because the mirror pods may still describe the old pods.
func (n *Node) checkControlPlane(ctx context.Context) error {
	out, err := n.drain.Node.Output(ctx, "kubectl", "--kubeconfig", cluster.AdminConf, "get", "--raw", "/api/v1/nodes/"+n.drain.Node.Name+"/proxy/pods")
	if err != nil {
		return err
	}
	var list corev1.PodList
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return fmt.Errorf("decoding the kubelet's pod list: %w", err)
	}
	pods := xslices.Filter(list.Items, func(p corev1.Pod) bool {
		return p.Annotations["kubernetes.io/config.source"] == "file" && p.Labels["tier"] == "control-plane"
	})
	if len(pods) == 0 {
		return errors.New("the kubelet has not loaded its static pods")
	}
	for _, p := range pods {
		if !readiness.PodReady(&p) {
			return fmt.Errorf("pod %s is not Ready", p.Name)
		}
	}
	return nil
}
