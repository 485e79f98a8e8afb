package reset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// A reset cannot restore what a container wrote outside its volumes, or to an emptyDir volume that was not saved.
// This file finds out whether a test has changed such files, and whether a restart has lost them.

// LostFiles describes the files outside volumes that a container had at the checkpoint, and did not
// write again when it restarted.
type LostFiles struct {
	// Pod is "NAMESPACE/NAME".
	Pod       string `json:"pod"`
	Container string `json:"container"`
	// Files holds the first few of Count paths.
	Files []string `json:"files"`
	Count int      `json:"count"`
}

func (l LostFiles) String() string {
	return fmt.Sprintf("pod %s lost files outside its volumes (container %s: %s)", l.Pod, l.Container, listPaths(l.Files, l.Count))
}

func listPaths(first []string, count int) string {
	paths := strings.Join(first, ", ")
	if more := count - len(first); more > 0 {
		paths += fmt.Sprintf(" and %d more", more)
	}
	return paths
}

// podsWithRecordedFiles returns the pods whose files the nodes can compare.
func (g goal) podsWithRecordedFiles(seen *observation) []*corev1.Pod {
	return xslices.Filter(g.saved.userPods(), func(pod *corev1.Pod) bool {
		_, isRecorded := seen.nodes[pod.Spec.NodeName].Proofs[g.id].Pods[pod.UID]
		return isRecorded && !wasCrashing(pod)
	})
}

// podsToCompare returns the pods that keep running only if a test has not changed their files.
func (g goal) podsToCompare(seen *observation, p plan) []*corev1.Pod {
	if p.isUnused || p.policy == RestartNone && !p.isPooled {
		return nil
	}
	restarts := g.extend(p, seen).restarts
	return xslices.Filter(g.podsWithRecordedFiles(seen), func(pod *corev1.Pod) bool {
		return !restarts.Has(keyOf(pod)) && (p.isPooled || g.saved.isApplication(pod))
	})
}

func (r *reset) comparesKeptPods() bool { return len(r.goal.podsToCompare(r.seen, r.plan)) > 0 }

func (r *reset) findChangedPods(ctx context.Context) error {
	changes, err := r.compareFiles(ctx, r.goal.podsToCompare(r.seen, r.plan), func(uids []types.UID) agentapi.CompareFiles {
		return agentapi.CompareFiles{ID: r.goal.id, Kept: uids}
	})
	if err != nil {
		return err
	}
	if err := r.noteChangedFiles(changes); err != nil {
		return err
	}
	return r.look(ctx) // the comparison may have taken seconds
}

// noteChangedFiles makes the changed pods start again. A pool gives up the cluster if one must keep running.
func (r *reset) noteChangedFiles(changes []agentapi.FileChange) error {
	r.plan.changedPods = sets.New[string]()
	for _, change := range changes {
		pod := r.goal.saved.userPod(change.Pod)
		mustKeep := change.AreBusy || r.plan.policy == RestartNone || !r.goal.saved.isApplication(pod)
		switch {
		case !mustKeep:
			r.plan.changedPods.Insert(keyOf(pod))
		case r.plan.isPooled:
			return fmt.Errorf("pod %s has changed files that a reset cannot restore (%s); keep data in a volume",
				nameOf(pod), listPaths(change.Paths, change.Count))
		}
	}
	return nil
}

func (r *reset) checksPods() bool { return r.opt.pooled || len(r.restartedUserPods()) > 0 }

// checkPods looks for what the reset could not restore.
func (r *reset) checkPods(ctx context.Context) error {
	if r.opt.pooled {
		if err := r.checkLikeNew(); err != nil {
			return err
		}
	}

	restarted := xslices.Filter(r.goal.podsWithRecordedFiles(r.seen), func(pod *corev1.Pod) bool {
		return r.plan.restarts.Has(keyOf(pod)) && !belongsToJob(pod) // a Job's pod may have ended by now
	})
	changes, err := r.compareFiles(ctx, restarted, func(uids []types.UID) agentapi.CompareFiles {
		return agentapi.CompareFiles{ID: r.goal.id, Restarted: uids}
	})
	if err != nil {
		return err
	}
	if err := r.noteLostFiles(changes); err != nil {
		return err
	}
	return r.findEmptiedVolumes(ctx)
}

// findEmptiedVolumes covers the emptyDir volumes of which nothing is recorded, as for an older snapshot. One has lost
// data if it has fewer files than before the restart.
func (r *reset) findEmptiedVolumes(ctx context.Context) error {
	unrecorded := xslices.Filter(r.emptyDirResults(), func(v VolumeResult) bool { return v.Action == VolumeUnrecorded })
	if len(unrecorded) == 0 {
		return nil
	}
	now, err := r.target.look(ctx, view{measureVolumes: true})
	if err != nil {
		return err
	}

	for _, v := range unrecorded {
		before, _ := r.first.nodes[v.Node].volume(v.Path)
		after, _ := now.nodes[v.Node].volume(v.Path)
		if after.Files < before.Files {
			r.lostEmptyDirs = append(r.lostEmptyDirs, v.Path)
		}
	}
	return nil
}

// noteLostFiles returns an error if a pool cannot tell what a restart has lost, unless its user requested restarts.
func (r *reset) noteLostFiles(changes []agentapi.FileChange) error {
	for _, change := range changes {
		name := nameOf(r.goal.saved.userPod(change.Pod))
		switch {
		case change.AreHidden && r.plan.isPooled && r.plan.policy != RestartAll:
			return fmt.Errorf("pod %s has restarted, and kluster cannot list its files; to accept that, use --restart-pods", name)
		case change.AreHidden:
			r.result.Unchecked = xslices.Distinct(append(r.result.Unchecked, name))
		case change.Dir != "":
			r.lostEmptyDirs = append(r.lostEmptyDirs, change.Dir)
		default:
			r.result.LostFiles = append(r.result.LostFiles, LostFiles{Pod: name, Container: change.Container, Files: change.Paths, Count: change.Count})
		}
	}
	slices.SortFunc(r.result.LostFiles, func(a, b LostFiles) int { return strings.Compare(a.String(), b.String()) })
	return nil
}

// compareFiles sends a request to each node that has one of the pods.
func (r *reset) compareFiles(ctx context.Context, all []*corev1.Pod, request func([]types.UID) agentapi.CompareFiles) ([]agentapi.FileChange, error) {
	replies, err := r.target.callNodes(ctx, func(n apiservers.Member) agentapi.Request {
		if uids := uidsOn(n.Name, all); len(uids) > 0 {
			return agentapi.Request{agentapi.StepCompareFiles.With(request(uids))}
		}
		return nil
	})
	return xslices.FlatMap(replies, func(reply agentapi.Reply) []agentapi.FileChange { return reply.Files }), err
}
