package reset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// A reset cannot restore what a container wrote outside its volumes. It reports the loss of such files,
// and a pool gives up the cluster.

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

func (l LostFiles) String() string { return l.describe("lost") }

func (l LostFiles) describe(verb string) string {
	paths := strings.Join(l.Files, ", ")
	if more := l.Count - len(l.Files); more > 0 {
		paths += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("pod %s %s files outside its volumes (container %s: %s); keep data in a volume, such as an emptyDir",
		l.Pod, verb, l.Container, paths)
}

// filesToCompare returns the request for a node, or nil. Only a pool must know what a test has written
// to pods that keep running.
func (g goal) filesToCompare(node string, seen *observation, p plan) *agentapi.CompareFiles {
	request := &agentapi.CompareFiles{ID: g.id}
	for _, pod := range g.saved.userPods() {
		_, isRecorded := seen.nodes[node].Proofs[g.id].Pods[pod.UID]
		switch {
		case !isRecorded || pod.Spec.NodeName != node || wasCrashing(pod):
		case p.restarts.Has(keyOf(pod)):
			request.Restarted = append(request.Restarted, pod.UID)
		case p.isPooled && !p.isUnused:
			request.Kept = append(request.Kept, pod.UID)
		}
	}
	if len(request.Restarted)+len(request.Kept) == 0 {
		return nil
	}
	return request
}

func (r *reset) checksPods() bool { return r.opt.pooled || len(r.restartedUserPods()) > 0 }

// checkPods looks for what the reset could not restore.
func (r *reset) checkPods(ctx context.Context) error {
	if r.opt.pooled {
		if err := r.checkLikeNew(); err != nil {
			return err
		}
	}
	return r.compareFiles(ctx)
}

func (r *reset) compareFiles(ctx context.Context) error {
	replies, err := r.target.callNodes(ctx, func(n apiservers.Member) agentapi.Request {
		compare := r.goal.filesToCompare(n.Name, r.seen, r.plan)
		if compare == nil {
			return nil
		}
		return agentapi.Request{agentapi.StepCompareFiles.With(*compare)}
	})
	if err != nil {
		return err
	}
	return r.noteFiles(xslices.FlatMap(replies, func(reply agentapi.Reply) []agentapi.FileChange { return reply.Files }))
}

// noteFiles puts the lost files into the result. In a pool, any difference is an error.
func (r *reset) noteFiles(changes []agentapi.FileChange) error {
	for _, change := range changes {
		pod, _ := xslices.Find(r.goal.saved.userPods(), func(pod *corev1.Pod) bool { return pod.UID == change.Pod })
		files := LostFiles{Pod: nameOf(pod), Container: change.Container, Files: change.Paths, Count: change.Count}
		if !r.plan.restarts.Has(keyOf(pod)) {
			return errors.New(files.describe("has changed"))
		}
		if r.plan.isPooled {
			return errors.New(files.String())
		}
		r.result.LostFiles = append(r.result.LostFiles, files)
	}
	slices.SortFunc(r.result.LostFiles, func(a, b LostFiles) int { return strings.Compare(a.String(), b.String()) })
	return nil
}
