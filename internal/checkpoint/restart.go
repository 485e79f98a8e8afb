package checkpoint

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/load/imagestream"
)

// maxRestarts is the restart count at which a pod's new image counts as broken.
const maxRestarts = 3

// restartPlan says how to replace the pods that use new images, and what to wait for afterwards.
type restartPlan struct {
	before            state
	running, finished []*corev1.Pod
	edits             []edit
	// released holds the keys of the Leases that the running pods held.
	released []string
}

// planRestart plans the restart of the checkpoint's pods that use one of the images. A controller
// replaces its pods itself. Any other pod is created again with a new UID.
func (b *baseline) planRestart(live state, images []string) restartPlan {
	plan := restartPlan{before: live}
	after := maps.Clone(live)
	for _, o := range live.under(pods) {
		pod := as[corev1.Pod](o)
		if b.isDerived(o) || !usesImage(pod, images) {
			continue
		}
		if hasFinished(pod) {
			plan.finished = append(plan.finished, pod)
			continue
		}
		plan.running = append(plan.running, pod)
		plan.edits = append(plan.edits, replacement(o))
		delete(after, o.key)
	}
	for _, release := range b.releases(after) {
		plan.edits = append(plan.edits, release)
		plan.released = append(plan.released, release.key)
	}
	return plan
}

func replacement(pod *object) edit {
	if metav1.GetControllerOf(pod.fields()) != nil {
		return edit{key: pod.key}
	}
	successor := notStarted(pod)
	successor.SetUID(uuid.NewUUID())
	return edit{key: pod.key, value: pod.edited(successor), replace: true}
}

func usesImage(pod *corev1.Pod, images []string) bool {
	used := xslices.Map(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) string { return c.Image })
	for _, v := range pod.Spec.Volumes {
		if v.Image != nil {
			used = append(used, v.Image.Reference)
		}
	}
	return slices.ContainsFunc(used, func(image string) bool {
		name, err := imagestream.QualifiedName(image)
		return err == nil && slices.Contains(images, name)
	})
}

func namesOf(all []*corev1.Pod) []string {
	return xslices.Map(all, func(pod *corev1.Pod) string { return pod.Namespace + "/" + pod.Name })
}

// groupOf names the pods that can stand in for each other: those of one controller.
func groupOf(pod *corev1.Pod) string {
	if owner := metav1.GetControllerOf(pod); owner != nil {
		return owner.Kind + " " + pod.Namespace + "/" + owner.Name
	}
	return "Pod " + pod.Namespace + "/" + pod.Name
}

// successors returns the new pods of the restarted pods' groups.
func (p restartPlan) successors(live state) []*corev1.Pod {
	groups := xslices.Map(p.running, groupOf)
	var found []*corev1.Pod
	for _, o := range live.under(pods) {
		pod := as[corev1.Pod](o)
		old := p.before[o.key]
		isNew := old == nil || old.fields().GetUID() != pod.UID
		if isNew && slices.Contains(groups, groupOf(pod)) {
			found = append(found, pod)
		}
	}
	return found
}

// unready describes a pod or custom resource that was ready before the restart and is not ready now.
// It returns "" if there is none.
func (p restartPlan) unready(live state) string {
	missing := map[string]int{}
	for _, pod := range xslices.Filter(p.running, condition.PodReady) {
		missing[groupOf(pod)]++
	}
	states := map[string]string{}
	for _, pod := range p.successors(live) {
		if condition.PodReady(pod) || pod.Status.Phase == corev1.PodSucceeded {
			missing[groupOf(pod)]--
		} else {
			states[groupOf(pod)] = ": " + apicall.PodState(pod)
		}
	}
	for _, pod := range p.running {
		if group := groupOf(pod); missing[group] > 0 {
			return group + states[group]
		}
	}
	for _, o := range live.under("") {
		if old := p.before[o.key]; o.isCustom() && old != nil && notCurrent(old) == "" && notCurrent(o) != "" {
			return describe(o).name() + ": " + notCurrent(o)
		}
	}
	return ""
}

// notCurrent says why a custom resource is not ready by kstatus's conventions, or returns "".
func notCurrent(o *object) string {
	result, err := kstatus.Compute(o.fields())
	if err != nil || result.Status == kstatus.CurrentStatus { // an error means that the status follows no convention
		return ""
	}
	return result.Status.String() + ": " + result.Message
}

// unelected names a released Lease that has no holder yet, or returns "". A checkpoint with such a
// Lease would not recognize the election.
func (p restartPlan) unelected(live state) string {
	for _, key := range p.released {
		if lease := live[key]; lease != nil && lease.text("spec", "holderIdentity") == "" {
			return describe(lease).name() + ": no holder yet"
		}
	}
	return ""
}

// crashLoop returns an error if a new pod keeps crashing.
func (p restartPlan) crashLoop(live state) error {
	for _, pod := range p.successors(live) {
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if c.RestartCount >= maxRestarts {
				return fmt.Errorf("container %s of pod %s/%s keeps crashing with the new image", c.Name, pod.Namespace, pod.Name)
			}
		}
	}
	return nil
}
