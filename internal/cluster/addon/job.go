package addon

import (
	"context"
	"fmt"
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster/load"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// Job brings add-ons into a cluster.
type Job struct {
	m     *Manager
	All   []addons.Addon // in the order to install them in
	files [][][][]byte   // of each
	Refs  []string       // whole names of the images that must be brought
	named map[string]string

	images  *build.Archive // nil if none is to be loaded
	release func()

	Nodes  []provider.Node
	Client dynamic.Interface
}

// NewJob picks add-ons by name, with those that they require.
func (m *Manager) NewJob(names []string) (*Job, error) {
	table, err := addons.Load()
	if err != nil {
		return nil, err
	}
	j := &Job{m: m, release: func() {}}
	if j.All, err = table.Pick(names...); err != nil {
		return nil, err
	}
	if j.named, err = build.OnDemandImages(); err != nil {
		return nil, err
	}
	for _, name := range addons.ArtifactsOf(j.All).Images {
		if ref := j.named[name]; ref != "" {
			j.Refs = append(j.Refs, ref)
		}
	}
	return j, nil
}

// ModuleFiles are the files of the add-ons, each once.
func (j *Job) ModuleFiles() []build.ModuleFile {
	return moduleFilesOf(addons.ArtifactsOf(j.All).Files)
}

// Close ends the use of the cache.
func (j *Job) Close() {
	if j != nil {
		j.release()
	}
}

// Prepare gets the manifests, and those images that are to be loaded. Nothing of the
// cluster is touched.
func (j *Job) Prepare(ctx context.Context, refs []string, step status.Step) (err error) {
	if j.release, err = cache.UseCache(ctx, j.m.CacheDir); err != nil {
		j.release = func() {}
		return err
	}
	for _, a := range j.All {
		texts, err := j.m.addonFiles(ctx, a.Files, step)
		if err != nil {
			return fmt.Errorf("manifests of %s: %w", a.Name, err)
		}
		j.files = append(j.files, texts)
	}
	if len(refs) == 0 {
		return nil
	}
	if j.images, err = j.m.addonImages(ctx, refs, step); err != nil {
		return fmt.Errorf("images of add-ons: %w", err)
	}
	for _, img := range j.images.Images() { // a stand-in has another tag
		j.named[nodeimage.ShortName(img.Ref)] = img.Ref
	}
	return nil
}

// render gives the objects of the i-th add-on, which know whose they are.
func (j *Job) render(i int, v addons.Values) ([]*unstructured.Unstructured, error) {
	images := maps.Clone(v.Images)
	if images == nil {
		images = map[string]string{}
	}
	maps.Copy(images, j.named)
	v.Images = images
	objects, err := j.All[i].Render(v, j.files[i])
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		if err := mark(o, j.All[i].Name); err != nil {
			return nil, fmt.Errorf("labelling %s %s: %w", o.GetKind(), o.GetName(), err)
		}
	}
	return objects, nil
}

// mark labels an object, and the pods that it makes, with an add-on's name.
func mark(o *unstructured.Unstructured, name string) error {
	if err := unstructured.SetNestedField(o.Object, name, "metadata", "labels", addonLabel); err != nil {
		return err
	}
	if _, makesPods, err := unstructured.NestedMap(o.Object, "spec", "template", "spec"); !makesPods || err != nil {
		return err
	}
	return unstructured.SetNestedField(o.Object, name, "spec", "template", "metadata", "labels", addonLabel)
}

// Load brings the images to those nodes that lack any.
func (j *Job) Load(ctx context.Context, reporter status.Reporter) error {
	if j.images == nil {
		return nil
	}
	source, err := j.images.Source(ctx)
	if err != nil {
		return err
	}
	return load.New(j.m.Manager).Send(ctx, j.Nodes, source, false, reporter)
}
