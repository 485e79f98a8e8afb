package workload

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// This file hands the expectations that one swap or upgrade did not confirm to the next. They are stored in
// a file on each control plane node, which resets, diffs and snapshots do not see, just like its runtime.

const (
	storedFile    = "/var/lib/kubelet/kluster/workloads.json"
	storedVersion = 1
	storeTimeout  = 10 * time.Second
)

// stored is the content of storedFile. docs/formats.md describes it.
type stored struct {
	Version   int              `json:"version"`
	Written   time.Time        `json:"written"`
	Workloads []storedWorkload `json:"workloads"`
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

func (c *Check) controlPlanes(ctx context.Context) ([]provider.Node, error) {
	machines, err := cluster.Machines(ctx, c.env.Provider, c.opt.Cluster)
	return xslices.Filter(xslices.Filter(machines, cluster.IsControlPlane), cluster.IsRunning), err
}

// readStored returns the newest copy, because a node may have been down or added since.
func (c *Check) readStored(ctx context.Context) []storedWorkload {
	nodes, _ := c.controlPlanes(ctx) // the command itself fails without them
	var newest stored
	for _, found := range xslices.ParallelMap(nodes, func(n provider.Node) stored {
		found, _ := innode.ReadJSON[stored](ctx, c.env.Provider, n, storedFile, "the expected workloads") // most nodes have none
		return found
	}) {
		if found.Version == storedVersion && found.Written.After(newest.Written) {
			newest = found
		}
	}
	return newest.Workloads
}

// inherit replaces the expectations that were measured on a workload that has not recovered.
func (j *judge) inherit(all []storedWorkload) {
	for _, old := range all {
		if identity := j.before.identityOf(old.Ref); identity == "" || identity != old.Identity {
			continue
		}
		e := old.expectation
		e.isInherited = true
		if fresh := j.expected[old.Ref]; fresh != nil && !old.isBatch() {
			e.Ready = max(e.Ready, fresh.Ready)
			if fresh.Behavior.isAtLeast(e.Behavior) { // the user may have configured other ports
				e.Behavior = fresh.Behavior
			}
		}
		j.expected[old.Ref] = &e
	}
}

// store saves the expectations that keep selects. A failure costs only the next verdict its memory.
func (c *Check) store(ctx context.Context, keep func(Ref) bool) {
	content := stored{Version: storedVersion, Written: c.now(), Workloads: []storedWorkload{}}
	for _, ref := range slices.SortedFunc(maps.Keys(c.judge.expected), compareRefs) {
		if ref.Kind != kindJob && keep(ref) { // a Job does not run again
			w := storedWorkload{ref, c.judge.before.identityOf(ref), *c.judge.expected[ref]}
			w.Restarted = map[string]time.Time{}
			maps.Copy(w.Restarted, c.judge.expected[ref].Restarted)
			maps.Copy(w.Restarted, c.judge.restarted)
			content.Workloads = append(content.Workloads, w)
		}
	}
	if len(content.Workloads) == 0 && !c.hasStored {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	nodes, err := c.controlPlanes(ctx)
	if err == nil {
		file := nodespec.File{Path: storedFile, Mode: 0o600, Data: encode.JSON(content)}
		err = xslices.Parallel(ctx, nodes, func(ctx context.Context, n provider.Node) error {
			return innode.PutFiles(ctx, c.env.Provider, n, file)
		})
	}
	if err != nil {
		c.env.Reporter.Note("warning: cannot record the state of the workloads for the next swap or upgrade: %v", err)
	}
}
