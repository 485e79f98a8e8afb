package prepare

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

var (
	kustomizationNames = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}
	// notLocal matches kustomization entries that are URLs or inline YAML rather than local paths.
	notLocal = regexp.MustCompile(`://|^git@|^github\.com[/:]|\n|^\{`)
)

// kustomizationIn returns the kustomization file of a directory, or "" if it has none.
func kustomizationIn(dir string) string {
	for _, name := range kustomizationNames {
		if file := filepath.Join(dir, name); isFile(file) {
			return file
		}
	}
	return ""
}

// readKustomization lists the files to copy to the node that builds a kustomization. Copying their
// common parent directory instead could mean copying a whole repository.
func readKustomization(dir string) (manifest, error) {
	dir, err := filepath.EvalSymlinks(dir) // kustomize resolves ".." from the real directory
	if err != nil {
		return manifest{}, err
	}
	files := references{Set: sets.New[string](), links: map[string]string{}}
	err = files.addKustomization(dir)
	return manifest{kustomization: dir, files: sets.List(files.Set), links: files.links}, err
}

// references collects the files that kustomizations refer to.
type references struct {
	sets.Set[string]
	links map[string]string // see manifest.links
}

func (r references) addKustomization(dir string) error {
	file := kustomizationIn(dir)
	if file == "" {
		return fmt.Errorf("%s has no kustomization.yaml", dir)
	}
	if r.Has(file) {
		return nil
	}
	return r.addDocuments(dir, file, func(doc map[string]any) error {
		for _, field := range []string{"resources", "bases", "components", "generators", "transformers", "validators"} {
			entries, _ := doc[field].([]any)
			for _, entry := range entries {
				if err := r.addEntry(dir, field, fmt.Sprint(entry)); err != nil {
					return fmt.Errorf("%s: %w", field, err)
				}
			}
		}
		return nil
	})
}

// addEntry adds the files needed by one entry of a kustomization field such as "resources".
func (r references) addEntry(dir, field, entry string) error {
	switch path := filepath.Join(dir, entry); {
	case notLocal.MatchString(entry):
		return nil
	case isDir(path):
		target, err := filepath.EvalSymlinks(path) // kustomize resolves ".." from the real directory
		if err != nil {
			return err
		}
		if target != path {
			r.links[path] = target
		}
		return r.addKustomization(target)
	case !isFile(path):
		return fmt.Errorf("%s does not exist", path)
	case field == "generators" || field == "transformers": // their configuration can name more files
		return r.addDocuments(dir, path, func(map[string]any) error { return nil })
	default:
		r.Insert(path)
		return nil
	}
}

// addDocuments adds a YAML file and the files in dir that it refers to. It calls visit for each
// YAML document.
func (r references) addDocuments(dir, file string, visit func(map[string]any) error) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	r.Insert(file)
	for decoder := yaml.NewYAMLToJSONDecoder(bytes.NewReader(text)); ; {
		var doc map[string]any
		if err = decoder.Decode(&doc); errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			r.addNamed(dir, doc)
			err = visit(doc)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
}

// addNamed searches value for strings of the form PATH or KEY=PATH and adds the files under dir
// that they refer to. This covers patches, generators and replacements in any kustomize version.
func (r references) addNamed(dir string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for _, v := range value {
			r.addNamed(dir, v)
		}
	case []any:
		for _, v := range value {
			r.addNamed(dir, v)
		}
	case string:
		for _, name := range []string{value, value[strings.Index(value, "=")+1:]} {
			if path := filepath.Join(dir, name); filepath.IsLocal(name) && isFile(path) {
				r.Insert(path)
			}
		}
	}
}

//go:embed kustomize.sh
var kustomizeScript string

// kustomize builds a kustomization with the node's kubectl. If that fails, it tries the host's,
// which can also use git and the user's credentials.
func (r *run) kustomize(ctx context.Context, m manifest) ([]object, error) {
	objects, err := r.kustomizeInNode(ctx, m)
	command := hostKustomize()
	if err == nil || command == nil || ctx.Err() != nil {
		return objects, err
	}
	return kustomizeOnHost(ctx, command, m.kustomization)
}

// hostKustomize returns the command that builds kustomizations on the host, or nil if there is none.
func hostKustomize() []string {
	for _, command := range [][]string{{"kubectl", "kustomize"}, {"kustomize", "build"}} {
		if _, err := exec.LookPath(command[0]); err == nil {
			return command
		}
	}
	return nil
}

func kustomizeOnHost(ctx context.Context, command []string, dir string) ([]object, error) {
	out, err := outputOf(command[0], exec.CommandContext(ctx, command[0], command[1], dir))
	if err != nil {
		return nil, err
	}
	return parseObjects(out, dir)
}

// kustomizeInNode copies a kustomization's files to a node and runs "kubectl kustomize" there. It
// keeps the directory structure and its links, so that references such as ../base still work.
func (r *run) kustomizeInNode(ctx context.Context, m manifest) ([]object, error) {
	var files []nodespec.File
	for _, file := range m.files {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		files = append(files, nodespec.File{Path: nodePath(file), Mode: 0o600, Data: data})
	}
	archive, err := innode.TarOf(files, time.Unix(0, 0))
	if err != nil {
		return nil, err
	}
	args := []string{nodePath(m.kustomization)}
	for _, link := range slices.Sorted(maps.Keys(m.links)) {
		args = append(args, nodePath(link), nodePath(m.links[link]))
	}
	var out bytes.Buffer
	cmd := provider.Command{Args: args, Stdin: archive, Stdout: &out}
	if err := innode.Script(ctx, r.env.Provider, r.controlPlane().ID, kustomizeScript, cmd); err != nil {
		return nil, err
	}
	return parseObjects(out.Bytes(), m.kustomization)
}

// nodePath converts an absolute host path to a Linux path.
func nodePath(path string) string { return filepath.ToSlash(path[len(filepath.VolumeName(path)):]) }

func (r *run) controlPlane() provider.Node {
	return r.Nodes[slices.IndexFunc(r.Nodes, cluster.IsControlPlane)]
}
