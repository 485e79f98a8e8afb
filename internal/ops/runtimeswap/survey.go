package runtimeswap

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// survey is what the cluster shows before a swap about what the user's workloads depend on.
type survey struct {
	subjects []subject
	// images describes the images that a node has, if a risk depends on that. It is keyed by fully qualified name.
	images map[string]agentapi.Image
	// loaded names the images that kluster has loaded or preloaded.
	loaded sets.Set[string]
	// nodes is keyed by node name.
	nodes   map[string]agentapi.RuntimeInfo
	removed removals
}

// takeSurvey reads the workloads and the nodes, and sets what is known about each swap.
func takeSurvey(ctx context.Context, c *change.Change, now *workload.State, swaps []*swap) (*survey, error) {
	subjects, err := readSubjects(ctx, c.Client, now)
	if err != nil {
		return nil, err
	}
	v := &survey{subjects: subjects, images: map[string]agentapi.Image{}, nodes: map[string]agentapi.RuntimeInfo{}}

	due := xslices.Filter(swaps, (*swap).isDue)
	running := xslices.Filter(c.Nodes(), cluster.Node.IsRunning)
	if err := v.findLoaded(ctx, running, swaps); err != nil {
		return nil, err
	}

	var names []string
	if slices.ContainsFunc(due, (*swap).dependsOnImages) {
		names = xslices.Distinct(xslices.FlatMap(subjects, func(s subject) []string { return imagesOf(s.pod) }))
	}
	nodes := xslices.Map(swaps, func(s *swap) cluster.Node { return s.node })
	if len(names) > 0 { // any node may be the only one that has an image
		nodes = running
	}
	v.inspectNodes(ctx, c.Env, xslices.Filter(nodes, cluster.Node.IsRunning), names)
	deprecations := xslices.ParallelMap(due, func(s *swap) []Deprecation { return s.readDeprecations(ctx) })
	for i, s := range due {
		s.deprecations = deprecations[i]
	}
	if v.removed, err = readRemovals(ctx, due); err != nil {
		return nil, err
	}

	for _, s := range due {
		s.risks = v.risksOn(s, s.from)
		s.lostSettings = lostSettings(v.nodes[s.node.Name].Settings, s.from, s.to)
	}
	return v, context.Cause(ctx)
}

func (v *survey) findLoaded(ctx context.Context, nodes []cluster.Node, swaps []*swap) (err error) {
	if len(v.subjects) == 0 {
		return nil
	}
	if v.loaded, err = load.Loaded(ctx, nodes); err != nil {
		return err
	}
	for _, s := range swaps {
		for _, image := range slices.Concat(s.installed.Images, s.installed.UserImages) {
			v.loaded.Insert(qualified(image.Ref))
		}
	}
	return nil
}

func (v *survey) inspectNodes(ctx context.Context, env *cluster.Env, nodes []cluster.Node, images []string) {
	request := agentapi.StepInspectRuntime.With(agentapi.InspectRuntime{Images: images})
	infos := xslices.ParallelMap(nodes, func(n cluster.Node) agentapi.RuntimeInfo {
		reply, err := agentclient.Call(ctx, n, request)
		if err != nil && ctx.Err() == nil { // a broken node can still be swapped
			env.Reporter.Note("warning: cannot read the runtime settings and images of %s: %v", n.Name, err)
			reply.Runtime.Images = map[string]agentapi.Image{}
			for _, name := range images {
				reply.Runtime.Images[name] = agentapi.Image{Error: err.Error()}
			}
		}
		return reply.Runtime
	})

	for i, info := range infos {
		v.nodes[nodes[i].Name] = info
		for name, image := range info.Images {
			if known, exists := v.images[name]; !exists || known.Error != "" {
				v.images[name] = image
			}
		}
	}
}

// imagesOf returns the fully qualified names of a pod's images.
func imagesOf(pod *corev1.Pod) []string {
	return xslices.Map(imageUses(pod), func(use imageUse) string { return use.name })
}

type imageUse struct {
	// image is as the pod names it, and name is fully qualified.
	image, name string
	policy      corev1.PullPolicy
}

func imageUses(pod *corev1.Pod) []imageUse {
	var uses []imageUse
	for _, c := range containersOf(pod) {
		uses = append(uses, imageUse{c.Image, qualified(c.Image), c.ImagePullPolicy})
	}
	for _, v := range pod.Spec.Volumes {
		if v.Image != nil {
			uses = append(uses, imageUse{v.Image.Reference, qualified(v.Image.Reference), v.Image.PullPolicy})
		}
	}
	return uses
}

// qualified returns "" for an invalid name, which no node has.
func qualified(image string) string {
	name, _ := imagestream.QualifiedName(image)
	return name
}
