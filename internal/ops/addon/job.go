package addon

import (
	"context"
	"fmt"
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Job installs a set of add-ons into a cluster.
type Job struct {
	env   *cluster.Env
	All   []addonspec.Addon // in install order
	files [][][][]byte      // manifests, indexed like All
	Refs  []string          // full references of the images to load
	named map[string]string

	images  *build.Archive // nil if no images need loading
	release func()

	Nodes  []cluster.Node
	Client dynamic.Interface
}

// NewJob returns a job for the named add-ons and their dependencies.
func NewJob(env *cluster.Env, names []string) (*Job, error) {
	table, err := addonspec.Load()
	if err != nil {
		return nil, err
	}
	j := &Job{env: env, release: func() {}}
	if j.All, err = table.Pick(names...); err != nil {
		return nil, err
	}
	if j.named, err = build.OnDemandImages(); err != nil {
		return nil, err
	}
	for _, name := range addonspec.ArtifactsOf(j.All).Images {
		if ref := j.named[name]; ref != "" {
			j.Refs = append(j.Refs, ref)
		}
	}
	return j, nil
}

// ModuleFiles returns the add-ons' manifest files, without duplicates.
func (j *Job) ModuleFiles() []build.ModuleFile {
	return moduleFilesOf(addonspec.ArtifactsOf(j.All).Files)
}

func moduleFilesOf(files []addonspec.File) []build.ModuleFile {
	var out []build.ModuleFile
	for _, f := range files {
		out = append(out, build.ModuleFile(f))
	}
	return out
}

// Close releases the job's lock on the build cache.
func (j *Job) Close() {
	if j != nil {
		j.release()
	}
}

// Prepare fetches the add-ons' manifests and the given images. It does not modify the cluster.
func (j *Job) Prepare(ctx context.Context, refs []string, step status.Step) error {
	release, err := cache.UseCache(ctx, j.env.CacheDir)
	if err != nil {
		return err
	}
	j.release = release
	if len(j.All) == 0 {
		return nil
	}
	opts, err := nodeimages.BuildOptions(ctx, j.env, step)
	if err != nil {
		return err
	}
	for _, a := range j.All {
		texts, err := build.ModuleFiles(ctx, moduleFilesOf(a.Files), opts)
		if err != nil {
			return fmt.Errorf("fetching manifests for %s: %w", a.Name, err)
		}
		j.files = append(j.files, texts)
	}
	if len(refs) == 0 {
		return nil
	}
	if j.images, err = build.OnDemand(ctx, refs, opts); err != nil {
		return fmt.Errorf("preparing add-on images: %w", err)
	}
	for _, img := range j.images.Images() { // the actual tag may differ from the requested one
		j.named[nodeimage.ShortName(img.Ref)] = img.Ref
	}
	return nil
}

// render returns the objects of the i-th add-on, labeled with its name.
func (j *Job) render(i int, v addonspec.Values) ([]*unstructured.Unstructured, error) {
	images := map[string]string{}
	maps.Copy(images, v.Images)
	maps.Copy(images, j.named)
	v.Images = images
	objects, err := j.All[i].Render(v, j.files[i])
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		if err := setAddonLabel(o, j.All[i].Name); err != nil {
			return nil, fmt.Errorf("labeling %s %s: %w", o.GetKind(), o.GetName(), err)
		}
	}
	return objects, nil
}

// setAddonLabel labels an object and its pod template with the add-on's name.
func setAddonLabel(o *unstructured.Unstructured, name string) error {
	if err := unstructured.SetNestedField(o.Object, name, "metadata", "labels", Label); err != nil {
		return err
	}
	if _, hasPodTemplate, err := unstructured.NestedMap(o.Object, "spec", "template", "spec"); !hasPodTemplate || err != nil {
		return err
	}
	return unstructured.SetNestedField(o.Object, name, "spec", "template", "metadata", "labels", Label)
}

// Load loads the prepared images into j.Nodes.
func (j *Job) Load(ctx context.Context, reporter status.Reporter) error {
	if j.images == nil {
		return nil
	}
	source, err := j.images.Source(ctx)
	if err != nil {
		return err
	}
	return load.Send(ctx, j.env, j.Nodes, source, false, reporter)
}
