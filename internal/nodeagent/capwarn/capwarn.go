// Package capwarn records a Warning event when a pod requests a capability that the node lacks.
// kluster-oci still starts the pod's containers, but without the capability.
package capwarn

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Reason is the reason field of the recorded events.
const Reason = "CapabilityDropped"

const retryAfter = 5 * time.Second

// Warner watches the pods of one node.
type Warner struct {
	Node    string
	Missing []string // capabilities that the node lacks, without "CAP_"
	Pods    cache.ListerWatcher
	Post    func(context.Context, *corev1.Event) error
	Log     *slog.Logger
}

// Run posts one event for each affected pod until ctx is done.
func (w Warner) Run(ctx context.Context) {
	if len(w.Missing) == 0 {
		return
	}
	wake := make(chan struct{}, 1)
	pods := kube.Follow[*corev1.Pod](ctx, w.Pods, w.summarize, wake, w.Log)
	defer pods.Stop()
	warned := map[types.UID]bool{}
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-retry:
		}
		all, _ := pods.All()
		before := warned
		warned = map[types.UID]bool{}
		for _, pod := range all {
			if pod.Status.Message == "" {
				continue
			}
			warned[pod.UID] = before[pod.UID] || w.warn(ctx, pod)
			if !warned[pod.UID] {
				retry = time.After(retryAfter)
			}
		}
	}
}

// summarize shrinks a pod to its namespace, name and UID before it is cached. If the pod requests a
// missing capability, the warning text is stored in Status.Message.
func (w Warner) summarize(object any) (any, error) {
	pod, ok := object.(*corev1.Pod)
	if !ok || len(pod.Spec.Containers) == 0 { // already summarized
		return object, nil
	}
	out := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}}
	if dropped := w.dropped(&pod.Spec); len(dropped) > 0 {
		out.Status.Message = fmt.Sprintf("The pod runs without the requested %s, which node %s does not have. "+
			"Nodes created with \"kluster create --privileged\" have all capabilities of the container engine.", strings.Join(dropped, ", "), w.Node)
	}
	return out, nil
}

// dropped returns the capabilities that the pod requests but the node lacks.
func (w Warner) dropped(spec *corev1.PodSpec) []string {
	ownKernel := func(o cri.OCI) bool { return o.Sandbox != nil && o.Class() == *spec.RuntimeClassName }
	if spec.RuntimeClassName != nil && slices.ContainsFunc(cri.AllOCI(), ownKernel) {
		return nil
	}
	containers := slices.Concat(spec.InitContainers, spec.Containers)
	for _, c := range spec.EphemeralContainers {
		containers = append(containers, corev1.Container(c.EphemeralContainerCommon))
	}
	requested := map[string]bool{}
	for _, c := range containers {
		if c.SecurityContext != nil && c.SecurityContext.Capabilities != nil {
			for _, name := range c.SecurityContext.Capabilities.Add {
				requested[strings.TrimPrefix(strings.ToUpper(string(name)), "CAP_")] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(w.Missing), func(name string) bool { return !requested[name] && !requested["ALL"] })
}

// warn posts the event and reports whether it now exists.
func (w Warner) warn(ctx context.Context, pod *corev1.Pod) bool {
	now := metav1.Now()
	err := w.Post(ctx, &corev1.Event{
		// The name is fixed, so that the event is not posted again after this process restarts.
		ObjectMeta:     metav1.ObjectMeta{Namespace: pod.Namespace, Name: string(pod.UID) + ".capabilities"},
		InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		Type:           corev1.EventTypeWarning, Reason: Reason, Message: pod.Status.Message,
		Source:         corev1.EventSource{Component: "kluster", Host: w.Node},
		FirstTimestamp: now, LastTimestamp: now, Count: 1,
	})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		w.Log.Warn("cannot record an event; retrying", "pod", pod.Namespace+"/"+pod.Name, "error", err)
		return false
	}
	return true
}
