package reset

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// work holds what the checkpoint's pods wrote when a reset started them again, such as a webhook's
// new CA: values by key, with nil for a deleted object. It counts as part of the checkpoint until such
// a pod starts again.
type work map[string][]byte

// workFile is a stored format: fields may be added, but never changed.
type workFile struct {
	Version int `json:"version"`
	// Checkpoint is the ID of the checkpoint that the objects apply to.
	Checkpoint string `json:"checkpoint"`
	Objects    work   `json:"objects"`
}

// decodeWork ignores a file that it cannot use. The pods then start again and redo their work.
func decodeWork(line []byte, checkpointID string) work {
	var file workFile
	if json.Unmarshal(line, &file) != nil || file.Version != Version || file.Checkpoint != checkpointID {
		return nil
	}
	return file.Objects
}

func (w work) applyTo(saved state) state {
	for key, value := range w {
		delete(saved, key)
		if value != nil {
			saved.add(root+key, value)
		}
	}
	return saved
}

// isWorker reports whether a pod can change objects after it starts.
func (b *baseline) isWorker(pod *corev1.Pod) bool {
	return belongsToJob(pod) || len(b.grantsOf(pod, writeVerbs)) > 0
}

// workers returns the restarted pods that can change objects. A new image may bring other credentials.
func (b *baseline) workers(p plan) []*corev1.Pod {
	return xslices.Filter(b.restarted(p), func(pod *corev1.Pod) bool { return b.isWorker(pod) || p.reloads(pod) })
}

func belongsToJob(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	return owner != nil && owner.Kind == "Job"
}

// workIn returns the differences at the end of a reset that restarted pods.
func (b *baseline) workIn(live state) work {
	found := work{}
	for _, d := range b.compare(live) {
		switch {
		case d.live == nil:
			found[d.saved.key] = nil
		case !d.quiet || d.saved != nil && d.saved.is(jobs):
			found[d.live.key] = d.live.stored
		}
	}
	return found
}

// hasWorkToSave is false for a snapshot, and if the whole checkpoint is saved again.
func (r *reset) hasWorkToSave() bool {
	return r.from.ID != "" && !r.replacesCheckpoint() && (len(r.plan.restarts) > 0 || len(r.work) < len(r.from.work))
}

func (r *reset) saveWork(ctx context.Context) error {
	file := workFile{Version: Version, Checkpoint: r.from.ID, Objects: work{}}
	maps.Copy(file.Objects, r.work)
	maps.Copy(file.Objects, r.goal.saved.workIn(r.seen.live))
	if len(file.Objects)+len(r.from.work) == 0 {
		return nil
	}
	line := append(bytes.TrimSpace(encode.JSON(file)), '\n')
	_, err := r.target.store(ctx, r.target.nodes[0], bytes.NewReader(line), "put", r.from.Name+".work", fmt.Sprint(len(line)))
	return err
}
