package workload

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// This file hands expectations from one command to the next.

// Baseline is what a command expects of the workloads. It is part of stored formats; see package change.
type Baseline struct {
	Workloads []storedWorkload `json:"workloads"`
	// Progress is the last time at which a node or a pod came back, on the nodes' clock.
	Progress time.Time `json:"progress,omitzero"`
}

type storedWorkload struct {
	Ref
	Identity string `json:"identity"`
	expectation
}

// identityOf changes when a workload is created again, or the spec of its pods is edited. It is "" if the
// workload does not exist.
func (s *State) identityOf(ref Ref) string {
	if c, exists := s.controllers[ref]; exists {
		sum := sha256.Sum256(encode.JSON(c.template))
		return string(c.uid) + "/" + hex.EncodeToString(sum[:8])
	}
	if len(s.pods[ref]) == 0 {
		return ""
	}
	pod := s.pods[ref][0]
	if owner := metav1.GetControllerOf(pod); owner != nil {
		return string(owner.UID)
	}
	return string(pod.UID)
}

// inherit replaces the expectations that were measured on a workload that has not recovered.
func (j *judge) inherit(baseline Baseline) {
	j.advance(baseline.Progress)
	for _, old := range baseline.Workloads {
		if identity := j.before.identityOf(old.Ref); identity == "" || identity != old.Identity {
			continue
		}
		e := old.expectation
		if fresh := j.expected[old.Ref]; fresh != nil && !old.isBatch() {
			e.Ready = max(e.Ready, fresh.Ready)
			if fresh.Behavior.isAtLeast(e.Behavior) { // the user may have configured other ports
				e.Behavior = fresh.Behavior
			}
		}
		j.expected[old.Ref] = &e
	}
}

// Baseline returns all expectations. It is empty if the workloads could not be read.
func (c *Check) Baseline() Baseline {
	baseline := Baseline{Workloads: []storedWorkload{}, Progress: c.judge.progress}
	for _, ref := range slices.SortedFunc(maps.Keys(c.judge.expected), compareRefs) {
		w := storedWorkload{ref, c.Before().identityOf(ref), *c.judge.expected[ref]}
		w.Restarted = map[string]time.Time{}
		maps.Copy(w.Restarted, c.judge.expected[ref].Restarted)
		maps.Copy(w.Restarted, c.judge.restarted)
		baseline.Workloads = append(baseline.Workloads, w)
	}
	return baseline
}

// Unconfirmed returns the expectations of the workloads that are broken, have a warning or were not tested.
func (c *Check) Unconfirmed(v *Verdict) Baseline {
	isOpen := map[Ref]bool{}
	for _, r := range v.All {
		if e := c.judge.expected[r.Ref]; e != nil {
			e.WasBroken = r.Status == StatusBroken || (r.WasBroken && !r.isBack())
			isOpen[r.Ref] = e.WasBroken || (r.Status == StatusNotTested && !r.System)
		}
	}
	for _, w := range v.Warnings {
		isOpen[w.Ref] = true
	}

	baseline := c.Baseline()
	baseline.Workloads = slices.DeleteFunc(baseline.Workloads, func(w storedWorkload) bool {
		return !isOpen[w.Ref] || w.Kind == kindJob // a Job does not run again
	})
	return baseline
}
