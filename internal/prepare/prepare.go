// Package prepare applies a config file's "prepare" section to a cluster: it loads images, installs
// Helm charts, applies manifests, and waits until the objects are ready.
//
// All paths in the section must already be absolute; package clusterconfig resolves them.
package prepare

import (
	"context"
	"path/filepath"
	"slices"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/load"
	"github.com/kluster-project/kluster/internal/load/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// Job holds the validated images, charts and manifests to install into a cluster.
type Job struct {
	env       *cluster.Env
	images    []imagestream.Source
	manifests []manifest
	charts    []v1alpha1.Chart
	helm      string // path of the binary; set only if there are charts
}

// Target is the cluster to prepare.
type Target struct {
	// Nodes are the nodes to load images into. They must include a control plane, to run kubectl.
	Nodes   []provider.Node
	Client  kubernetes.Interface
	Dynamic dynamic.Interface
	// Kubeconfig gives Helm access to the cluster from the host.
	Kubeconfig []byte
}

// NewJob reads the manifests, and checks that the images and Helm are available. It changes
// nothing and needs no cluster. It returns nil if the section is empty.
func NewJob(ctx context.Context, env *cluster.Env, spec v1alpha1.Prepare) (_ *Job, err error) {
	if len(spec.Images)+len(spec.Manifests)+len(spec.Charts) == 0 {
		return nil, nil
	}
	j := &Job{env: env, charts: spec.Charts}
	if j.manifests, err = readManifests(spec.Manifests); err != nil {
		return nil, &cluster.InputError{Err: err}
	}
	if len(spec.Charts) > 0 {
		if j.helm, err = findHelm(); err != nil {
			return nil, err
		}
	}
	for _, source := range imageSources(spec.Images) {
		opened, err := load.Open(ctx, env, source)
		if err != nil {
			return nil, err
		}
		j.images = append(j.images, opened)
	}
	return j, nil
}

// imageSources groups images for loading. Each archive or OCI layout is loaded separately, and all
// images given by name are loaded together.
func imageSources(images []string) (sources []load.Options) {
	var names []string
	for _, image := range images {
		switch {
		case !filepath.IsAbs(image):
			names = append(names, image)
		case isDir(image):
			sources = append(sources, load.Options{Layout: image})
		default:
			sources = append(sources, load.Options{Archive: image})
		}
	}
	if len(names) > 0 {
		sources = append(sources, load.Options{Images: xslices.Distinct(names)})
	}
	return sources
}

// run holds the state of one call to Job.Run.
type run struct {
	*Job
	Target
	step status.Step
}

// Run prepares a cluster, and returns when its objects are ready or ctx is done. The order is:
// images, the manifests' CRDs and Namespaces, charts, and the manifests' other objects. Charts can
// therefore use the manifests' CRDs, and manifests can use the charts' CRDs and webhooks.
//
// Run undoes nothing if it fails, so that the user can inspect the objects.
func (j *Job) Run(ctx context.Context, to Target, step status.Step) error {
	r := &run{Job: j, Target: to, step: step}
	objects, err := r.objects(ctx)
	if err != nil {
		return err
	}
	for _, source := range j.images {
		if err := load.Send(ctx, j.env, to.Nodes, source, false, step); err != nil {
			return err
		}
		load.WarnOfLatest(step, source)
	}
	if err := r.install(ctx, "Applying CRDs and Namespaces", xslices.Filter(objects, object.isDefinition)); err != nil {
		return err
	}
	for _, chart := range j.charts {
		if err := r.substep("Installing chart "+chart.Name, func() error { return r.installChart(ctx, chart) }); err != nil {
			return err
		}
	}
	return r.install(ctx, "Applying manifests", slices.DeleteFunc(objects, object.isDefinition))
}

// install applies all objects and only then waits for them, because they may depend on each other.
func (r *run) install(ctx context.Context, title string, objects []object) error {
	if len(objects) == 0 {
		return nil
	}
	return r.substep(title, func() error {
		if err := r.apply(ctx, objects); err != nil {
			return err
		}
		return r.waitReady(ctx, objects)
	})
}

func (r *run) substep(title string, do func() error) error {
	done := r.step.Start(title, 0)
	err := do()
	done(err)
	return err
}
