package pool

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// This file implements Options.Recreate in the background process, which has no configuration of its own.

// recipe is a resolved configuration, with the fields that its JSON leaves out.
type recipe struct {
	Config clusterconfig.Cluster `json:"config"`
	Asked  v1alpha1.Cluster      `json:"asked"`
	Origin clusterconfig.Origin  `json:"origin,omitempty"`
	// PatchSources holds the ContainerdSources of the cluster under "", and those of each node under its name.
	PatchSources map[string][]string `json:"patchSources,omitempty"`
}

// recipe returns nil unless the request asks for new clusters.
func (q *request) recipe() *recipe {
	if !q.Recreate {
		return nil
	}
	sources := map[string][]string{"": q.Config.Patches.ContainerdSources}
	for _, n := range q.Config.Nodes {
		sources[n.Name] = n.Patches.ContainerdSources
	}
	maps.DeleteFunc(sources, func(_ string, patches []string) bool { return len(patches) == 0 })
	return &recipe{Config: *q.Config, Asked: q.Config.Asked, Origin: q.Config.Origin, PatchSources: sources}
}

func (r recipe) config() *clusterconfig.Cluster {
	r.Config.Asked = r.Asked
	r.Config.Origin = r.Origin
	r.Config.Patches.ContainerdSources = r.PatchSources[""]
	r.Config.Nodes = slices.Clone(r.Config.Nodes)
	for i, n := range r.Config.Nodes {
		r.Config.Nodes[i].Patches.ContainerdSources = r.PatchSources[n.Name]
	}
	return &r.Config
}

// errNoRecipe means that only a lease knows what to create.
var errNoRecipe = errors.New("the configuration is unknown or outdated")

// replace creates a reserved cluster again. If it cannot, the next lease does.
func (m maintainer) replace(ctx context.Context, r record) record {
	err := m.saveAndCreate(ctx, &r)
	switch {
	case err == nil:
		r.Clean, r.Lease = r.Complete, ""
	case errors.Is(err, errNoRecipe):
		r.Deferred = true
	case ctx.Err() == nil:
		r.Complete, r.Problem = false, fmt.Sprintf("%.*s", maxProblem, err)
	}
	return r.freed(Idle)
}

func (m maintainer) saveAndCreate(ctx context.Context, r *record) error {
	if err := m.savePendingEvidence(ctx, *r, ""); err != nil {
		return err
	}
	recipe := m.files.of(*r).Recipe
	if recipe == nil { // the last lease was another client's
		return errNoRecipe
	}
	q, err := m.newRequest(ctx, Options{Config: recipe.config(), Origin: r.Origin, Wait: r.Timeout})
	if err != nil || q.key.content != r.Key { // a CI job may have removed its files by now
		return errNoRecipe
	}
	found, err := m.presenceOf(ctx, *r)
	if err != nil {
		return err
	}
	if found != owned {
		return errors.New("it was deleted")
	}
	return q.recreate(ctx, r)
}
