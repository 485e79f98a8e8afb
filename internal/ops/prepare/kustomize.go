package prepare

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/kluster-project/kluster/internal/base/input"
)

// kustomizationAt returns the directory of the kustomization that a path names, or "" if it names none.
func kustomizationAt(path string) string {
	names := konfig.RecognizedKustomizationFileNames()
	if slices.Contains(names, filepath.Base(path)) {
		path = filepath.Dir(path)
	}
	for _, name := range names {
		if isFile(filepath.Join(path, name)) {
			return path
		}
	}
	return ""
}

// readKustomization does what "kubectl kustomize" does. The library takes no context, so a canceled build
// finishes in the background.
func readKustomization(ctx context.Context, dir string) (manifest, error) {
	var m manifest
	built := make(chan error, 1)
	go func() {
		var err error
		m, err = kustomize(dir)
		built <- err
	}()

	select {
	case <-ctx.Done():
		return manifest{}, context.Cause(ctx)
	case err := <-built:
		if err != nil {
			return manifest{}, fmt.Errorf("building kustomization %s: %w", dir, err)
		}
		return m, nil
	}
}

// kustomizing guards the library's OpenAPI schema, which is global.
var kustomizing sync.Mutex

func kustomize(dir string) (manifest, error) {
	kustomizing.Lock()
	defer kustomizing.Unlock()

	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionUnspecified // as in kubectl
	disk := recordingDisk{FileSystem: filesys.MakeFsOnDisk(), read: sets.New[string](), links: map[string]string{}}
	resources, err := krusty.MakeKustomizer(options).Run(disk, dir)
	if err != nil {
		return manifest{}, cmp.Or(disk.refusal(), err)
	}
	text, err := resources.AsYaml()
	if err != nil {
		return manifest{}, err
	}

	objects, err := parseObjects(text, dir)
	isGone := func(file string) bool { return !isFile(file) } // the clone of a remote base
	maps.DeleteFunc(disk.links, func(link, _ string) bool { return isGone(link) && !isDir(link) })
	return manifest{files: slices.DeleteFunc(sets.List(disk.read), isGone), objects: objects, links: disk.links}, err
}

// recordingDisk remembers which files a build has read, and which symlinks it has followed.
type recordingDisk struct {
	filesys.FileSystem
	read  sets.Set[string]
	links map[string]string // see manifest.links
}

func (d recordingDisk) CleanedAbs(path string) (filesys.ConfirmedDir, string, error) {
	if target, err := filepath.EvalSymlinks(path); err == nil && target != path {
		d.links[path] = target
	}
	return d.FileSystem.CleanedAbs(path)
}

func (d recordingDisk) ReadFile(path string) ([]byte, error) {
	d.read.Insert(path)
	return input.ManifestPart.ReadFile(path)
}

// refusal returns the error of a file that is past its limit. The library would call that file missing.
func (d recordingDisk) refusal() error { return input.ManifestPart.Check(sets.List(d.read)) }
