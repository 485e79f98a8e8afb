package clusterconfig

import (
	"maps"
	"slices"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

// patchKinds maps each kubeadm configuration kind to its API group and versions, oldest first.
// Patches are converted to the newest version.
var patchKinds = map[string]patchKind{
	"InitConfiguration":      kubeadmKind,
	"ClusterConfiguration":   kubeadmKind,
	"JoinConfiguration":      kubeadmKind,
	"KubeletConfiguration":   {"kubelet.config.k8s.io", []string{"v1beta1"}},
	"KubeProxyConfiguration": {"kubeproxy.config.k8s.io", []string{"v1alpha1"}},
}

type patchKind struct {
	group    string
	versions []string
}

var kubeadmKind = patchKind{"kubeadm.k8s.io", []string{"v1beta1", "v1beta2", "v1beta3", "v1beta4"}}

func (k patchKind) newest() string { return k.group + "/" + k.versions[len(k.versions)-1] }

// kubePatch is one YAML document of a kubeadm patch.
type kubePatch struct {
	kind string
	// age is the index of the patch's API version in patchKinds; higher means newer. It is -1 for a
	// patch without an API version, which applies to all versions.
	age  int
	node *yaml.Node
}

// readKubePatch validates the kind and apiVersion of a patch.
func readKubePatch(n *yaml.Node, field string, p *problems) (kubePatch, bool) {
	if n.Kind != yaml.MappingNode {
		p.add(field, "", "must be a mapping, not a %s", kindName(n))
		return kubePatch{}, false
	}
	kind := scalar(n, "kind")
	age, ok := patchTarget(kind, scalar(n, "apiVersion"), field, p)
	return kubePatch{kind: kind, age: age, node: n}, ok
}

func patchTarget(kind, apiVersion, field string, p *problems) (age int, ok bool) {
	known, ok := patchKinds[kind]
	if !ok {
		kinds := slices.Sorted(maps.Keys(patchKinds))
		message := "the patch must set kind"
		if kind != "" {
			message = "unknown kind " + quote(kind) + " in the patch"
		}
		p.add(field, nearestOrAll(kind, kinds), "%s", message)
		return 0, false
	}
	if apiVersion == "" {
		return -1, true
	}
	if i := slices.IndexFunc(known.versions, func(v string) bool { return known.group+"/"+v == apiVersion }); i >= 0 {
		return i, true
	}
	p.add(field, "use "+known.newest()+", or omit it", "%s does not support apiVersion %s", kind, quote(apiVersion))
	return 0, false
}

// patchText is the text of a patch and the field it came from.
type patchText struct{ field, text string }

// kubeadmPatches parses merge patches. Each text may contain several documents.
func kubeadmPatches(texts []patchText, p *problems) []string {
	var docs []kubePatch
	for _, t := range texts {
		roots, err := p.budget.parseYAML([]byte(t.text))
		if err != nil {
			p.add(t.field, "", "invalid patch: %v", err)
			continue
		}
		for _, root := range roots {
			if doc, ok := readKubePatch(root, t.field, p); ok && normalize(doc, t.field, p) {
				docs = append(docs, doc)
			}
		}
	}
	if p.budget.checkYAML(position{}) != nil { // skip the expensive encoding
		return nil
	}
	var out []string
	for _, doc := range withoutRepeats(docs) {
		out = append(out, encodeYAML(doc.node))
	}
	return out
}

// filePatches reads the patches of a kluster file.
func filePatches(spec v1alpha1.Patches, field string, p *problems) Patches {
	texts := numbered(spec.Kubeadm, field+".kubeadm")
	for _, typed := range []struct {
		text        v1alpha1.Document
		field, kind string
	}{
		{spec.Kubelet, "kubelet", "KubeletConfiguration"},
		{spec.KubeProxy, "kubeProxy", "KubeProxyConfiguration"},
	} {
		if typed.text != "" {
			at := field + "." + typed.field
			texts = append(texts, patchText{at, typedPatch(string(typed.text), typed.kind, at, p)})
		}
	}

	patches := Patches{Kubeadm: kubeadmPatches(texts, p)}
	patches.Containerd, patches.ContainerdSources = containerdPatches(numbered(spec.Containerd, field+".containerd"), p)
	patches.Docker = dockerPatches(patchText{field + ".docker", string(spec.Docker)}, p)
	patches.CRIO = crioPatches(numbered(spec.CRIO, field+".crio"), p)
	return patches
}

func numbered[S ~string](list []S, field string) []patchText {
	var out []patchText
	for i, s := range list {
		out = append(out, patchText{item(field, i), string(s)})
	}
	return out
}

// typedPatch adds a "kind" key to a patch that lacks one, and returns the patch. For an invalid
// patch, it records a problem and returns "".
func typedPatch(written, kind, field string, p *problems) string {
	root := singleMapping(patchText{field, written}, p)
	if root == nil {
		return ""
	}
	if k := get(root, "kind"); isNull(k) {
		set(root, "kind", text(kind))
	} else if k.Value != kind {
		p.add(field, "", "must be a %s, not a %s", kind, quote(k.Value))
		return ""
	}
	return encodeYAML(root)
}
