package edits

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Source is a file or a field in which the user has configured a runtime.
type Source struct {
	// Name is agentapi.Setting.Source.
	Name string
	// Settings is empty if the file has an unknown format. A setting that the user removed has no value.
	Settings []tomlkeys.Setting
}

// Only describes the settings that match. ok is false if there are none.
func (s Source) Only(match func(tomlkeys.Setting) bool) (setting agentapi.Setting, ok bool) {
	matching := xslices.Filter(s.Settings, match)

	// Messages have room for only the first keys.
	isSet := func(s tomlkeys.Setting) bool { return !s.IsZero() }
	matching = slices.Concat(xslices.Filter(matching, isSet), xslices.Filter(matching, tomlkeys.Setting.IsZero))

	keys := xslices.Distinct(xslices.Map(matching, func(s tomlkeys.Setting) string { return s.Key.String() }))
	return agentapi.Setting{Source: s.Name, Keys: keys}, len(keys) > 0
}

// Sources returns what the user has added to the configuration of a node's runtime. The files are those in the
// runtime's own directories, and the imported ones.
func Sources(root string, node nodespec.Node, runtime cri.Runtime, imported []string) []Source {
	var sources []Source
	if settings := patchedSettings(node, runtime.Patchable); len(settings) > 0 {
		sources = append(sources, Source{Name: runtime.Patchable.Field, Settings: settings})
	}

	own := xslices.FlatMap(runtime.SettingPaths(), func(top string) []string { return filesIn(root, top) })
	for _, file := range xslices.Distinct(slices.Concat(own, imported)) {
		if source, found := sourceIn(root, file); found && !isKlusters(file, runtime) {
			sources = append(sources, source)
		}
	}
	return sources
}

// isKlusters recognizes the files of kluster that have neither a mark nor a copy in WrittenDir.
func isKlusters(file string, runtime cri.Runtime) bool {
	isStateFile := runtime.StateDirConfig != nil && file == runtime.StateDirConfig("").Path
	return isStateFile || path.Base(file) == cri.OrderDropIn || path.Ext(file) == ".bak"
}

func sourceIn(root, file string) (source Source, found bool) {
	text, err := os.ReadFile(root + file)
	if err != nil || bytes.HasPrefix(text, []byte(cri.Mark)) {
		return source, false
	}

	generated, _ := os.ReadFile(root + WrittenDir + file) // missing for a file that the user added
	source = Source{Name: file}
	if bytes.Equal(text, generated) {
		return source, false
	}

	// The keys of hosts.toml are URLs, and its path already names the registry.
	now, err := flatten(file, text)
	if err != nil || path.Base(file) == "hosts.toml" {
		return source, true
	}

	before, _ := flatten(file, generated)
	source.Settings = changedSettings(before, now)
	return source, len(source.Settings) > 0
}

// flatten returns the top-level values of a JSON file, or all values of a TOML file.
func flatten(file string, text []byte) ([]tomlkeys.Setting, error) {
	var table tomlkeys.Table
	if path.Ext(file) != ".json" {
		err := toml.Unmarshal(text, &table)
		isValue := func(s tomlkeys.Setting) bool { return !s.IsEmptyTable() && s.Key.String() != "version" }
		return xslices.Filter(tomlkeys.Flatten(table), isValue), err
	}

	err := json.Unmarshal(text, &table)
	var settings []tomlkeys.Setting
	for _, name := range slices.Sorted(maps.Keys(table)) {
		settings = append(settings, tomlkeys.Setting{Key: tomlkeys.Key{name}, Value: table[name]})
	}
	return settings, err
}

func changedSettings(before, now []tomlkeys.Setting) []tomlkeys.Setting {
	changed := xslices.Filter(now, func(s tomlkeys.Setting) bool {
		return !slices.ContainsFunc(before, func(old tomlkeys.Setting) bool { return reflect.DeepEqual(old, s) })
	})
	for _, old := range before {
		if !slices.ContainsFunc(now, func(s tomlkeys.Setting) bool { return slices.Equal(old.Key, s.Key) }) {
			changed = append(changed, tomlkeys.Setting{Key: old.Key})
		}
	}
	return changed
}

// patchedSettings ignores errors, because a node with an invalid patch does not boot.
func patchedSettings(node nodespec.Node, config cri.Patchable) []tomlkeys.Setting {
	if len(node.RuntimePatchSources) == len(node.RuntimePatches) {
		node.RuntimePatches = node.RuntimePatchSources
	}

	var settings []tomlkeys.Setting
	merges, jsonPatches := config.Of(node)
	for _, patch := range merges {
		values, _ := flatten(config.File, []byte(patch))
		settings = append(settings, values...)
	}

	for _, patch := range jsonPatches {
		var operations []struct {
			Path  string
			Value any
		}
		_ = yaml.Unmarshal([]byte(patch), &operations)
		for _, operation := range operations {
			key := strings.Split(strings.TrimPrefix(operation.Path, "/"), "/")
			settings = append(settings, tomlkeys.Setting{Key: key, Value: operation.Value})
		}
	}
	return settings
}
