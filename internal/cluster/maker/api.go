package maker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/trace"
)

// Connect makes the clients of the batch.
func (b *Batch) Connect(conf []byte) (err error) {
	b.Client, b.Dynamic, err = b.Clients(conf)
	return err
}

// Poll asks until done says so, the context ends, or the cluster has been deleted.
func (b *Batch) Poll(ctx context.Context, done func(context.Context) (bool, error)) error {
	looked := time.Now()
	return cluster.AskUntil(ctx, cluster.PollEvery, func(ctx context.Context) (bool, error) {
		if ok, err := done(ctx); ok || err != nil || time.Since(looked) < cluster.DeletedLook {
			return ok, err
		}
		looked = time.Now()
		if b.IsDeleted(ctx) {
			return false, errors.New("its machines were removed")
		}
		return false, nil
	})
}

// WaitNodes returns when all nodes are registered and, where they can be expected to get so, Ready.
func (b *Batch) WaitNodes(ctx context.Context, step status.Step, ready bool) error {
	defer trace.Start(ctx, trace.Act, "API", "wait for the nodes").End()
	var missing []string
	err := b.FollowNodes(ctx, func(nodes map[string]*corev1.Node) (bool, error) {
		missing = nil
		for _, n := range b.Cfg.Nodes {
			if node := nodes[n.Name]; node == nil {
				missing = append(missing, n.Name+" is not registered")
			} else if why := cluster.NotReady(node); ready && why != "" {
				missing = append(missing, n.Name+": "+why)
			}
		}
		step.Detail(strings.Join(missing, ", "))
		return len(missing) == 0, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for nodes (%s): %w", strings.Join(missing, "; "), err)
	}
	return nil
}

// Persist calls do until it succeeds or fails for a reason that will not pass.
func (b *Batch) Persist(ctx context.Context, what string, do func(context.Context) error) error {
	return b.Poll(ctx, func(ctx context.Context) (bool, error) {
		err := do(ctx)
		if err != nil && cluster.Permanent(err) != nil {
			return false, fmt.Errorf("%s: %w", what, err)
		}
		return err == nil, nil
	})
}

// Apply applies one object, on the server's side, as often as it takes: API
// servers behind the load balancer are still coming up.
func (b *Batch) Apply(ctx context.Context, o *unstructured.Unstructured) error {
	return b.Persist(ctx, "applying "+o.GetKind()+" "+o.GetName(), func(ctx context.Context) error {
		return cluster.ApplyObject(ctx, b.Dynamic, o)
	})
}

// ExcludeLabel is set by kubeadm on control planes; it keeps Services of type
// LoadBalancer from them, which is wrong where they take pods.
const ExcludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers"

// LabelNodes labels every node as soon as it is registered.
func (b *Batch) LabelNodes(ctx context.Context) error {
	labelled := map[string]bool{}
	return b.FollowNodes(ctx, func(nodes map[string]*corev1.Node) (bool, error) {
		for _, n := range b.Cfg.Nodes {
			if nodes[n.Name] == nil || labelled[n.Name] {
				continue
			}
			if err := b.labelNode(ctx, n); err != nil {
				return false, err
			}
			labelled[n.Name] = true
		}
		return len(labelled) == len(b.Cfg.Nodes), nil
	})
}

// metadataPatch is what a merge patch changes of an object's metadata. What is empty
// is left out: null would remove what others, such as the kubelet, have set.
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

// labelNode sets what a kubelet may not set on itself, and takes off what does
// not fit control planes that take pods.
func (b *Batch) labelNode(ctx context.Context, n config.Node) error {
	labels := map[string]any{}
	for k, v := range b.Kubeadm[n.Name].Labels {
		labels[k] = v
	}
	for _, name := range b.Runs[n.Name].Classes() {
		labels[addons.OCILabel+name] = "true"
	}
	if n.Role == nodespec.RoleControlPlane && !n.KeepExcludeLB {
		labels[ExcludeLabel] = nil
	}
	metadata := metadataPatch(labels, b.Kubeadm[n.Name].Annotations)
	if len(metadata) == 0 {
		return nil
	}
	patch := encode.JSON(map[string]any{"metadata": metadata})
	_, err := b.Client.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	if err != nil {
		return fmt.Errorf("labelling node %s: %w", n.Name, err)
	}
	return nil
}
