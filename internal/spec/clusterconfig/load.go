package clusterconfig

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/input"
)

// Load reads a configuration file, or stdin if path is "-", and resolves it with the flags. The
// error is an *Invalid, even if the file is unreadable.
func Load(path string, stdin io.Reader, f Flags, o Options) (*Cluster, error) {
	name, data, err := ReadFile(path, stdin)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); path != "-" && err == nil && info.Mode().IsRegular() { // a pipe has no directory
		o.fileDir = filepath.Dir(path)
	}
	return Parse(name, data, f, o)
}

// ReadFile returns the display name and content of a file, or of stdin if path is "-". The error is
// an *Invalid.
func ReadFile(path string, stdin io.Reader) (name string, data []byte, err error) {
	name, in := path, stdin
	if path == "-" {
		name = "standard input"
	} else {
		file, err := os.Open(path)
		if err != nil {
			return name, nil, unreadable(path, err)
		}
		defer file.Close()
		in = file
	}
	if data, err = input.Config.Read(in); err != nil {
		return name, nil, unreadable(name, err)
	}
	return name, data, nil
}

func unreadable(name string, err error) error {
	p := &problems{file: name, at: map[string]position{}}
	p.addUnreadable(err)
	return p.err()
}

func (p *problems) addUnreadable(err error) {
	var (
		path    *fs.PathError
		invalid *input.TextError
	)
	switch {
	case errors.Is(err, syscall.EISDIR):
		p.add("", "pass the path of a file", "is a directory, not a configuration file")
	case errors.Is(err, fs.ErrNotExist):
		p.add("", "", "no such file")
	case errors.As(err, &path):
		p.add("", "", "cannot be read: %v", path.Err)
	case errors.As(err, &invalid):
		p.at[""] = position{invalid.Line, 1}
		p.add("", "save the file as UTF-8", "the line is not UTF-8 text")
	default:
		p.add("", "", "%v", err)
	}
}

// Parse resolves the content of a kluster or kind configuration file. Flags override the file, and
// name is used in messages. The error is an *Invalid that lists every problem.
func Parse(name string, data []byte, f Flags, o Options) (*Cluster, error) {
	p := &problems{file: name, at: map[string]position{}}
	root, ok := readRoot(data, p, "start with apiVersion: "+v1alpha1.APIVersion, "keep only one document")
	if !ok {
		return nil, p.err()
	}
	w, ok := decodeRawConfig(root, p)
	if !ok {
		return nil, p.err()
	}
	w.applyFlags(f, p)
	return resolve(w, o, p)
}

// readRoot parses a file that must contain exactly one YAML document. The last two arguments are
// the error hints to show for an empty file and for a file with several documents.
func readRoot(data []byte, p *problems, begin, single string) (*yaml.Node, bool) {
	data, err := input.Config.Read(bytes.NewReader(data))
	if err != nil {
		p.addUnreadable(err)
		return nil, false
	}
	roots, err := p.budget.parseYAML(data)
	var syntax *yamlError
	switch {
	case errors.As(err, &syntax):
		p.at[""] = syntax.at
		p.add("", "", "%s", syntax.message)
	case len(roots) == 0:
		p.add("", begin, "the file is empty")
	case len(roots) > 1:
		p.at[""] = position{roots[1].Line, roots[1].Column}
		p.add("", single, "the file contains %d YAML documents", len(roots))
	case roots[0].Kind != yaml.MappingNode:
		p.at[""] = position{roots[0].Line, roots[0].Column}
		p.add("", begin, "must be a mapping, not a %s", kindName(roots[0]))
	default:
		return roots[0], true
	}
	return nil, false
}

// decodeRawConfig decodes a document according to its apiVersion. It returns false if the apiVersion or
// kind is unknown.
func decodeRawConfig(root *yaml.Node, p *problems) (rawConfig, bool) {
	if !checkType(root, p) {
		return rawConfig{}, false
	}
	if get(root, "apiVersion").Value == kindAPIVersion {
		var k kindCluster
		decode(root, &k, p)
		return fromKind(k, p), true
	}
	w := rawConfig{}
	decode(root, &w.Cluster, p)
	w.patches = filePatches(w.Patches, "patches", p)
	for i, n := range w.Nodes {
		w.nodePatches = append(w.nodePatches, filePatches(n.Patches, item("nodes", i)+".patches", p))
	}
	return w, true
}

// checkType validates apiVersion and kind.
func checkType(root *yaml.Node, p *problems) bool {
	versions := []string{v1alpha1.APIVersion, kindAPIVersion}
	for _, want := range []struct {
		field string
		known []string
	}{{"apiVersion", versions}, {"kind", []string{v1alpha1.Kind}}} {
		n := get(root, want.field)
		if isNull(n) || n.Kind != yaml.ScalarNode {
			p.at[want.field] = position{root.Line, root.Column}
			p.add(want.field, "", "is required and must be %s", alternatives(want.known))
			return false
		}
		p.at[want.field] = position{n.Line, n.Column}
		if !slices.Contains(want.known, n.Value) {
			p.add(want.field, nearest(n.Value, want.known), "must be %s, not %s", alternatives(want.known), quote(n.Value))
			return false
		}
	}
	return true
}
