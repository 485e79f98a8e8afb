package drain

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// WarnOfEmptyDirs names the emptyDir volumes whose files a drain would discard.
func (d *Drain) WarnOfEmptyDirs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	pods, _ := d.pods(ctx) // the drain reports the error

	warnings := map[string]string{} // by directory
	for _, p := range pods {
		for _, v := range p.Spec.Volumes {
			if v.EmptyDir != nil && p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil {
				dir := path.Join("/var/lib/kubelet/pods", string(p.UID), "volumes/kubernetes.io~empty-dir", v.Name)
				warnings[dir] = fmt.Sprintf("pod %s loses the data in its emptyDir volume %q", PodName(p), v.Name)
			}
		}
	}
	if len(warnings) > 0 && d.Node.IsRunning() {
		find := slices.Concat([]string{"find"}, slices.Collect(maps.Keys(warnings)), []string{"-maxdepth", "0", "-empty"})
		empty, _ := d.Node.Output(ctx, find...) // in doubt, a volume has data
		for dir := range strings.FieldsSeq(empty) {
			delete(warnings, dir)
		}
	}
	for _, warning := range slices.Sorted(maps.Values(warnings)) {
		d.Reporter.Note("warning: %s when %s is drained", warning, d.Node.Name)
	}
}
