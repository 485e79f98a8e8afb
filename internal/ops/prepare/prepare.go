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
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// Job holds the validated images, charts and manifests to install into a cluster.
type Job struct {
	env       *cluster.Env
	spec      v1alpha1.Prepare
	images    []imagestream.Source
	toPull    []string            // images that PullImages opens
	manifests map[string]manifest // by path
	helm      string              // path of the binary; set only if there are charts
	history   history
}

// Target is the cluster to prepare.
type Target struct {
	// Nodes are the nodes to load images into. They must include a control plane, to run kubectl.
	Nodes   []cluster.Node
	Client  kubernetes.Interface
	Dynamic dynamic.Interface
	// Kubeconfig gives Helm access to the cluster from the host.
	Kubeconfig []byte
}

// NewJob reads the manifests, and checks that the images and Helm are available. It changes
// nothing and needs no cluster. It returns nil if the section is empty.
func NewJob(ctx context.Context, env *cluster.Env, spec v1alpha1.Prepare) (_ *Job, err error) {
	if len(spec.Images)+len(spec.Steps)+len(spec.Manifests)+len(spec.Charts)+len(spec.Wait) == 0 {
		return nil, nil
	}
	j := &Job{env: env, spec: spec}
	if j.manifests, err = readManifests(ctx, allManifests(spec)); err != nil {
		return nil, &cluster.InputError{Err: err}
	}
	if len(allCharts(spec)) > 0 {
		if j.helm, err = findHelm(); err != nil {
			return nil, err
		}
	}
	for _, source := range ImageSources(spec.Images) {
		if spec.Pull != nil && len(source.Images) > 0 {
			j.toPull = source.Images
			continue
		}
		opened, err := load.Open(ctx, env, source)
		if err != nil {
			return nil, err
		}
		j.images = append(j.images, opened)
	}
	return j, nil
}

// PullImages pulls the missing images if the section asks for that. Call it before Run.
func (j *Job) PullImages(ctx context.Context) error {
	if len(j.toPull) == 0 {
		return nil
	}
	opened, err := load.Open(ctx, j.env, load.Options{Images: j.toPull, Pull: true})
	if err != nil {
		return err
	}
	j.images = append(j.images, opened)
	return nil
}

// InstallsObjects reports whether the job does more than load images.
func (j *Job) InstallsObjects() bool { return len(j.manifests)+len(allCharts(j.spec)) > 0 }

func allManifests(spec v1alpha1.Prepare) []string {
	inSteps := xslices.Map(spec.Steps, func(s v1alpha1.PrepareStep) string { return s.Manifest })
	return xslices.Distinct(append(inSteps, spec.Manifests...))
}

func allCharts(spec v1alpha1.Prepare) []v1alpha1.Chart {
	var charts []v1alpha1.Chart
	for _, s := range spec.Steps {
		if s.Chart != nil {
			charts = append(charts, *s.Chart)
		}
	}
	return append(charts, spec.Charts...)
}

// ImageSources groups images for loading. Each archive or OCI layout is loaded separately, and all
// images given by name are loaded together.
func ImageSources(images []string) (sources []load.Options) {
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
	// installed holds the objects of the manifests, and of the charts that are waited for.
	installed []object
}

func (r *run) controlPlane() cluster.Node {
	return r.Nodes[slices.IndexFunc(r.Nodes, cluster.Node.IsControlPlane)]
}

// Run prepares a cluster, and returns when its objects are ready or ctx is done. docs/prepare.md has
// the order. Run undoes nothing if it fails, so that the user can inspect the objects.
func (j *Job) Run(ctx context.Context, to Target, step status.Step) error {
	r := &run{Job: j, Target: to, step: step}
	for _, source := range j.images {
		if err := load.Send(ctx, j.env, to.Nodes, source, false, step); err != nil {
			return err
		}
		load.WarnOfLatest(step, source)
	}
	stopWatching, err := j.history.watch(ctx, to.Dynamic)
	if err != nil {
		return err
	}
	defer stopWatching()

	for _, s := range j.spec.Steps {
		if err := r.runStep(ctx, s); err != nil {
			return err
		}
	}
	if err := r.installAll(ctx, j.spec.Manifests, j.spec.Charts); err != nil {
		return err
	}
	if err := r.waitForAll(ctx, j.spec.Wait); err != nil {
		return err
	}
	// Custom resources come last, because their operator may be installed after them.
	return r.waitCustomResources(ctx)
}

func (r *run) runStep(ctx context.Context, s v1alpha1.PrepareStep) error {
	switch {
	case s.Chart != nil:
		return r.installAll(ctx, nil, []v1alpha1.Chart{*s.Chart})
	case s.Wait != nil:
		return r.waitFor(ctx, *s.Wait)
	}
	return r.installAll(ctx, []string{s.Manifest}, nil)
}

// installAll installs the manifests' CRDs and Namespaces, the charts, and the manifests' other
// objects. Charts can therefore use the manifests' CRDs, and manifests can use the charts' CRDs and
// webhooks.
func (r *run) installAll(ctx context.Context, manifests []string, charts []v1alpha1.Chart) error {
	objects := r.objects(manifests)
	if err := r.install(ctx, "Applying CRDs and Namespaces", xslices.Filter(objects, object.isDefinition)); err != nil {
		return err
	}
	for _, chart := range charts {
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
	r.installed = append(r.installed, objects...)
	return r.substep(title, func() error {
		if err := r.apply(ctx, objects); err != nil {
			return err
		}
		return r.waitReady(ctx, objects, r.stateOf)
	})
}

func (r *run) substep(title string, do func() error) error {
	done := r.step.Start(title, 0)
	err := do()
	done(err)
	return err
}
