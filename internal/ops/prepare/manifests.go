package prepare

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
)

// manifest is one entry of prepare.manifests.
type manifest struct {
	files   []string // every local file that the entry reads
	objects []object
	// links maps the paths by which a kustomization reaches other paths to their real paths.
	links map[string]string
}

// object is an API object and the file, kustomization or chart that it came from.
type object struct {
	content *unstructured.Unstructured
	source  string
}

func (o object) String() string {
	name := o.content.GetName()
	if o.content.GetNamespace() != "" {
		name = o.content.GetNamespace() + "/" + name
	}
	return fmt.Sprintf("%s %s (from %s)", o.content.GetKind(), name, o.source)
}

// groupKind returns the kind with its API group, such as "Job.batch".
func (o object) groupKind() string { return o.content.GroupVersionKind().GroupKind().String() }

// isDefinition reports whether other objects may need o before they can be created.
func (o object) isDefinition() bool { return o.groupKind() == crdKind || o.groupKind() == "Namespace" }

func readManifests(ctx context.Context, paths []string) (map[string]manifest, error) {
	all := map[string]manifest{}
	for _, path := range paths {
		m, err := readManifest(ctx, path)
		if err != nil {
			return nil, err
		}
		all[path] = m
	}
	return all, nil
}

func readManifest(ctx context.Context, path string) (m manifest, err error) {
	if dir := kustomizationAt(path); dir != "" {
		return readKustomization(ctx, dir)
	}
	if m.files, err = manifestFiles(path); err != nil {
		return m, err
	}
	for _, file := range m.files {
		text, err := input.Manifest.ReadFile(file)
		if err != nil {
			return m, err
		}
		objects, err := parseObjects(text, file)
		if err != nil {
			return m, err
		}
		m.objects = append(m.objects, objects...)
	}
	if len(m.objects) == 0 {
		return m, failure.New(path+" contains no Kubernetes objects",
			failure.Hint("list a manifest, a kustomization, or a directory of .yaml, .yml or .json files; subdirectories are not read"))
	}
	return m, nil
}

// manifestFiles returns the files that "kubectl apply -f path" would read.
func manifestFiles(path string) (files []string, err error) {
	if !isDir(path) {
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		if !entry.IsDir() && slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(entry.Name())) {
			files = append(files, filepath.Join(path, entry.Name()))
		}
	}
	return files, err
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// parseObjects decodes a stream of YAML or JSON documents, and replaces Lists with their items.
func parseObjects(text []byte, source string) (objects []object, err error) {
	decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(text), 4096)
	var add func(runtime.Object) error
	add = func(item runtime.Object) error {
		o := object{item.(*unstructured.Unstructured), source}
		switch {
		case o.content.IsList():
			return o.content.EachListItem(add)
		case o.content.Object == nil, strings.HasSuffix(o.content.GetKind(), "List") && o.content.GetName() == "": // an empty document or list
			return nil
		case o.content.GetAPIVersion() == "" || o.content.GetKind() == "" || o.content.GetName() == "":
			return errors.New("apiVersion, kind and metadata.name are required")
		}
		// The output of "kubectl get" has these fields, and server-side apply rejects them.
		o.content.SetUID("")
		o.content.SetResourceVersion("")
		o.content.SetManagedFields(nil)
		objects = append(objects, o)
		return nil
	}
	for n := 1; ; n++ {
		u, err := decodeNext(decoder)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err == nil {
			err = add(u)
		}
		if err != nil {
			return nil, fmt.Errorf("parsing %s: document %d: %w", source, n, err)
		}
	}
}

// decodeNext decodes the next document via raw JSON. Decoding directly would round large integers.
func decodeNext(decoder *yaml.YAMLOrJSONDecoder) (*unstructured.Unstructured, error) {
	var raw json.RawMessage
	u := &unstructured.Unstructured{}
	if err := decoder.Decode(&raw); err != nil || len(raw) == 0 {
		return u, err
	}
	return u, utiljson.Unmarshal(raw, &u.Object)
}

// objects returns the objects of the manifests at the given paths, in order.
func (r *run) objects(paths []string) []object {
	var all []object
	for _, path := range paths {
		all = append(all, r.manifests[path].objects...)
	}
	return all
}
