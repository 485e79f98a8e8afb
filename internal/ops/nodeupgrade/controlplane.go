package nodeupgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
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

// followManifests restarts each static pod whose manifest kubeadm replaces, until the returned function is called.
// Errors are ignored, because the kubelet restarts those pods too, 10 to 45 seconds later.
func (n *Node) followManifests(ctx context.Context) (end func()) {
	session := agentclient.Open(ctx, n.drain.Node)
	following, stop := context.WithCancel(ctx)
	mirrors := n.mirrorPods(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			reply, err := session.Call(following, agentapi.StepFollowManifests)
			if err != nil || reply.Replaced == "" {
				return
			}
			ready.ReleaseLeases(ctx, n.drain.Cluster, n.drain.Node, time.Now(), reply.Replaced)
			if old, exists := mirrors[reply.Replaced+"-"+n.drain.Node.Name]; exists {
				running.Go(func() { n.promptKubelet(following, old) })
			}
		}
	})

	return func() {
		stop()
		running.Wait()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
		defer cancel()
		_ = session.Close(ctx)
	}
}

// mirrorPods returns the node's control plane pods by name, or none if the API is down.
func (n *Node) mirrorPods(ctx context.Context) map[string]corev1.Pod {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	pods, _ := drain.PodsOn(ctx, n.drain.Client, n.drain.Node.Name)

	mirrors := map[string]corev1.Pod{}
	for _, pod := range pods {
		if pod.Annotations[corev1.MirrorPodAnnotationKey] != "" && pod.Namespace == metav1.NamespaceSystem {
			mirrors[pod.Name] = pod
		}
	}
	return mirrors
}

// promptKubelet changes an old mirror pod, upon which the kubelet creates the one that kubeadm waits for. It
// would otherwise do so after the next probe. Deleting the pod would stall a kubelet whose watch is down.
func (n *Node) promptKubelet(ctx context.Context, old corev1.Pod) {
	// The UID keeps the annotation off the new mirror pod.
	patch := fmt.Appendf(nil, `{"metadata": {"uid": %q, "annotations": {"kluster.dev/replaced": "true"}}}`, old.UID)
	_ = apicall.Until(ctx, func(ctx context.Context) bool {
		_, err := n.drain.Client.CoreV1().Pods(old.Namespace).Patch(ctx, old.Name, types.MergePatchType, patch, metav1.PatchOptions{})
		return err == nil || drain.IsGone(err) || apierrors.IsInvalid(err)
	})
}
