package clusterconfig

import (
	"cmp"
	"slices"
	"strconv"

	yaml "go.yaml.in/yaml/v4"
)

// kindJSON6902 is a JSON patch for kubeadm's configuration in a kind file.
type kindJSON6902 struct {
	Group   string `json:"group"`
	Version string `json:"version"`
	Kind    string `json:"kind"`
	Patch   string `json:"patch"`
	// Name and Namespace appear in old kind files and are ignored.
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
}

// jsonPatch is a parsed kindJSON6902.
type jsonPatch struct {
	field, kind string
	age         int
	ops         []operation
}

// kubeadmJSONPatches parses JSON patches. A patch's version determines the form of extraArgs: a map
// for "v1beta3" (as in "/apiServer/extraArgs/v"), and a list for "v1beta4".
func kubeadmJSONPatches(specs []kindJSON6902, field string, p *problems) []JSON6902 {
	var patches []jsonPatch
	for i, spec := range specs {
		if j, ok := readJSONPatch(spec, item(field, i), p); ok {
			patches = append(patches, j)
		}
	}
	var out []JSON6902
	for _, j := range withoutRepeats(patches) {
		text, err := encodeOperations(j.ops)
		if err != nil {
			p.add(j.field+".patch", "", "invalid patch: %v", err)
			continue
		}
		out = append(out, JSON6902{Group: patchKinds[j.kind].group, Version: j.version(), Kind: j.kind, Patch: text})
	}
	return out
}

func readJSONPatch(spec kindJSON6902, field string, p *problems) (jsonPatch, bool) {
	apiVersion := ""
	if spec.Version != "" {
		apiVersion = cmp.Or(spec.Group, patchKinds[spec.Kind].group) + "/" + spec.Version
	}
	age, ok := patchTarget(spec.Kind, apiVersion, field, p)
	if !ok {
		return jsonPatch{}, false
	}
	ops, ok := readOperations(patchText{field + ".patch", spec.Patch}, p)
	return jsonPatch{field, spec.Kind, age, ops}, ok
}

// version returns the API version in which to apply the patch, normally the newest. It is v1beta3
// for patches that declare v1beta3 or older, and for unversioned ones that use extraArgs as a map.
func (j jsonPatch) version() string {
	known := patchKinds[j.kind].versions
	newest := len(known) - 1
	if newest > 0 && (j.age >= 0 && j.age < newest || j.age < 0 && slices.ContainsFunc(j.ops, mapsArgs)) {
		newest--
	}
	return known[newest]
}

// mapsArgs reports whether an operation treats extraArgs as a map, either in its path or in its
// value.
func mapsArgs(op operation) bool {
	for i, part := range op.path {
		if !argLists[part] {
			continue
		}
		if i+1 == len(op.path) {
			return op.value != nil && op.value.Kind == yaml.MappingNode
		}
		_, err := strconv.Atoi(op.path[i+1])
		return err != nil && op.path[i+1] != "-"
	}
	return op.value != nil && containsArgMap(op.value)
}

func containsArgMap(n *yaml.Node) bool {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i].Value, n.Content[i+1]
		if argLists[key] && value.Kind == yaml.MappingNode || containsArgMap(value) {
			return true
		}
	}
	return false
}
