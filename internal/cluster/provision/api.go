package provision

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Registered is met once all of the batch's nodes are registered. It watches them, which is quicker than polling.
func (b *Batch) Registered(c *cluster.Cluster) ready.Condition {
	return b.watchNodes(c, func(*corev1.Node) string { return "" })
}

// Ready is like Registered, for nodes that accept pods.
func (b *Batch) Ready(c *cluster.Cluster) ready.Condition {
	return b.watchNodes(c, readiness.NodeNotReady)
}

func (b *Batch) watchNodes(c *cluster.Cluster, whyNot func(*corev1.Node) string) ready.Condition {
	return ready.Condition{Kind: ready.KindNode, Check: func(ctx context.Context) error {
		missing := []string{"cannot list nodes"}
		err := apicall.FollowNodes(ctx, c.Client, func(nodes map[string]*corev1.Node) (bool, error) {
			missing = nil
			for _, n := range b.Cfg.Nodes {
				if node := nodes[n.Name]; node == nil {
					missing = append(missing, n.Name+" is not registered")
				} else if why := whyNot(node); why != "" {
					missing = append(missing, n.Name+": "+why)
				}
			}
			return len(missing) == 0, nil
		})
		if err != nil {
			return errors.New(strings.Join(missing, "; "))
		}
		return nil
	}}
}

// ExcludeLabel excludes a node from LoadBalancer Services. kubeadm sets it on all control planes,
// but control planes that run workloads should not have it.
const ExcludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers"

// LabelNodes labels every node as soon as it is registered.
func (b *Rendered) LabelNodes(ctx context.Context, c *cluster.Cluster) error {
	labeled := map[string]bool{}
	return apicall.FollowNodes(ctx, c.Client, func(nodes map[string]*corev1.Node) (bool, error) {
		for _, n := range b.Cfg.Nodes {
			if nodes[n.Name] == nil || labeled[n.Name] {
				continue
			}
			if err := b.labelNode(ctx, c, n); err != nil {
				return false, err
			}
			labeled[n.Name] = true
		}
		return len(labeled) == len(b.Cfg.Nodes), nil
	})
}

// metadataPatch returns the metadata field of a merge patch. It omits empty maps. In a merge patch,
// a null map would remove all labels or annotations, including those that the kubelet set.
func metadataPatch(labels map[string]any, annotations map[string]string) map[string]any {
	patch := map[string]any{}
	if len(labels) > 0 {
		patch["labels"] = labels
	}
	if len(annotations) > 0 {
		patch["annotations"] = annotations
	}
	return patch
}

// labelNode sets the labels and annotations that a kubelet is not allowed to set on its own node.
// It also removes ExcludeLabel from control planes that run workloads.
func (b *Rendered) labelNode(ctx context.Context, c *cluster.Cluster, n clusterconfig.Node) error {
	labels := map[string]any{}
	for k, v := range b.Kubeadm[n.Name].Labels {
		labels[k] = v
	}
	for _, name := range b.Runs[n.Name].RuntimeClasses() {
		labels[addonspec.OCILabel+name] = "true"
	}
	if n.Role == nodespec.RoleControlPlane && !n.KeepExcludeLB {
		labels[ExcludeLabel] = nil
	}
	metadata := metadataPatch(labels, b.Kubeadm[n.Name].Annotations)
	if len(metadata) == 0 {
		return nil
	}
	patch := encode.JSON(map[string]any{"metadata": metadata})
	_, err := c.Client.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	if err != nil {
		return fmt.Errorf("labeling node %s: %w", n.Name, err)
	}
	return nil
}
