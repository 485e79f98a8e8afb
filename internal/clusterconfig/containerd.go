package clusterconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
)

// Version 2 of containerd's configuration, which kind uses, has a single CRI plugin. Version 3
// splits it into three.
const (
	criV2      = "io.containerd.grpc.v1.cri"
	criImages  = "io.containerd.cri.v1.images"
	criRuntime = "io.containerd.cri.v1.runtime"
)

// criMove maps a CRI setting from its path in containerd's version 2 configuration to its path in
// version 3. "*" matches any key. Unlisted settings move to the runtime plugin under the same name.
type criMove struct{ from, plugin, to string }

var criMoves = []criMove{
	{"sandbox_image", criImages, "pinned_images/sandbox"},
	{"registry", criImages, "registry"},
	{"image_decryption", criImages, "image_decryption"},
	{"max_concurrent_downloads", criImages, "max_concurrent_downloads"},
	{"image_pull_progress_timeout", criImages, "image_pull_progress_timeout"},
	{"image_pull_with_sync_fs", criImages, "image_pull_with_sync_fs"},
	{"stats_collect_period", criImages, "stats_collect_period"},
	{"containerd/snapshotter", criImages, "snapshotter"},
	{"containerd/disable_snapshot_annotations", criImages, "disable_snapshot_annotations"},
	{"containerd/discard_unpacked_layers", criImages, "discard_unpacked_layers"},
	{"containerd/runtimes/*/sandbox_mode", criRuntime, "containerd/runtimes/*/sandboxer"},
	{"cni/bin_dir", criRuntime, "cni/bin_dirs"},
	{"disable_tcp_service", criV2, "disable_tcp_service"},
	{"stream_server_address", criV2, "stream_server_address"},
	{"stream_server_port", criV2, "stream_server_port"},
	{"stream_idle_timeout", criV2, "stream_idle_timeout"},
	{"enable_tls_streaming", criV2, "enable_tls_streaming"},
	{"x509_key_pair_streaming", criV2, "x509_key_pair_streaming"},
}

// movePath converts the path of a CRI setting from containerd config version 2 to version 3. The
// result is relative to "plugins".
func movePath(path []string) []string {
	for _, m := range criMoves {
		from := strings.Split(m.from, "/")
		if len(path) < len(from) || !slices.EqualFunc(from, path[:len(from)], func(f, s string) bool { return f == "*" || f == s }) {
			continue
		}
		to := strings.Split(m.to, "/")
		for i := range to {
			if to[i] == "*" {
				to[i] = path[i]
			}
		}
		return append(append([]string{m.plugin}, to...), path[len(from):]...)
	}
	return append([]string{criRuntime}, path...)
}

type table = map[string]any

// tomlPatch is a patch for containerd's configuration. version is 0 if the patch does not set one.
type tomlPatch struct {
	version int64
	text    string
}

// containerdPatches validates TOML patches and converts them to containerd config version 3. If
// patches declare different config versions, the older ones are dropped, as in kind. Patches
// without a version are always kept.
func containerdPatches(texts []patchText, p *problems) []string {
	var list []tomlPatch
	newest := int64(0)
	for _, t := range texts {
		patch, err := readTOMLPatch(t, p)
		if err != nil {
			p.add(t.field, "", "%v", err)
		}
		list, newest = append(list, patch), max(newest, patch.version)
	}
	var out []string
	for _, patch := range list {
		if patch.text != "" && (patch.version == 0 || patch.version == newest) {
			out = append(out, patch.text)
		}
	}
	return out
}

// parseTOML parses a patch within the size limits.
func parseTOML(text string, p *problems) (table, error) {
	if err := p.budget.checkTOMLText(text); err != nil {
		return nil, err
	}
	var doc table
	if err := toml.Unmarshal([]byte(text), &doc); err != nil {
		if at, ok := errors.AsType[*toml.DecodeError](err); ok {
			row, column := at.Position()
			return nil, fmt.Errorf("invalid TOML at line %d, column %d of the patch: %s", row, column, strings.TrimPrefix(err.Error(), "toml: "))
		}
		return nil, fmt.Errorf("invalid TOML: %w", err)
	}
	return doc, p.budget.checkTOML(doc, 0)
}

// readTOMLPatch parses and validates a TOML patch. Syntax and size errors are returned. Unsupported
// settings are recorded in p instead, with a hint. In both cases the returned patch is empty.
func readTOMLPatch(t patchText, p *problems) (tomlPatch, error) {
	doc, err := parseTOML(t.text, p)
	if err != nil {
		return tomlPatch{}, err
	}
	version, _ := doc["version"].(int64)
	if version > 3 {
		p.add(t.field, "rewrite the patch for version 3", "containerd configuration version %d is not supported", version)
		return tomlPatch{}, nil
	}
	delete(doc, "version")
	upgradeTOML(doc)
	plugins, _ := doc["plugins"].(table)
	images, _ := plugins[criImages].(table)
	if s, ok := images["snapshotter"].(string); ok && !checkSnapshotter(s, t.field, p) {
		return tomlPatch{}, nil
	}
	text, err := toml.Marshal(doc)
	if err != nil {
		return tomlPatch{}, fmt.Errorf("invalid patch: %w", err)
	}
	return tomlPatch{version, string(text)}, nil
}

// nodeSnapshotter is the containerd snapshotter that holds a node's preloaded images.
const nodeSnapshotter = "overlayfs"

// checkSnapshotter reports whether pods can start with the named snapshotter, and records a problem
// if not.
func checkSnapshotter(name, field string, p *problems) bool {
	if name != nodeSnapshotter {
		p.add(field, "remove the snapshotter setting",
			"snapshotter %q is not supported: the preloaded images are unpacked for %s", shorten(name), nodeSnapshotter)
	}
	return name == nodeSnapshotter
}

// upgradeTOML converts the CRI settings in a containerd config from version 2 to version 3.
func upgradeTOML(doc table) {
	plugins, _ := doc["plugins"].(table)
	for _, name := range []string{criV2, "cri"} {
		old, ok := plugins[name].(table)
		if !ok {
			continue
		}
		delete(plugins, name)
		eachLeaf(old, nil, func(path []string, value any) {
			if s, isString := value.(string); isString && slices.Equal(path, []string{"cni", "bin_dir"}) {
				value = []string{s}
			}
			put(plugins, movePath(path), value)
		})
	}
	preferMirrors(plugins)
}

// preferMirrors clears the registry's config_path if a patch sets registry mirrors, because
// containerd refuses to start with both.
func preferMirrors(plugins table) {
	images, _ := plugins[criImages].(table)
	registry, _ := images["registry"].(table)
	if registry["mirrors"] != nil && registry["config_path"] == nil {
		registry["config_path"] = ""
	}
}

// eachLeaf walks a table recursively in key order and calls f for each leaf value. An empty table
// counts as a leaf.
func eachLeaf(t table, path []string, f func([]string, any)) {
	for _, key := range slices.Sorted(maps.Keys(t)) {
		at := append(slices.Clone(path), key)
		if sub, ok := t[key].(table); ok && len(sub) > 0 {
			eachLeaf(sub, at, f)
			continue
		}
		f(at, t[key])
	}
}

// put sets the value at path, unless one is already set. This keeps a setting converted from
// containerd config version 2 from overwriting one written for version 3.
func put(t table, path []string, value any) {
	for _, key := range path[:len(path)-1] {
		sub, ok := t[key].(table)
		if !ok {
			if t[key] != nil {
				return
			}
			sub = table{}
			t[key] = sub
		}
		t = sub
	}
	if last := path[len(path)-1]; t[last] == nil {
		t[last] = value
	}
}

// containerdJSONPatches validates RFC 6902 patches for containerd's configuration, converts version
// 2 paths to version 3, and returns the patches as JSON.
func containerdJSONPatches(texts []patchText, p *problems) []string {
	var out []string
	for _, t := range texts {
		ops, ok := readOperations(t, p)
		if !ok {
			continue
		}
		var kept []operation
		for _, op := range ops {
			op.path, op.from = upgradePointer(op.path), upgradePointer(op.from)
			if slices.Equal(op.path, []string{"plugins", criRuntime, "enable_cdi"}) { // kind sets this key, kluster does not
				if op.op != "add" && op.op != "replace" {
					continue
				}
				op.op = "add"
			}
			setsSnapshotter := op.value != nil && slices.Equal(op.path, []string{"plugins", criImages, "snapshotter"})
			if !setsSnapshotter || checkSnapshotter(op.value.Value, t.field, p) {
				kept = append(kept, op)
			}
		}
		text, err := encodeOperations(kept)
		if err != nil {
			p.add(t.field, "", "invalid patch: %v", err)
			continue
		}
		out = append(out, text)
	}
	return out
}

// upgradePointer converts a JSON patch path from containerd config version 2 to version 3.
func upgradePointer(path []string) []string {
	if len(path) < 3 || path[0] != "plugins" || path[1] != criV2 && path[1] != "cri" {
		return path
	}
	return append([]string{"plugins"}, movePath(path[2:])...)
}
