package reset

import (
	"bytes"
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// A restarted pod starts as any new pod does, with empty emptyDir volumes. Its node holds its containers
// until the init containers have run and the saved data is back. This file follows those pods.

// wakeAnnotation is set and removed at once. That makes the kubelet try a held container again, which it
// would otherwise do after ten seconds.
const wakeAnnotation = "kluster.dev/restored"

// seeding holds the restarted pods that get saved data.
type seeding map[types.UID]*seedState

type seedState struct {
	agentapi.Seed
	node              string
	isFilled, isWoken bool
	outcomes          map[string]agentapi.Outcome
}

// begin returns the seeds of those pods that run on a node, and forgets their earlier starts.
func (s seeding) begin(g goal, node string, seen *observation, restarted []*corev1.Pod) []agentapi.Seed {
	var seeds []agentapi.Seed
	for _, pod := range restarted {
		if pod.Spec.NodeName != node {
			continue
		}
		delete(s, pod.UID)
		if seed, exists := g.seedOf(pod, seen.nodes[node]); exists {
			s[pod.UID] = &seedState{Seed: seed, node: node}
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func (s seeding) pods() sets.Set[types.UID] { return sets.KeySet(s) }

// late returns the pods that have started before their data was back. The kubelet's garbage collection can remove
// what holds them.
func (s seeding) late() sets.Set[types.UID] {
	late := sets.New[types.UID]()
	for pod, seed := range s {
		for _, outcome := range seed.outcomes {
			if outcome == agentapi.TooLate {
				late.Insert(pod)
			}
		}
	}
	return late
}

// waitsFor describes a pod that does not have its data yet, or returns "".
func (s seeding) waitsFor() string {
	for _, seed := range s {
		if !seed.isFilled {
			return "Pod " + seed.Namespace + "/" + seed.Name + ": not ready for its emptyDir data"
		}
	}
	return ""
}

// pending returns the seeds of the pods that a node still holds.
func (s seeding) pending(node string) []agentapi.Seed {
	var seeds []agentapi.Seed
	for _, seed := range s {
		if seed.node == node && !seed.isFilled {
			seeds = append(seeds, seed.Seed)
		}
	}
	return seeds
}

// fillSeeds restores the data of the pods that are ready for it.
func (r *reset) fillSeeds(ctx context.Context) error {
	replies, err := r.target.callNodes(ctx, func(n apiservers.Member) agentapi.Request {
		if seeds := r.seeding.pending(n.Name); len(seeds) > 0 {
			return agentapi.Request{agentapi.StepFill.With(seeds)}
		}
		return nil
	})
	for _, reply := range replies {
		for _, filled := range reply.Filled {
			seed := r.seeding[filled.Pod]
			seed.isFilled = true
			seed.outcomes = filled.Outcomes
		}
	}
	return err
}

// abandonSeeds lets the held pods start without their data, so that a failed or interrupted reset does not
// block them for good. The next reset starts them again.
func (r *reset) abandonSeeds(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	return r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
		if seeds := r.seeding.pending(n.Name); len(seeds) > 0 {
			return agentapi.Request{agentapi.StepUnhold.With(seeds)}
		}
		return nil
	})
}

// lookAndSeed updates r.seen, and helps the held pods to start.
func (r *reset) lookAndSeed(ctx context.Context, v view) error {
	if err := r.fillSeeds(ctx); err != nil {
		return err
	}
	seen, err := r.target.look(ctx, v)
	if err != nil {
		return err
	}
	r.seen = seen
	return r.target.write(ctx, r.seeding.wakes(seen))
}

// wakes returns the edits for the filled pods of which a held container does not exist yet.
func (s seeding) wakes(seen *observation) []edit {
	var edits []edit
	for _, seed := range s {
		pod := seen.live[pods+seed.Namespace+"/"+seed.Name]
		if !seed.isFilled || seed.isWoken || pod == nil {
			continue
		}
		seed.isWoken = true
		held := sets.New(seed.Held...)
		for _, c := range seen.nodes[seed.node].Containers {
			if c.Pod == seed.Pod {
				held.Delete(c.Name)
			}
		}
		if len(held) > 0 {
			marked := pod.fields().DeepCopy()
			marked.SetAnnotations(labels.Merge(marked.GetAnnotations(), labels.Set{wakeAnnotation: "true"}))
			edits = append(edits, edit{key: pod.key, value: pod.edited(marked)}, edit{key: pod.key, value: pod.stored})
		}
	}
	return edits
}

// heldEvents returns the edits that delete the kubelet's warnings about held containers.
func heldEvents(live state) []edit {
	var edits []edit
	for _, event := range live.under("events/") {
		if bytes.Contains(event.stored, []byte(agentapi.HeldMessage)) {
			edits = append(edits, edit{key: event.key})
		}
	}
	return edits
}

// emptyDirResults returns what the reset has done with the emptyDir volumes.
func (r *reset) emptyDirResults() []VolumeResult {
	results := r.goal.emptyDirActions(r.seen, r.plan, r.lostEmptyDirs)
	for _, seed := range r.seeding {
		for i, result := range results {
			if outcome, isSeeded := seed.outcomes[result.Path]; isSeeded {
				results[i].Action = r.actionOf(outcome, seed.Pod)
			}
		}
	}
	return results
}

// actionOf counts a volume as stale if it lacks new files of a pod whose changes to objects the reset keeps. The
// saved files may not match those objects, as with a webhook's CA.
func (r *reset) actionOf(outcome agentapi.Outcome, pod types.UID) VolumeAction {
	switch outcome {
	case agentapi.TooLate:
		return VolumeLost
	case agentapi.Stale:
		return VolumeStale
	case agentapi.Replaced:
		saved := r.goal.saved
		kept := xslices.Filter(saved.reported(r.seen.live), func(d difference) bool { return !d.changesOnly(isStatus) })
		if saved.mayWrite(saved.userPod(pod), kept) {
			return VolumeStale
		}
	}
	return VolumeRestored
}
