package clusterconfig

import (
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"
)

// patchScope is what a patch is about.
type patchScope struct {
	kind string
	// age is as in kubePatch.
	age int
	// settings has paths such as "apiServer.extraArgs.v".
	settings []string
}

// repeats reports whether a patch is another one's version for an older kubeadm.
func (s patchScope) repeats(newer patchScope) bool {
	if s.kind != newer.kind || s.age < 0 || s.age >= newer.age {
		return false
	}
	return slices.ContainsFunc(s.settings, func(setting string) bool { return slices.Contains(newer.settings, setting) })
}

// withoutRepeats keeps the newest of the patches that users write once for each API version. A patch of
// other settings stays, whatever its version.
func withoutRepeats[T interface{ scope() patchScope }](patches []T) []T {
	var scopes []patchScope
	for _, patch := range patches {
		scopes = append(scopes, patch.scope())
	}

	var kept []T
	for i, patch := range patches {
		if !slices.ContainsFunc(scopes, scopes[i].repeats) {
			kept = append(kept, patch)
		}
	}
	return kept
}

func (d kubePatch) scope() patchScope {
	isHeader := func(setting string) bool { return setting == ".kind" || setting == ".apiVersion" }
	return patchScope{kind: d.kind, age: d.age, settings: slices.DeleteFunc(settingsIn(d.node, ""), isHeader)}
}

// settingsIn returns the paths of the values under a node. Each flag in a list of arguments is one.
func settingsIn(n *yaml.Node, path string) []string {
	if n.Kind != yaml.MappingNode {
		return []string{path}
	}
	var settings []string
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i].Value, n.Content[i+1]
		if !argLists[key] {
			settings = append(settings, settingsIn(value, path+"."+key)...)
			continue
		}
		for _, flag := range value.Content {
			settings = append(settings, path+"."+key+"."+scalar(flag, "name"))
		}
	}
	return settings
}

// scope has only two levels of each path, because the versions address a flag differently.
func (j jsonPatch) scope() patchScope {
	s := patchScope{kind: j.kind, age: j.age}
	for _, op := range j.ops {
		s.settings = append(s.settings, strings.Join(op.path[:min(len(op.path), 2)], "."))
	}
	return s
}
