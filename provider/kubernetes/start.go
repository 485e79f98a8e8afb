package kubernetes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// StartNode implements provider.Provider. It waits until commands can run in the node.
func (p *Provider) StartNode(ctx context.Context, id string) error {
	r, err := p.find(ctx, id)
	if err != nil {
		return err
	}
	if r.Pod == nil {
		return explain(p.startBalancer(ctx, r), "starting %q", r.Name)
	}
	return explain(p.startPod(ctx, r), "starting node %q", r.Name)
}

func (p *Provider) startPod(ctx context.Context, r *record) error {
	pod, err := p.onNetwork(ctx, r)
	if err != nil {
		return err
	}
	if err := p.setKey(ctx, r, nodespec.PodKey, encode.JSON(pod)); err != nil {
		return err
	}
	if err := p.change(ctx, r.id(), markRunning); err != nil {
		return err
	}
	if err := p.scale(ctx, r, 1); err != nil {
		return err
	}
	if err := p.awaitPod(ctx, r); err != nil || r.role() != nodespec.RoleControlPlane {
		return err
	}
	return p.setKey(ctx, r, nodespec.PodVotedKey, []byte("true"))
}

func markRunning(r *record) { r.Wanted, r.ExitCode = provider.StateRunning, 0 }

// setKey sets one key of a node's Secret.
func (p *Provider) setKey(ctx context.Context, r *record, key string, value []byte) error {
	patch := encode.JSON(map[string]any{"data": map[string][]byte{key: value}})
	return errorOf(p.api.CoreV1().Secrets(r.at.Namespace).Patch(ctx, r.at.Name, types.MergePatchType, patch, metav1.PatchOptions{}))
}

func (p *Provider) scale(ctx context.Context, r *record, pods int) error {
	patch := fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, pods)
	return errorOf(p.api.AppsV1().StatefulSets(r.at.Namespace).Patch(ctx, r.at.Name, types.MergePatchType, patch, metav1.PatchOptions{}))
}

// slowStartTime is how long to wait for a pod before telling the user why it has not started.
const slowStartTime = 20 * time.Second

// awaitPod waits until a node's pod is running. It keeps waiting for an unschedulable pod, because
// the host cluster may scale up.
func (p *Provider) awaitPod(ctx context.Context, r *record) error {
	began, why, reported := time.Now(), "", ""
	err := wait.Poll(ctx, wait.EveryExpensive(pollInterval), func(ctx context.Context) (bool, error) {
		_, pod, err := p.lookUp(ctx, r.id())
		if err != nil || isRunning(pod) {
			return true, err
		}
		if why = pendingReason(pod); why != reported && time.Since(began) > slowStartTime {
			reported = why
			p.opt.Reporter.Note("waiting for %s: %s", r.Name, why)
		}
		return false, permanentFailure(pod)
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("waiting for the pod (%s): %w", why, err)
	}
	return err
}

// pendingReason returns the reason why a pod is not running yet.
func pendingReason(pod *corev1.Pod) string {
	if pod == nil {
		return "the StatefulSet has not created a pod yet"
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Message
		}
	}
	if pod.Spec.NodeName == "" {
		return "the PVC is not bound yet"
	}
	return "host node " + pod.Spec.NodeName + " is pulling the image and starting the pod"
}

// noImage lists the container Waiting reasons that indicate an unavailable image.
var noImage = []string{"ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"}

// rebooted lists the exit codes of a node that has rebooted or halted.
var rebooted = []int32{0, 129, 130, 133}

// permanentFailure returns an error if a pod has failed in a way that waiting will not fix.
func permanentFailure(pod *corev1.Pod) error {
	c, end := containerOf(pod), lastTermination(pod)
	switch {
	case c.State.Waiting != nil && slices.Contains(noImage, c.State.Waiting.Reason):
		return failure.New(fmt.Sprintf("host node %s cannot pull the image: %s", pod.Spec.NodeName, c.State.Waiting.Message), failure.Exit(failure.CodeHost),
			failure.Hint("set %s to a registry that you can push to and the host nodes can pull from", registryVariable))
	case c.State.Running != nil || end == nil || slices.Contains(rebooted, end.ExitCode) || end.Reason == "Unknown": // "Unknown" follows a host node reboot
		return nil
	case strings.HasPrefix(end.Message, "usage: kluster-node"):
		return failure.New("the node image is too old to run as a pod", failure.Exit(failure.CodeHost), failure.Hint("rebuild the image with: kluster build node-image"))
	}
	return fmt.Errorf("pod exited with status %d: %s", end.ExitCode, strings.TrimSpace(end.Message))
}
