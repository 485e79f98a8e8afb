package clusterconfig

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/spec/containerdconf"
)

type table = map[string]any

// tomlPatch is a patch for containerd's configuration. version is 0 if the patch does not set one.
type tomlPatch struct {
	version int64
	text    string
	source  string // as the user wrote it
}

// containerdPatches validates TOML patches and converts them to containerd config version 3. If
// patches declare different config versions, the older ones are dropped, as in kind. Patches
// without a version are always kept. It also returns the kept patches as the user wrote them.
func containerdPatches(texts []patchText, p *problems) (converted, sources []string) {
	var list []tomlPatch
	newest := int64(0)
	for _, t := range texts {
		patch, err := readTOMLPatch(t, p)
		if err != nil {
			p.add(t.field, "", "%v", err)
		}
		list, newest = append(list, patch), max(newest, patch.version)
	}
	for _, patch := range list {
		if patch.text != "" && (patch.version == 0 || patch.version == newest) {
			converted = append(converted, patch.text)
			sources = append(sources, patch.source)
		}
	}
	return converted, sources
}

// parseTOML parses a patch within the size limits.
func parseTOML(text string, p *problems) (table, error) {
	if err := p.budget.tomlKeys.Add([]byte(text)); err != nil {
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
	images, _ := plugins[containerdconf.PluginImages].(table)
	if s, ok := images["snapshotter"].(string); ok && !checkSnapshotter(s, t.field, p) {
		return tomlPatch{}, nil
	}
	text, err := toml.Marshal(doc)
	if err != nil {
		return tomlPatch{}, fmt.Errorf("invalid patch: %w", err)
	}
	return tomlPatch{version, string(text), t.text}, nil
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
	for _, name := range []string{containerdconf.PluginV2, containerdconf.PluginV1} {
		old, ok := plugins[name].(table)
		if !ok {
			continue
		}
		delete(plugins, name)
		for _, s := range tomlkeys.Flatten(old) {
			s = containerdconf.SettingAsVersion3(tomlkeys.Setting{Key: containerdconf.CRIKey(s.Key...), Value: s.Value})
			tomlkeys.Put(doc, s.Key, s.Value) // a setting that was written for version 3 wins
		}
	}
	preferMirrors(plugins)
}

// preferMirrors clears the registry's config_path if a patch sets registry mirrors, because
// containerd refuses to start with both.
func preferMirrors(plugins table) {
	images, _ := plugins[containerdconf.PluginImages].(table)
	registry, _ := images["registry"].(table)
	if registry["mirrors"] != nil && registry["config_path"] == nil {
		registry["config_path"] = ""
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
			op.path, op.from = containerdconf.AsVersion3(op.path), containerdconf.AsVersion3(op.from)
			if slices.Equal(op.path, []string{"plugins", containerdconf.PluginRuntime, "enable_cdi"}) { // kind sets this key, kluster does not
				if op.op != "add" && op.op != "replace" {
					continue
				}
				op.op = "add"
			}
			setsSnapshotter := op.value != nil && slices.Equal(op.path, []string{"plugins", containerdconf.PluginImages, "snapshotter"})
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
