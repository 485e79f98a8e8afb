package kubeadm

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/limit"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// patches are the parsed patches of the cluster or of one node.
type patches struct {
	merges []mergePatch
	json   []clusterconfig.JSON6902
}

type mergePatch struct {
	kind kind
	body object
}

// parsePatches parses kubeadm patches and rejects unknown kinds.
func parsePatches(p clusterconfig.Patches) (patches, error) {
	out := patches{json: p.KubeadmJSON6902}
	for i, text := range p.Kubeadm {
		for docs := utilyaml.NewYAMLToJSONDecoder(strings.NewReader(text)); ; {
			var body object
			err := docs.Decode(&body)
			if errors.Is(err, io.EOF) {
				break
			}
			if err == nil && body == nil {
				continue // an empty document
			}
			k := kind(str(body, "kind"))
			if err == nil {
				err = checkKind(k)
			}
			if err != nil {
				return patches{}, fmt.Errorf("kubeadm patch %d: %w", i+1, err)
			}
			delete(body, "kind")
			delete(body, "apiVersion")
			out.merges = append(out.merges, mergePatch{k, body})
		}
	}
	for i, j := range p.KubeadmJSON6902 {
		if err := checkKind(kind(j.Kind)); err != nil {
			return patches{}, fmt.Errorf("kubeadm JSON 6902 patch %d: %w", i+1, err)
		}
	}
	return out, nil
}

func checkKind(k kind) error {
	if _, ok := apiVersions[k]; ok {
		return nil
	}
	const known = initKind + ", " + joinKind + ", " + clusterKind + ", " + kubeletKind + ", " + proxyKind
	if k == "" {
		return fmt.Errorf("missing kind: must be one of %s", known)
	}
	return fmt.Errorf("unknown kind %s: must be one of %s", k, known)
}

// apply returns a copy of doc with the patches for kind k applied. Merge patches are applied before
// JSON patches. See renderer.asked for the last argument.
func (p patches) apply(k kind, doc, asked object) (object, error) {
	doc = clone(doc)
	for _, m := range p.merges {
		if m.kind == k {
			merge(doc, clone(m.body))
			keepAsked(doc, m.body, clone(asked))
		}
	}
	for i, j := range p.json {
		if kind(j.Kind) != k {
			continue
		}
		var err error
		if doc, err = applyJSON6902(j, doc); err != nil {
			return nil, fmt.Errorf("applying kubeadm JSON 6902 patch %d to %s: %w", i+1, k, err)
		}
	}
	return doc, nil
}

// merge applies an RFC 7386 merge patch to doc. Unlike the RFC, it merges flag lists by name, so
// that a patch keeps the flags that it does not name.
func merge(doc, patch object) {
	for key, v := range patch {
		if v == nil && !argLists[key] {
			delete(doc, key)
			continue
		}
		if argLists[key] {
			base, ok := argsOf(doc[key])
			over, isArgs := argsOf(v)
			if ok && isArgs {
				doc[key] = argList(without(override(base, over), nulls(v)))
				continue
			}
		}
		if sub, ok := v.(object); ok {
			merge(ensure(doc, key), sub)
			continue
		}
		doc[key] = v
	}
}

// applyJSON6902 applies an RFC 6902 patch (JSON or YAML) to doc and returns the result. A patch for
// v1beta3 or older expects flags to be maps, so flag lists are converted to maps while the patch is
// applied.
func applyJSON6902(p clusterconfig.JSON6902, doc object) (object, error) {
	text, err := yaml.YAMLToJSON([]byte(p.Patch))
	if err != nil {
		return nil, err
	}
	seen := doc
	if usesArgMaps(p) {
		seen = eachArgs(doc, func(_ string, args []arg) any { return argMap(args) })
	}
	b, err := limit.Patch(encoded(seen, json.Marshal), text)
	if err != nil {
		return nil, err
	}
	var out object
	if err := json.Unmarshal(b, &out); err != nil {
		return nil, fmt.Errorf("decoding the patched document: %w", err)
	}
	before := argsIn(doc)
	return eachArgs(out, func(at string, args []arg) any {
		if usesArgMaps(p) {
			args = withRepeated(args, before[at])
		}
		return argList(args)
	}), nil
}

// withRepeated restores the repeated flags that were lost when a flag list was converted to a map.
// It does not restore flags that the patch changed or removed.
func withRepeated(patched, before []arg) []arg {
	var all []arg
	for _, a := range patched {
		if last, had := valueOf(before, a.name); had && last == a.value {
			all = append(all, named(before, a.name)...)
		} else {
			all = append(all, a)
		}
	}
	return all
}

func named(args []arg, name string) []arg {
	return slices.DeleteFunc(slices.Clone(args), func(a arg) bool { return a.name != name })
}

// argsIn returns the flag lists in a document, keyed by path.
func argsIn(doc object) map[string][]arg {
	found := map[string][]arg{}
	eachArgs(doc, func(at string, args []arg) any {
		found[at] = args
		return nil
	})
	return found
}

func usesArgMaps(p clusterconfig.JSON6902) bool {
	return p.Group == "kubeadm.k8s.io" && (p.Version == "v1beta3" || p.Version == "v1beta2")
}

// eachArgs returns a copy of o with each flag list replaced by the result of f.
func eachArgs(o object, f func(path string, args []arg) any) object {
	o = clone(o)
	walkArgs(o, "", f)
	return o
}

func walkArgs(o object, path string, f func(path string, args []arg) any) {
	for key, v := range o {
		if argLists[key] {
			if args, ok := argsOf(v); ok {
				o[key] = f(path+key, args)
			}
			continue
		}
		if sub, ok := v.(object); ok {
			walkArgs(sub, path+key+".", f)
		}
	}
}
