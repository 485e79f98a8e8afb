package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// checkData rejects a removal that would lose volumes. If it is forced, their pods are not expected back.
func (r *removal) checkData(ctx context.Context) error {
	if r.node == nil {
		return nil
	}
	if !r.Force {
		return checkVolumes(ctx, r.Client, r.name)
	}

	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	lost, _ := claimsOnlyOn(ctx, r.Client, r.name) // --force also works without the API
	r.Workloads.Discard(func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			claim := v.PersistentVolumeClaim
			return claim != nil && slices.Contains(lost, pod.Namespace+"/"+claim.ClaimName)
		})
	})
	return nil
}

func claimOf(v corev1.PersistentVolume) string {
	if c := v.Spec.ClaimRef; c != nil {
		return c.Namespace + "/" + c.Name
	}
	return v.Name
}

// checkVolumes returns drain.ErrWouldBeLost if any PersistentVolumes are available only on a node.
func checkVolumes(ctx context.Context, client kubernetes.Interface, name string) error {
	lost, err := claimsOnlyOn(ctx, client, name)
	if err != nil {
		return err
	}
	if len(lost) == 0 {
		return nil
	}
	err = fmt.Errorf("persistent volumes stored on the node %w: %s", drain.ErrWouldBeLost, strings.Join(lost, ", "))
	return cluster.PreconditionError(err, "delete the PVCs first, or use --force to discard the data")
}

func claimsOnlyOn(ctx context.Context, client kubernetes.Interface, name string) ([]string, error) {
	volumes, err := apicall.Fetch(ctx, "listing volumes", func(ctx context.Context) (*corev1.PersistentVolumeList, error) {
		return client.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return nil, err
	}
	nodes, err := apicall.Fetch(ctx, "listing nodes", func(ctx context.Context) (*corev1.NodeList, error) {
		return client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	})
	if err != nil {
		return nil, err
	}
	var lost []string
	for _, v := range volumes.Items {
		if isOnlyOn(&v, name, nodes.Items) {
			lost = append(lost, claimOf(v))
		}
	}
	return lost, nil
}

// isOnlyOn reports whether a volume's node affinity selects the named node and no other.
func isOnlyOn(v *corev1.PersistentVolume, name string, nodes []corev1.Node) bool {
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		return false
	}
	selector := nodeaffinity.NewLazyErrorNodeSelector(v.Spec.NodeAffinity.Required)
	var selected []string
	for _, n := range nodes {
		if matches, _ := selector.Match(&n); matches { // an invalid term selects no node
			selected = append(selected, n.Name)
		}
	}
	if len(selected) > 0 {
		return slices.Equal(selected, []string{name})
	}
	// The data is still in the node if its Node object or its label was deleted.
	for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
		for _, e := range slices.Concat(term.MatchExpressions, term.MatchFields) {
			if e.Operator == corev1.NodeSelectorOpIn && slices.Contains(e.Values, name) {
				return true
			}
		}
	}
	return false
}

// warnOfCheckpoints names the checkpoints that need the node, while the removal can still be interrupted.
func (r *removal) warnOfCheckpoints(ctx context.Context) error {
	if r.node == nil {
		return nil
	}
	if r.isControl && !r.isRunning() {
		r.Reporter.Note("warning: any checkpoints that are stored on %s are deleted with it", r.name)
	}
	names, err := reset.Including(ctx, r.Env, r.Name, r.node.Node)
	switch {
	case err != nil && ctx.Err() == nil:
		r.Reporter.Note("warning: checkpoints that include %s are lost with it; %v", r.name, err)
	case len(names) > 0:
		r.Reporter.Note("warning: these checkpoints include %s and are lost with it: %s", r.name, strings.Join(names, ", "))
	}
	return context.Cause(ctx)
}
