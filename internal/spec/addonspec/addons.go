package addonspec

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"text/template"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	yamlutil "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

// OCILabel is a node label prefix. A node has the label OCILabel+NAME if its pods can use the OCI
// runtime NAME.
const OCILabel = "oci.kluster.dev/"

// Values are the inputs to the manifest templates.
type Values struct {
	// Images maps an image's short name (the last path element of its repository) to its full
	// reference. Templates look images up with {{image "NAME"}}.
	Images map[string]string
	// PodNetwork is true if the cluster uses kluster's built-in pod network.
	PodNetwork bool
	// SelfSignedKubelets is true if the cluster CA did not sign the kubelet serving certificates.
	SelfSignedKubelets bool
	// OCIRuntimes are the OCI runtimes available on at least one node.
	OCIRuntimes []string
	// Cluster is the cluster name. Kubernetes is the cluster's version, such as "v1.36.3". Subnets
	// lists the subnets of the node network.
	Cluster, Kubernetes string
	Subnets             []netip.Prefix
	// PodSubnets and ServiceSubnets each hold one CIDR per IP family.
	PodSubnets, ServiceSubnets []netip.Prefix
}

func (v Values) functions() template.FuncMap {
	return template.FuncMap{
		"image": func(name string) (string, error) {
			if ref := v.Images[name]; ref != "" {
				return ref, nil
			}
			return "", fmt.Errorf("unknown image %q", name)
		},
		"class": func(oci string) (string, error) {
			o, err := cri.GetOCI(oci)
			return o.Class(), err
		},
	}
}

func (v Values) expand(name, text string) ([]byte, error) {
	t, err := template.New(name).Option("missingkey=error").Funcs(v.functions()).Parse(text)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = t.Execute(&out, v)
	return out.Bytes(), err
}

// BuiltIn returns the objects of the built-in add-ons for one installation phase, in apply order.
func (t *Table) BuiltIn(part Part, v Values) ([]*unstructured.Unstructured, error) {
	var out []*unstructured.Unstructured
	for _, a := range t.all {
		if a.BuiltIn != part {
			continue
		}
		objects, err := a.Render(v, nil)
		if err != nil {
			return nil, err
		}
		out = append(out, objects...)
	}
	return out, nil
}

// RuntimeClasses returns the RuntimeClass objects for the named OCI runtimes.
func (t *Table) RuntimeClasses(names []string) ([]*unstructured.Unstructured, error) {
	return t.find("runtime-classes").Render(Values{OCIRuntimes: names}, nil)
}

// Render returns an add-on's Kubernetes objects in apply order. files[i] must hold the contents of
// the manifests that match the pattern a.Files[i].
func (a *Addon) Render(v Values, files [][][]byte) ([]*unstructured.Unstructured, error) {
	if len(files) != len(a.Files) {
		return nil, fmt.Errorf("add-on %s needs %d files, got %d", a.Name, len(a.Files), len(files))
	}
	v.Images = maps.Clone(v.Images) // templates may use only the images that the add-on declares
	maps.DeleteFunc(v.Images, func(name, _ string) bool { return !slices.Contains(a.Images, name) })
	var out []*unstructured.Unstructured
	add := func(name string, text []byte) error {
		objects, err := decode(text)
		if err != nil {
			return fmt.Errorf("add-on %s: %s: %w", a.Name, name, err)
		}
		out = append(out, objects...)
		return nil
	}
	for i, texts := range files {
		for _, text := range texts {
			if err := add(cmp.Or(a.Files[i].URL, a.Files[i].Path), text); err != nil {
				return nil, err
			}
		}
	}
	for _, m := range a.own {
		text, err := v.expand(m.name, m.text)
		if err != nil {
			return nil, fmt.Errorf("add-on %s: %w", a.Name, err)
		}
		if err := add(m.name, text); err != nil {
			return nil, err
		}
	}
	for _, p := range a.Patches {
		if err := p.apply(v, out); err != nil {
			return nil, fmt.Errorf("add-on %s: patching %s %s: %w", a.Name, p.Kind, p.Name, err)
		}
	}
	return out, nil
}

// apply patches the matching objects in place.
func (p Patch) apply(v Values, objects []*unstructured.Unstructured) error {
	text, err := v.expand("patch", p.Patch)
	if err != nil {
		return err
	}
	operations, err := yaml.YAMLToJSON(text)
	if err != nil {
		return err
	}
	patch, err := jsonpatch.DecodePatch(operations)
	if err != nil {
		return err
	}
	found := false
	for _, o := range objects {
		if o.GetKind() != p.Kind || p.Name != "" && o.GetName() != p.Name {
			continue
		}
		found = true
		before, err := o.MarshalJSON()
		if err != nil {
			return err
		}
		after, err := patch.Apply(before)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(after, &o.Object); err != nil {
			return err
		}
	}
	if !found {
		return errors.New("no matching object")
	}
	return nil
}

// decode parses a stream of YAML documents, skipping empty ones.
func decode(text []byte) ([]*unstructured.Unstructured, error) {
	var objects []*unstructured.Unstructured
	for documents := yamlutil.NewYAMLOrJSONDecoder(bytes.NewReader(text), 4096); ; {
		o := &unstructured.Unstructured{}
		err := documents.Decode(&o.Object)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err != nil {
			return nil, err
		}
		if len(o.Object) == 0 {
			continue
		}
		if o.GetKind() == "" || o.GetName() == "" {
			return nil, errors.New("a document has no kind or no metadata.name")
		}
		objects = append(objects, o)
	}
}
